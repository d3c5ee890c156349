/** An application that never repeats anything, and notes every error, loss, duplicate, reordering and pause that it sees. */
import type { JsClient, Json, Received } from '../../replication/harness/js-client.ts';
import type { JsCluster } from '../../replication/harness/js-cluster.ts';
import { addConsumer } from '../../replication/steps/peers-world.ts';

const statusOf = ({ header }: Received): string => /^NATS\/1.0 (\d+)/.exec(header)?.[1] ?? '';

/** It publishes numbers to the stream S, below its own name, and reads them back in several ways. */
export class SteadyApplication {
  readonly problems: string[] = [];
  /** The numbers that the stream has acknowledged. */
  readonly confirmed: number[] = [];
  readonly name: string;
  published = 0;
  isRunning = true;
  protected readonly cluster: JsCluster;
  protected readonly client: JsClient;
  private readonly pauseMsMax: number;
  private readonly loops: Promise<void>[] = [];
  private readonly sentMs: number[] = [];
  /** How many numbers each reader has seen. */
  private readonly seen = new Map<string, number>();

  constructor(cluster: JsCluster, client: JsClient, name: string, pauseMsMax = 1000) {
    this.pauseMsMax = pauseMsMax;
    this.cluster = cluster;
    this.client = client;
    this.name = name;
  }

  /** `listener` is a client of another server, and subscribes without JetStream. */
  async start(listener: JsClient): Promise<void> {
    listener.subscribe(`S.${this.name}.n`, this.reader('subscriber'));
    await this.startWorker();
    await this.startWatcher();
    await this.cluster.sleep(100);
    this.repeat(40, () => this.publish());
    this.repeat(150, (round) => this.askAround(round));
    this.repeat(100, (round) => this.publishBatch(round));
  }

  /** Publishes quickly for a moment, so that something is on its way at each step of a change. */
  async burst(): Promise<void> {
    for (let i = 0; i < 40 && this.isRunning; i++) {
      this.publish();
      if (i % 9 === 0) void this.askAround(i);
      await this.cluster.sleep(0.4);
    }
  }

  async stop(): Promise<void> {
    this.isRunning = false;
    await this.cluster.time.drive(Promise.all(this.loops));
    await this.cluster.sleep(6000);
    for (const [reader, count] of this.seen)
      if (count !== this.published)
        this.complain(`loss: ${reader} has ${count} of ${this.published}`);
    const info = await this.ask(`$JS.API.CONSUMER.INFO.S.${this.name}`);
    if (info?.num_ack_pending > 0) this.complain('loss: an acknowledgement is missing');
  }

  protected complain(text: string): void {
    this.problems.push(`${text} (${this.name}, at ${this.cluster.time.nowMs().toFixed(1)} ms)`);
  }

  protected repeat(apartMs: number, step: (round: number) => unknown): void {
    const loop = async (): Promise<void> => {
      for (let round = 0; this.isRunning; round++) {
        await step(round);
        await this.cluster.sleep(apartMs);
      }
    };
    this.loops.push(loop());
  }

  private reader(name: string): (message: Received) => void {
    this.seen.set(name, 0);
    return ({ payload }) => {
      const [number, expected] = [Number(`${payload}`), this.seen.get(name)!];
      if (number !== expected) this.complain(`order: ${name} gets ${number} for ${expected}`);
      else if (this.cluster.time.nowMs() - this.sentMs[number]! > this.pauseMsMax)
        this.complain(`pause: ${name} gets ${number} late`);
      this.seen.set(name, Math.max(expected, number + 1));
    };
  }

  protected async ask(subject: string, body: string | object = '', headers = {}): Promise<Json> {
    const beganMs = this.cluster.time.nowMs();
    const response = await this.client.request(subject, body, { headers });
    const json = response?.payload[0] === 0x7b ? JSON.parse(`${response.payload}`) : {};
    const error =
      response === undefined ? 'timeout' : statusOf(response) || json.error?.description;
    if (error) this.complain(`error: ${subject} of ${beganMs.toFixed(1)} ms: ${error}`);
    else if (this.cluster.time.nowMs() - beganMs > this.pauseMsMax)
      this.complain(`pause: ${subject}`);
    return error ? undefined : json;
  }

