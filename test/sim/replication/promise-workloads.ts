/** Workloads of what only tnatsd promises: order per key, dead letters, strong reads, declared streams. */
import { headerValue } from '../../../src/deliver/message-header.ts';
import type { Json, Received } from '../../replication/harness/js-client.ts';
import { checkDeadLetters } from './dead-letter-check.ts';
import { OrderHistory } from './order-history.ts';
import { ReadHistory } from './read-history.ts';
import { idOf, replacedIn, StreamHistory } from './stream-history.ts';
import type { Users } from './users.ts';
import type { Workload } from './workloads.ts';

const sequenceOf = ({ reply }: Received): number => Number(reply.split('.').at(-4));

async function createWorker(users: Users, stream_name: string, more: object): Promise<void> {
  const config = { durable_name: 'C0', ack_policy: 'explicit', ack_wait: 1.5e9, ...more };
  await users.client.api(`CONSUMER.CREATE.${stream_name}.C0`, { stream_name, config });
}

/** Works on what is left. Resolves with what the consumer still holds back, if anything. */
async function drain(
  users: Users,
  stream: string,
  work: () => Promise<number>,
): Promise<string | undefined> {
  while ((await work()) > 0);
  const { num_pending, num_ack_pending, error } =
    (await users.client.tryApi(`CONSUMER.INFO.${stream}.C0`)) ?? {};
  if (num_pending === 0 && num_ack_pending === 0) return undefined;
  return `${stream} does not come to its end: ${JSON.stringify({ num_pending, num_ack_pending, error })}`;
}

/** Few keys and several workers, which wait for no answer to their acknowledgements. */
async function ordered(users: Users): Promise<Workload> {
  const { random, findings } = users;
  const history = await users.createStream('ORDERED', {
    retention: random.pick(['limits', 'workqueue']),
  });
  const order = new OrderHistory(history.name, findings);
  const lookAhead = random.pick(['0', '3', '10000', '10000']);
  await createWorker(users, history.name, {
    metadata: { 'tnatsd.order': 'subject', 'tnatsd.order.look_ahead': lookAhead },
  });
  const work = async (careless: number): Promise<number> => {
    const { client } = users;
    const onDelivered = order.pull();
    const take = (message: Received): void => {
      const sequence = sequenceOf(message);
      history.saw(idOf(message.payload.toString()), sequence);
      onDelivered(message.subject, sequence);
      const verb = random.chance(careless)
        ? random.pick(['-NAK', '-NAK 50ms', '+WPI'])
        : random.pick(['+ACK', '+ACK', '+TERM']);
      if (verb === '+ACK' || verb === '+TERM') order.finish(sequence);
      client.publish(message.reply, verb);
    };
    const isLast = (message: Received, count: number): boolean => {
      if (message.reply !== '') take(message);
      return message.reply === '' || count === 6;
    };
    const pull = { batch: 6, expires: 1e8 };
    const got = await client.requestMany('$JS.API.CONSUMER.MSG.NEXT.ORDERED.C0', pull, isLast, {
      timeoutMs: 1100,
    });
    return got.filter(({ reply }) => reply !== '').length;
  };
  return {
    burst: () =>
      Promise.all([users.times(6, () => users.publish(history)), users.times(3, () => work(0.15))]),
    awaits: { checker: 'order', missing: () => drain(users, history.name, () => work(0)) },
    async check() {
      order.check();
      for (const sequence of history.known.keys())
        if (!order.isFinished(sequence)) findings.add('order', `ORDERED ${sequence} never came`);
    },
  };
}

/** A work queue in which a third of the messages fail, each always in the same way. */
async function deadLetters(users: Users): Promise<Workload> {
  const history = await users.createStream('POISONED', { retention: 'workqueue' });
  await users.createStream('DLQ', { subjects: ['_DLQ.>'] });
  const order = users.random.pick(['none', 'subject']);
  await createWorker(users, history.name, {
    max_deliver: 2,
    metadata: { 'tnatsd.dead_letter': 'all', 'tnatsd.order': order },
  });
  const acked = new Set<string>();
  const work = async (): Promise<number> => {
    const { client } = users;
    const messages = await client.fetch(history.name, 'C0', 5, 100);
    for (const message of messages) {
      const [id, sequence] = [idOf(message.payload.toString()), sequenceOf(message)];
      const verb = ['-NAK', '+TERM why', '+WPI'][sequence % 9] ?? '+ACK';
      history.saw(id, sequence);
      if (verb === '+ACK') acked.add(id);
      client.publish(message.reply, verb);
    }
    return messages.length;
  };
  return {
    burst: () => Promise.all([users.times(4, () => users.publish(history)), work()]),
    awaits: { checker: 'dead letters', missing: () => drain(users, history.name, work) },
    async check() {
      const letters = await users.held('DLQ');
      checkDeadLetters(
        users.findings,
        history,
        acked,
        letters.map(({ id }) => id),
      );
    },
  };
}

