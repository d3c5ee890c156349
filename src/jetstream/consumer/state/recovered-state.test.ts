import assert from 'node:assert/strict';
import test from 'node:test';
import type { MemoryCommitter } from '../../../store/test-support/memory-committer.ts';
import { ConsumerWorld, FakeConsumerStore } from '../../test-support/consumer-world.ts';

const durable = {
  durable_name: 'C',
  deliver_policy: 'all',
  ack_policy: 'explicit',
  ack_wait: 30_000_000_000n,
  replay_policy: 'instant',
  num_replicas: 0,
} as const;

test('a consumer goes on where its state says', async () => {
  const w = new ConsumerWorld();
  await w.openStream();
  await w.store('a', 'b', 'c', 'd');
  const before = await w.consumer({ ack_wait: 1_000_000_000n });
  w.pull(before, '3');
  await w.settle();
  const [, b] = w.messages();
  w.ack(b);
  const state = before.encodeState();
  before.stop(false);
  const store = new FakeConsumerStore(w.time, state);
  const config = { ...before.config, durable_name: 'D', name: 'D' };
  const after = await w.time.runUntil(w.consumers.create(config, { store, recovering: true }));
  const info = after.info();
  assert.deepEqual([info.num_pending, info.num_ack_pending], [1, 2]);
  assert.deepEqual([info.delivered.stream_seq, info.ack_floor.stream_seq], [3, 0]);
  w.pull(after, '10');
  await w.settle(3000);
  assert.deepEqual(w.take().slice(0, 3), ['d 4', 'a 1', 'c 3']);
});

test('a stream that lost its tail draws the consumer back', async () => {
  const w = new ConsumerWorld();
  await w.openStream();
  await w.store('a', 'b');
  const store = new FakeConsumerStore(w.time, {
    deliveredConsumer: 9,
    deliveredStream: 9,
    ackFloorConsumer: 1,
    ackFloorStream: 1,
    pending: new Map([
      [2, { consumerSequence: 2, timeMs: 1 }],
      [7, { consumerSequence: 7, timeMs: 1 }],
    ]),
    redelivered: new Map([[7, 3]]),
  });
  const config = { ...(await w.consumer()).config, durable_name: 'D', name: 'D' };
  const after = await w.time.runUntil(w.consumers.create(config, { store, recovering: true }));
  const info = after.info();
  assert.deepEqual([info.delivered.stream_seq, info.delivered.consumer_seq], [2, 9]);
  assert.deepEqual([info.num_ack_pending, info.num_redelivered], [1, 0]);
});

test('a consumer that is ahead of its stream does not get acknowledged messages again', async () => {
  for (const unacked of [2, 7]) {
    const w = new ConsumerWorld();
    await w.openStream();
    await w.store('a', 'b', 'c', 'd');
    const store = new FakeConsumerStore(w.time, {
      deliveredConsumer: 9,
      deliveredStream: 9,
      ackFloorConsumer: unacked - 1,
      ackFloorStream: unacked - 1,
      pending: new Map([[unacked, { consumerSequence: unacked, timeMs: w.time.nowMs() }]]),
      redelivered: new Map(),
    });
    const after = await w.time.runUntil(
      w.consumers.create({ ...durable }, { store, recovering: true }),
    );
    const { delivered, ack_floor } = after.info();
    assert.deepEqual([delivered.stream_seq, ack_floor.stream_seq], [4, unacked === 2 ? 1 : 4]);
    await w.store('e');
    w.pull(after, '10');
    await w.settle();
    assert.deepEqual(w.take(), ['e 5']);
  }
});

test('what was acknowledged before a crash is removed after it', async () => {
  const w = new ConsumerWorld();
  await w.openStream({ retention: 'workqueue' });
  await w.store('a', 'b', 'c');
  const store = new FakeConsumerStore(w.time, {
    deliveredConsumer: 3,
    deliveredStream: 3,
    ackFloorConsumer: 1,
    ackFloorStream: 1,
    pending: new Map([[2, { consumerSequence: 2, timeMs: w.time.nowMs() }]]),
    redelivered: new Map(),
  });
  await w.time.runUntil(w.consumers.create({ ...durable }, { store, recovering: true }));
  await w.time.runUntil(w.consumers.recovered());
  await w.settle();
  const { msgs, firstSequence } = w.stream.store.state();
  assert.deepEqual([msgs, firstSequence], [1, 2]);
});

test('messages that went before the state knew of it are not pending after a crash', async () => {
  const w = new ConsumerWorld();
  await w.openStream({ retention: 'workqueue' });
  (w.js.committer as MemoryCommitter).afterCrash = true;
  await w.store('a', 'b', 'c', 'd', 'e');
  for (const gone of [2, 4]) w.stream.store.stageRemove(gone, 'ack');
  await w.settle();
  const timeMs = w.time.nowMs();
  const store = new FakeConsumerStore(w.time, {
    deliveredConsumer: 5,
    deliveredStream: 5,
    ackFloorConsumer: 0,
    ackFloorStream: 0,
    pending: new Map([1, 2, 3, 4, 5].map((n) => [n, { consumerSequence: n, timeMs }])),
    redelivered: new Map([[4, 2]]),
  });
  const after = await w.time.runUntil(
    w.consumers.create({ ...durable }, { store, recovering: true }),
  );
  const info = after.info();
  assert.deepEqual([info.num_pending, info.num_ack_pending, info.num_redelivered], [0, 3, 0]);
});