  private publish(): void {
    const number = this.published++;
    const subject = `S.${this.name}.n`;
    this.sentMs.push(this.cluster.time.nowMs());
    if (number % 2 === 0) this.client.publish(subject, `${number}`);
    else void this.ask(subject, `${number}`).then((ack) => ack && this.confirmed.push(number));
  }

  /** A batch is open most of the time. */
  private async publishBatch(round: number): Promise<void> {
    for (const place of [1, 2, 3]) {
      const headers = {
        'Nats-Batch-Id': `${this.name}${round}`,
        'Nats-Batch-Sequence': place,
        ...(place === 3 && { 'Nats-Batch-Commit': 1 }),
      };
      const ack = await this.ask(`S.${this.name}.batch`, '', headers);
      if (place < 3) await this.cluster.sleep(150);
      else if (ack?.count !== 3) this.complain('loss: a batch is incomplete');
    }
  }

  private async askAround(round: number): Promise<void> {
    const { name } = this;
    const requests = [
      () => this.ask('$JS.API.STREAM.INFO.S'),
      () => this.ask(`$JS.API.CONSUMER.INFO.S.${name}`),
      () => this.ask('$JS.API.STREAM.MSG.GET.S', { seq: 1 }),
      () => this.ask('$JS.API.DIRECT.GET.S', { seq: 1 }),
      () => this.ask('$JS.API.STREAM.NAMES'),
      () => this.ask('$JS.API.STREAM.PURGE.S', { filter: `S.${name}.batch` }),
    ];
    await Promise.all(requests.filter((_, at) => (at + round) % 2 === 0).map((ask) => ask()));
  }

  /** It counts as JavaScript's `consume()` does, is pinned, and takes a moment for each job. */
  private async startWorker(): Promise<void> {
    const { client, cluster, name } = this;
    await addConsumer(client, 'S', {
      durable_name: name,
      filter_subject: `S.${name}.n`,
      ack_wait: 2e6 * this.pauseMsMax,
      priority_policy: 'pinned_client',
      priority_groups: ['g'],
    });
    const read = this.reader('worker');
    let [pending, id] = [0, ''];
    const pull = (): void => {
      const body = { batch: 20 - pending, expires: 30e9, idle_heartbeat: 15e9, group: 'g', id };
      client.publish(`$JS.API.CONSUMER.MSG.NEXT.S.${name}`, body, {}, `worker.${name}`);
      pending = 20;
    };
    client.subscribe(`worker.${name}`, (message) => {
      if (message.reply === '') {
        if (this.isRunning) this.complain(`error: the worker gets status ${statusOf(message)}`);
        return;
      }
      id ||= /Nats-Pin-Id: (\w+)/.exec(message.header)![1]!;
      read(message);
      const isConfirmed = pending % 3 === 0;
      cluster.time.after(30, () => {
        if (isConfirmed) void this.ask(message.reply, '+ACK');
        else client.publish(message.reply, '+ACK');
      });
      if (--pending <= 15) pull();
    });
    pull();
  }

  private async startWatcher(): Promise<void> {
    const { client, name } = this;
    const read = this.reader('watcher');
    let delivery = 0;
    client.subscribe(`watcher.${name}`, (message) => {
      if (statusOf(message) !== '') {
        if (message.reply !== '') client.publish(message.reply);
        return;
      }
      if (Number(message.reply.split('.')[6]) !== ++delivery)
        this.complain('order: the watcher sees a gap in its deliveries');
      read(message);
    });
    await addConsumer(client, 'S', {
      durable_name: `watch_${name}`,
      filter_subject: `S.${name}.n`,
      deliver_subject: `watcher.${name}`,
      ack_policy: 'none',
      flow_control: true,
      idle_heartbeat: 5e9,
    });
  }
}
