/** The requests that change something on a single server, and the changes that its timers make. */
import assert from 'node:assert/strict';
import type { ApiWorld } from '../../../src/jetstream/test-support/api-world.ts';
import { secret } from './picture.ts';
import { type Change, errorOf } from './play.ts';

type Step = (world: ApiWorld) => Promise<unknown>;

const second = 1e9;
const ask =
  (subject: string, body: object | '' = ''): Step =>
  (world) =>
    world.ask(subject, body);
const configOf = (name: string, more: object) => ({ name, subjects: [`${name}.*`], ...more });
const stream = (more = {}, name = 'S') => ask(`STREAM.CREATE.${name}`, configOf(name, more));
const update = (more = {}, name = 'S') => ask(`STREAM.UPDATE.${name}`, configOf(name, more));
const purge = (body: object | '') => ask('STREAM.PURGE.S', body);
const wait =
  (ms: number): Step =>
  (world) =>
    world.sleep(ms);
const publish =
  (subject: string, header?: string, payload = 'new'): Step =>
  (world) =>
    world.publish(subject, payload, header);

function consumer(name: string, more = {}): Step {
  const config = { durable_name: name, ack_policy: 'explicit', ack_wait: 3600 * second, ...more };
  return ask(`CONSUMER.CREATE.S.${name}`, { stream_name: 'S', config });
}

function steps(...all: Step[]): Step {
  return async (world) => {
    for (const step of all) assert.equal(errorOf(await step(world)), undefined);
  };
}

/** Publishes to `S.a` and `S.b` in turns. */
function fill(count = 16): Step {
  return async (world) => {
    const send = (i: number) => world.publish(i % 2 === 0 ? 'S.a' : 'S.b', `${i}`.padEnd(80));
    await Promise.all(Array.from({ length: count }, (_, i) => send(i)));
  };
}

/** The consumer C gets four messages. */
const pull: Step = async (world) => {
  for (let i = 0; i < 4; i++)
    await world.request('$JS.API.CONSUMER.MSG.NEXT.S.C', Buffer.from('1'));
};

/** Responds to the third of them. */
function ack(verb: string): Step {
  return async (world) => {
    await world.request('$JS.ACK.S.C.1.3.3.1.0', Buffer.from(verb));
  };
}

const atomicBatch: Step = (world) => {
  const header = (i: number) => `Nats-Batch-Id: b\r\nNats-Batch-Sequence: ${i}`;
  for (let i = 1; i < 9; i++) world.publish('S.a', 'x'.repeat(200), header(i)).catch(() => {});
  return world.publish('S.b', 'last', `${header(9)}\r\nNats-Batch-Commit: 1`);
};

const fastBatch: Step = (world) =>
  new Promise((resolve) => {
    world.client.subscribe('fast.>', (_subject, _reply, _header, payload) => {
      const response = JSON.parse(payload.toString());
      if (response.type === undefined || response.error !== undefined) resolve(response);
    });
    for (const i of [0, 1, 2])
      world.client.publish('S.a', Buffer.from('x'), { reply: `fast.b.10.fail.${i + 1}.${i}.$FI` });
  });

const schedule: Step = (world) => {
  const at = new Date(world.platform.clock.nowMs() + 3000).toISOString();
  return world.publish('S.plan', 'due', `Nats-Schedule: @at ${at}\r\nNats-Schedule-Target: S.a`);
};

const interest = { retention: 'interest' };
const queue = { retention: 'workqueue' };
const rollups = { allow_rollup_hdrs: true };
const markers = { ...rollups, allow_msg_ttl: true, subject_delete_marker_ttl: 3600 * second };
const sources = { sources: [{ name: 'S' }] };
const onlyA = { filter_subject: 'S.a' };
const onlyB = { filter_subject: 'S.b' };

const consumed = (config = {}, ofConsumer = {}) =>
  steps(stream(config), consumer('C', ofConsumer), fill(), pull);
const shared = (ofConsumer = {}) =>
  steps(stream(interest), consumer('C', { ...onlyA, ...ofConsumer }), consumer('D', onlyB), fill());
const sourced = (config: object) => steps(stream(queue), stream(config, 'T'), fill(4), wait(1000));
const withSecret = (config: object) =>
  steps(stream(config), fill(2), publish('S.a', undefined, secret), fill(), wait(130_000));

const request = (prepare: Step, make: Step): Change => ({ prepare, make });
const long = (prepare: Step, make: Step): Change => ({
  prepare,
  make,
  mayBePartial: 'after an error',
});
const timed = (...all: Step[]): Change => ({
  prepare: steps(...all),
  make: wait(3000),
  isTimed: true,
});

