/** Workloads whose state is more than the messages: values, timers, open batches, receivers. A new leader has to find it again. */
import type { JsClient } from '../../replication/harness/js-client.ts';
import { idOf } from './stream-history.ts';
import type { Users } from './users.ts';
import type { Workload } from './workloads.ts';

/** Each increment counts once, also when it is sent again. */
async function counters(users: Users): Promise<Workload> {
  const history = await users.createStream('COUNTED', { allow_msg_counter: true });
  const told = new Map<number, string>();
  let sent = 0;
  const count = async (): Promise<void> => {
    const subject = users.subjectOf(history);
    const options = { headers: { 'Nats-Incr': '+1', 'Nats-Msg-Id': ++sent }, timeoutMs: 3000 };
    const answer =
      (await users.client.ask(subject, '', options)) ??
      (await users.client.ask(subject, '', options));
    if (answer?.val !== undefined) told.set(answer.seq, answer.val);
  };
  const fail = (text: string): void => users.findings.add('acks', `COUNTED ${text}`);
  return {
    burst: () => users.times(5, count),
    async check() {
      const held = await users.held('COUNTED');
      const counts = new Map<string, number>();
      const values = new Map<number, string>();
      for (const { subject, sequence, id } of held) {
        const { val } = JSON.parse(id);
        counts.set(subject, (counts.get(subject) ?? 0) + 1);
        values.set(sequence, val);
        if (Number(val) !== counts.get(subject))
          fail(`${sequence} is increment ${counts.get(subject)} of ${subject}, and has ${val}`);
      }
      for (const [sequence, value] of told) {
        if (values.get(sequence) !== value)
          fail(`${sequence} was ${value}, and is ${values.get(sequence)}`);
      }
      if (held.length > sent) fail(`has ${held.length} of ${sent} increments`);
    },
  };
}

/** Messages with a TTL go, and so do their markers. No marker takes a message without one along. */
async function expiring(users: Users): Promise<Workload> {
  const { random } = users;
  const markers = random.chance(0.6) ? { subject_delete_marker_ttl: 2e9 } : {};
  const history = await users.createStream('BRIEF', { allow_msg_ttl: true, ...markers });
  const brief = new Set<string>();
  const isBrief = ({ id }: { id: string }): boolean => id === '' || brief.has(id);
  const publish = (): Promise<unknown> => {
    const attempt = history.attempt(`BRIEF.${random.below(12)}`);
    if (random.chance(0.15)) return users.send(history, attempt);
    brief.add(attempt.id);
    return users.send(history, attempt, { headers: { 'Nats-TTL': random.between(2, 8) } });
  };
  const missing = async (): Promise<string | undefined> => {
    const left = (await users.held('BRIEF')).filter(isBrief).map(({ sequence }) => sequence);
    return left.length > 0 ? `BRIEF keeps ${left.join()} beyond their time` : undefined;
  };
  return {
    burst: () => users.times(4, publish),
    awaits: { checker: 'timers', missing },
    check: async () => history.check(await users.held('BRIEF'), isBrief),
  };
}

/** A schedule produces its message once, whoever leads when it is due. */
async function schedules(users: Users): Promise<Workload> {
  const { random, cluster } = users;
  await users.createStream('PLANNED', { allow_msg_schedules: true });
  const promised: string[] = [];
  let sent = 0;
  const plan = async (): Promise<void> => {
    const id = `plan${++sent}`;
    const at = new Date(cluster.platform.clock.nowMs() + random.pick([0, 300, 2000, 9000]));
    const headers = {
      'Nats-Schedule': `@at ${at.toISOString()}`,
      'Nats-Schedule-Target': 'PLANNED.due',
    };
    const answer = await users.client.ask(`PLANNED.${id}`, id, { headers, timeoutMs: 3000 });
    if (answer?.seq > 0) promised.push(id);
  };
  const missing = async (): Promise<string | undefined> => {
    const waiting = (await users.held('PLANNED')).find(({ subject }) => subject !== 'PLANNED.due');
    return waiting && `the schedule ${waiting.id} stays`;
  };
  return {
    burst: () => users.times(3, plan),
    awaits: { checker: 'timers', missing },
    async check() {
      const produced = (await users.held('PLANNED')).map(({ id }) => id);
      const twice = produced.find((id, i) => produced.indexOf(id) < i);
      const lost = promised.find((id) => !produced.includes(id));
      if (twice !== undefined) users.findings.add('timers', `${twice} has produced twice`);
      if (lost !== undefined) users.findings.add('timers', `${lost} has produced nothing`);
    },
  };
}

const fastOps = { first: 0, next: 1, last: 2 } as const;

