/**
 * Streams of every kind of link, under publishers and a worker, and a check of what a backup promises.
 *
 *     ORDERS (limits) ──source──┐
 *     INBOX (queue) ────source──┴→ JOBS (queue) → worker → DLQ (queue) ──source→ LETTERS
 *     ORDERS ──mirror→ COPY        EVENTS (interest) ──mirror→ LOG        EAST (queue) ⇄ WEST (queue)
 */
import assert from 'node:assert/strict';
import { SimRandom } from '../../src/platform/sim/sim-random.ts';
import type { JsClient, Received } from '../replication/harness/js-client.ts';
import type { Rig } from './recovery-rig.ts';

const queue = { retention: 'workqueue' };
const streams = {
  ORDERS: {},
  INBOX: queue,
  JOBS: { ...queue, sources: [{ name: 'ORDERS' }, { name: 'INBOX' }] },
  DLQ: { ...queue, subjects: ['_DLQ.>'] },
  LETTERS: { sources: [{ name: 'DLQ' }] },
  COPY: { mirror: { name: 'ORDERS' } },
  EVENTS: { retention: 'interest' },
  LOG: { mirror: { name: 'EVENTS' } },
  EAST: { ...queue, subjects: ['east'], sources: [{ name: 'WEST', filter_subject: 'west' }] },
  WEST: { ...queue, subjects: ['west'], sources: [{ name: 'EAST', filter_subject: 'east' }] },
};
/** Where the messages of each subject end. */
const ends = {
  ORDERS: ['JOBS', 'COPY'],
  INBOX: ['JOBS'],
  EVENTS: ['LOG'],
  east: ['WEST'],
  west: ['EAST'],
};
const subjects = Object.keys(ends) as (keyof typeof ends)[];

/** What the clients knew when a backup began, and which jobs the worker had done when it ended. */
export interface Promised {
  readonly acknowledged: readonly string[];
  readonly finished: ReadonlySet<string>;
  readonly doneByEnd: ReadonlySet<string>;
}

const idOf = ({ payload }: Received): string => payload.toString('latin1', 0, 20).trim();

export class BusyPipeline {
  readonly random: SimRandom;
  private readonly rig: Rig;
  private readonly acknowledged: string[] = [];
  /** Jobs whose acknowledgement or termination was confirmed, and those whose acknowledgement was sent. */
  private readonly finished = new Set<string>();
  private readonly done = new Set<string>();
  private running: Promise<unknown> | undefined;
  private isOver = false;

  constructor(rig: Rig, seed: number) {
    this.rig = rig;
    this.random = new SimRandom(seed);
  }

  async start(): Promise<void> {
    const { client, nodes, cluster } = this.rig;
    for (const [name, config] of Object.entries(streams))
      await client.api(`STREAM.CREATE.${name}`, { name, num_replicas: nodes.length, ...config });
    const metadata = { 'tnatsd.dead_letter': 'term' };
    const config = { durable_name: 'work', ack_policy: 'explicit', ack_wait: 2e9, metadata };
    await client.api('CONSUMER.CREATE.JOBS.work', { stream_name: 'JOBS', config });
    for (const name of ['INBOX', 'DLQ', 'EVENTS', 'EAST', 'WEST'])
      await cluster.until(
        `the consumer of a copy of ${name}`,
        async () => (await this.rig.info(name)).state.consumer_count > 0,
        30_000,
      );
    this.running = Promise.all([...subjects.map((one) => this.publish(one)), this.work()]);
    await cluster.until('finished jobs', () => this.finished.size > 50, 30_000);
  }

  async stop(): Promise<void> {
    this.isOver = true;
    await this.running;
  }

  async during(backup: () => Promise<unknown>): Promise<Promised> {
    const before = { acknowledged: [...this.acknowledged], finished: new Set(this.finished) };
    await backup();
    return { ...before, doneByEnd: new Set(this.done) };
  }

  private async publish(subject: string): Promise<void> {
    const random = this.random.fork(subject);
    for (let n = 1; !this.isOver; n++) {
      const id = `${subject}-${n}`;
      const response = await this.rig.client.ask(subject, id.padEnd(20 + random.below(500)));
      if (response?.seq > 0) this.acknowledged.push(id);
      await this.rig.cluster.sleep(random.below(10));
    }
  }

  private async work(): Promise<void> {
    const random = this.random.fork('worker');
    const { client } = this.rig;
    const handle = async (job: Received): Promise<void> => {
      const verb = ['-NAK', '+TERM', '+TERM'][random.below(8)] ?? '+ACK';
      if (verb === '+ACK') this.done.add(idOf(job));
      const response = await client.request(job.reply, verb);
      if (verb !== '-NAK' && response?.header === '') this.finished.add(idOf(job));
    };
    while (!this.isOver)
      await Promise.all((await client.fetch('JOBS', 'work', 20, 30)).map(handle));
  }
}

/** `rig` has the restored streams. A last message on each subject shows that every link goes on, and when it has caught up. */
export async function assertPromise(rig: Rig, promised: Promised): Promise<void> {
  const { client, cluster } = rig;
  for (const subject of subjects) await client.store(subject, `${subject}-last`);
  const found = new Map<string, string[]>(
    ['JOBS', 'COPY', 'LOG', 'EAST', 'WEST', 'LETTERS'].map((stream) => [stream, []]),
  );
  const readers = { EAST: 'west', WEST: 'east', COPY: '', LOG: '', LETTERS: '' };
  for (const [stream_name, filter_subject] of Object.entries(readers)) {
    const config = { durable_name: 'work', ack_policy: 'explicit', filter_subject };
    await client.api(`CONSUMER.CREATE.${stream_name}.work`, { stream_name, config });
  }
  const has = (stream: string, id: string): boolean => found.get(stream)!.includes(id);
  const readAll = () => Promise.all([...found].map(([stream, ids]) => read(client, stream, ids)));
  await cluster.until(
    'the last messages',
    async () => {
      await readAll();
      if (!subjects.every((one) => ends[one].every((end) => has(end, `${one}-last`)))) return false;
      for (const name of ['JOBS', 'DLQ'])
        if ((await rig.info(name)).state.messages > 0) return false;
      return true;
    },
    40_000,
  );
  while ((await readAll()).some((count) => count > 0));
  const isKept = (id: string, end: string): boolean =>
    has(end, id) || (end === 'JOBS' && (promised.doneByEnd.has(id) || has('LETTERS', id)));
  const lost = promised.acknowledged.filter(
    (id) => !ends[id.split('-')[0] as keyof typeof ends].every((end) => isKept(id, end)),
  );
  assert.deepEqual(lost, [], 'messages are lost');
  const again = found.get('JOBS')!.filter((id) => promised.finished.has(id));
  assert.deepEqual(again, [], 'finished jobs have come again');
  for (const [stream, ids] of found) {
    // A dead letter that was on its way during the backup is sent again.
    const counted = stream === 'LETTERS' ? ids.filter((id) => promised.finished.has(id)) : ids;
    assert.equal(new Set(counted).size, counted.length, `${stream} has duplicates`);
  }
}

/** Resolves with the number of messages. A redelivery is not a duplicate. */
async function read(client: JsClient, stream: string, ids: string[]): Promise<number> {
  const messages = await client.fetch(stream, 'work', 500, 200);
  for (const message of messages) {
    const isRedelivery = message.reply.split('.').at(-5) !== '1' && ids.includes(idOf(message));
    if (!isRedelivery) ids.push(idOf(message));
  }
  await Promise.all(messages.map((message) => client.ack(message)));
  return messages.length;
}