// biome-ignore format: a table
export const changes: Record<string, Change> = {
  'a stream is created': request(steps(), stream({ first_seq: 100 })),
  'a stream gets other subjects': request(consumed(), update({ subjects: ['other'] })),
  'a stream is sealed': request(consumed(), update({ sealed: true })),
  'a stream is deleted': request(consumed(), ask('STREAM.DELETE.S')),
  'max_msgs is lowered': long(consumed(), update({ max_msgs: 2 })),
  'max_bytes is lowered': long(consumed(), update({ max_bytes: 300 })),
  'max_msgs_per_subject is lowered': long(consumed(), update({ max_msgs_per_subject: 1 })),
  'max_age is lowered': request(consumed(), update({ max_age: second / 2 })),
  'compression is turned on': request(consumed(), update({ compression: 's2' })),
  'TTLs are turned on': request(
    steps(stream({ allow_msg_ttl: true }), stream(sources, 'T'), wait(500), publish('S.a', 'Nats-TTL: 1s'), fill(), wait(2000)),
    update({ ...sources, allow_msg_ttl: true }, 'T')),
  'a stream without consumers gets interest retention': request(steps(stream(), fill()), update(interest)),
  'a stream with a consumer gets interest retention': request(steps(consumed(), ack('+ACK')), update(interest)),
  'an account is purged': { prepare: steps(consumed(), stream({}, 'T')), make: ask('ACCOUNT.PURGE.A'), mayBePartial: 'always' },

  'a source is added': request(steps(stream(queue), fill(4), stream({}, 'T')), update(sources, 'T')),
  'a source is removed': request(sourced(sources), update({}, 'T')),
  'a mirror is deleted': request(sourced({ subjects: [], mirror: { name: 'S' } }), ask('STREAM.DELETE.T')),

  'a stream is purged': request(consumed(), purge('')),
  'a subject is purged': long(consumed(), purge({ filter: 'S.b' })),
  'a purge keeps two messages': long(consumed(), purge({ keep: 2 })),
  'a purge ends at a sequence': long(consumed(), purge({ seq: 12 })),
  'a message is deleted': request(consumed(), ask('STREAM.MSG.DELETE.S', { seq: 3, no_erase: true })),
  'a message is erased': request(withSecret({}), ask('STREAM.MSG.DELETE.S', { seq: 3 })),
  'a compressed message is erased': request(withSecret({ compression: 's2' }), ask('STREAM.MSG.DELETE.S', { seq: 3 })),

  'a message is published': request(consumed(), publish('S.a')),
  'a message pushes out another': request(consumed({ max_msgs_per_subject: 8 }), publish('S.b')),
  'a counter is raised': request(steps(stream({ allow_msg_counter: true }), publish('S.a', 'Nats-Incr: +1', '')), publish('S.a', 'Nats-Incr: +2', '')),
  'a subject is rolled up': long(consumed(rollups), publish('S.b', 'Nats-Rollup: sub')),
  'a stream is rolled up': request(consumed(rollups), publish('S.b', 'Nats-Rollup: all')),
  'an atomic batch is committed': request(consumed({ allow_atomic: true }), atomicBatch),
  'a fast batch is committed': request(consumed({ allow_batched: true }), fastBatch),

  'a consumer is created': request(consumed(), consumer('D', { deliver_policy: 'new' })),
  'a consumer gets another filter': request(consumed(), consumer('C', onlyB)),
  'a consumer is paused': request(consumed(), ask('CONSUMER.PAUSE.S.C', { pause_until: '2100-01-01T00:00:00Z' })),
  'a consumer is reset': request(consumed(), ask('CONSUMER.RESET.S.C', { seq: 9 })),
  'a consumer is deleted': request(consumed(), ask('CONSUMER.DELETE.S.C')),
  'a consumer of an interest stream gets another filter': request(shared(), consumer('C', onlyB)),
  'a consumer of an interest stream is reset': request(shared(), ask('CONSUMER.RESET.S.C', { seq: 9 })),
  'a consumer of an interest stream is deleted': request(shared(), ask('CONSUMER.DELETE.S.C')),
  'the last consumer of an interest stream is deleted': request(consumed(interest), ask('CONSUMER.DELETE.S.C')),

  'a message is acknowledged': request(consumed(), ack('+ACK')),
  'a message of a work queue is acknowledged': request(consumed(queue), ack('+ACK')),
  'a message of a work queue is terminated': request(consumed(queue), ack('+TERM')),
  'a message for a filter is acknowledged': request(steps(consumed(interest), consumer('D', onlyB)), ack('+ACK')),
  'three messages are acknowledged at once': request(consumed(interest, { ack_policy: 'all' }), ack('+ACK')),
  // The copy is stored first, so that no fault loses the message. Asking again must not make a second copy.
  'a message becomes a dead letter': { prepare: steps(stream({ subjects: ['_DLQ.>'] }, 'T'), consumed(queue, { max_deliver: 5, metadata: { 'tnatsd.dead_letter': 'all' } })), make: ack('+TERM'), mayBePartial: 'always' },

  'an idle consumer of an interest stream ends': timed(shared({ inactive_threshold: 2 * second })),
  'a TTL leaves a marker': timed(stream({ ...markers, max_msgs_per_subject: 1 }), publish('S.c', 'Nats-TTL: 3s'), fill()),
  'a schedule fires': timed(stream({ ...rollups, allow_msg_schedules: true }), schedule, fill()),
};