/** A fast batch that allows no gaps is stored from its beginning, in order, and as far as its answer says. */
async function fastBatches(users: Users): Promise<Workload> {
  const history = await users.createStream('FAST', { allow_batched: true });
  const batches: { ids: string[]; confirmed: number }[] = [];
  const send = async (): Promise<void> => {
    const { client, random, cluster } = users;
    const attempts = Array.from({ length: random.between(2, 8) }, () => history.attempt('FAST.x'));
    const batch = { ids: attempts.map(({ id }) => id), confirmed: 0 };
    const inbox = `_INBOX.fast.${batch.ids[0]}`;
    batches.push(batch);
    const unsubscribe = client.subscribe(`${inbox}.>`, ({ payload }) => {
      const { count, seq, error } = JSON.parse(payload.toString() || '{}');
      if (!(count > 0) || error !== undefined) return;
      batch.confirmed = count;
      history.saw(batch.ids[count - 1]!, seq);
    });
    for (const [i, { subject, id }] of attempts.entries()) {
      const op = i === 0 ? fastOps.first : i + 1 < attempts.length ? fastOps.next : fastOps.last;
      client.publish(subject, id, {}, `${inbox}.3.fail.${i + 1}.${op}.$FI`);
      if (random.chance(0.3)) await cluster.sleep(random.below(20));
    }
    await cluster.sleep(3000);
    unsubscribe();
  };
  return {
    burst: send,
    async check() {
      const held = await users.held('FAST');
      history.check(held);
      for (const { ids, confirmed } of batches) {
        const stored = held.map(({ id }) => id).filter((id) => ids.includes(id));
        if (stored.length >= confirmed && stored.every((id, i) => id === ids[i])) continue;
        users.findings.add('acks', `FAST has ${stored.join()} of ${ids.join()}, told ${confirmed}`);
      }
    },
  };
}

/** A push consumer whose receivers are on all servers, and end with them. */
async function pushed(users: Users): Promise<Workload> {
  const history = await users.createStream('PUSHED', { retention: 'workqueue' });
  const config = { durable_name: 'P', ack_policy: 'explicit', ack_wait: 1.5e9, max_ack_pending: 6 };
  await users.client.api('CONSUMER.CREATE.PUSHED.P', {
    stream_name: 'PUSHED',
    config: { ...config, deliver_subject: 'pushed', deliver_group: 'all' },
  });
  const listening = new WeakSet<JsClient>();
  const acked = new Set<string>();
  const listen = (): void => {
    const { client, random } = users;
    if (listening.has(client)) return;
    listening.add(client);
    client.subscribe('pushed all', ({ payload, reply }) => {
      const id = idOf(payload.toString());
      history.saw(id, Number(reply.split('.').at(-4)));
      if (random.chance(0.2)) return;
      acked.add(id);
      client.publish(reply, '+ACK');
    });
  };
  const missing = async (): Promise<string | undefined> => {
    listen();
    const left = (await users.held('PUSHED')).map(({ sequence }) => sequence);
    return left.length > 0 ? `PUSHED > P does not deliver ${left.join()}` : undefined;
  };
  return {
    burst() {
      listen();
      return users.times(4, () => users.publish(history));
    },
    awaits: { checker: 'consumers', missing },
    check: async () => history.check(await users.held('PUSHED'), ({ id }) => acked.has(id)),
  };
}

/** Everything that decides what a stream keeps is changed under load, and so is a consumer's patience. */
async function reconfigured(users: Users): Promise<Workload> {
  const { random } = users;
  await users.createStream('CHANGED', { max_msgs: 5, allow_msg_ttl: true, duplicate_window: 1e9 });
  const consume = (config: object) =>
    users.client.tryApi('CONSUMER.CREATE.CHANGED.C9', {
      stream_name: 'CHANGED',
      config: { durable_name: 'C9', ack_policy: 'explicit', ack_wait: 1e8, ...config },
    });
  const changes = (): object[] => [
    { max_msgs: random.pick([3, 10, -1]) },
    { max_msgs_per_subject: random.pick([1, 4, -1]) },
    { max_bytes: random.pick([600, -1]), discard: random.pick(['old', 'new']) },
    { max_age: random.pick([0, 2e9, 30e9]) },
    { allow_rollup_hdrs: random.chance(0.5) },
    {
      subject_transform: random.chance(0.3)
        ? undefined
        : { src: 'CHANGED.*', dest: `to${random.below(2)}.{{wildcard(1)}}` },
    },
  ];
  const change = async (): Promise<void> => {
    const info = await users.client.tryApi('STREAM.INFO.CHANGED');
    if (info?.config)
      await users.client.tryApi('STREAM.UPDATE.CHANGED', {
        ...info.config,
        ...random.pick(changes()),
      });
  };
  const publish = (): Promise<unknown> => {
    const headers = random.pick([
      {},
      {},
      {},
      { 'Nats-Rollup': 'sub' },
      { 'Nats-TTL': random.between(1, 5) },
    ]);
    return users.client.ask(`CHANGED.${random.below(4)}`, 'x', { headers, timeoutMs: 3000 });
  };
  await consume({});
  return {
    burst: () =>
      Promise.all([
        random.chance(0.4) && change(),
        random.chance(0.15) && consume({ max_deliver: random.pick([1, 2, 5]) }),
        users.times(8, publish),
        users.client.fetch('CHANGED', 'C9', 3, 100),
      ]),
  };
}

export const featureWorkloads = {
  counters,
  expiring,
  schedules,
  fastBatches,
  pushed,
  reconfigured,
} as const;