/** A bucket that is read in both ways through every server, and whose refusals are reads, too. */
async function strongReads(users: Users): Promise<Workload> {
  const { random } = users;
  const metadata = { 'tnatsd.read_consistency': 'strong' };
  const history = await users.createStream('LOCKS', {
    max_msgs_per_subject: 1,
    allow_direct: true,
    metadata,
  });
  const reads = new ReadHistory(history.name, users.findings);
  const put = async (subject: string, expected?: number): Promise<void> => {
    const onRead = reads.read(subject);
    const headers =
      expected === undefined ? {} : { 'Nats-Expected-Last-Subject-Sequence': expected };
    const attempt = history.attempt(subject);
    const { seq, error }: Json = (await users.send(history, attempt, { headers })) ?? {};
    if (seq > 0) reads.stored(subject, seq);
    if (error?.err_code === 10_071) onRead(Number(error.description.split(' ').at(-1)));
  };
  const get = async (subject: string): Promise<void> => {
    const onRead = reads.read(subject);
    const { message, error } =
      (await users.client.tryApi('STREAM.MSG.GET.LOCKS', { last_by_subj: subject })) ?? {};
    if (message !== undefined || error?.err_code === 10_037) onRead(message?.seq ?? 0);
  };
  const getDirectly = async (subject: string): Promise<void> => {
    const onRead = reads.read(subject);
    const { header = '' } =
      (await users.client.request(`$JS.API.DIRECT.GET.LOCKS.${subject}`)) ?? {};
    const sequence = headerValue(Buffer.from(header), 'Nats-Sequence');
    if (sequence !== undefined || header.startsWith('NATS/1.0 404')) onRead(Number(sequence ?? 0));
  };
  const ways = [put, put, get, getDirectly, getDirectly, (subject: string) => put(subject, 0)];
  return {
    burst: () => users.times(8, () => random.pick(ways)(users.subjectOf(history))),
    async check() {
      const held = await users.held('LOCKS');
      history.check(held, replacedIn(held));
    },
  };
}

/** Each server's file declares the stream in another way. It comes to be, and then stays as it is. */
async function declared(users: Users): Promise<Workload> {
  const { cluster, findings } = users;
  const history = new StreamHistory('DECLARED', findings);
  for (const node of cluster.nodes) {
    const stream = {
      name: 'DECLARED',
      subjects: ['DECLARED.*'],
      description: node.name,
      ...users.defaults,
      consumers: [{ name: 'C0' }],
    };
    node.config = node.config.replace(
      'A { jetstream: enabled',
      `A { jetstream: ${JSON.stringify({ streams: [stream] })}`,
    );
    await node.reload();
  }
  const versions = new Set<string>();
  const missing = async (): Promise<string | undefined> => {
    const { created, config } = (await users.client.tryApi('STREAM.INFO.DECLARED')) ?? {};
    if (config !== undefined && history.known.size > 0)
      versions.add(`${created} ${config.description}`);
    const consumer = await users.client.tryApi('CONSUMER.INFO.DECLARED.C0');
    return config && consumer?.config ? undefined : 'DECLARED, or its consumer, is not there';
  };
  return {
    burst: () => Promise.all([users.publish(history), missing()]),
    awaits: { checker: 'declared', missing },
    async check() {
      if (versions.size > 1)
        findings.add('declared', `DECLARED was ${[...versions].join(', then ')}`);
      if ((await missing()) === undefined) history.check(await users.held('DECLARED'));
    },
  };
}

export const promiseWorkloads = { ordered, deadLetters, strongReads, declared } as const;
