import assert from 'node:assert/strict';
import test from 'node:test';
import type { ConsumerConfig } from '../../config/consumer-config.ts';
import { ConsumerWorld } from '../../test-support/consumer-world.ts';

async function delivered(more: Partial<ConsumerConfig>, before = true): Promise<string[]> {
  const w = new ConsumerWorld();
  await w.openStream();
  if (before) await w.store('a', 'b', 'a', 'c', 'b');
  const consumer = await w.consumer(more);
  const pending = consumer.info().num_pending;
  w.pull(consumer, '100');
  await w.settle();
  assert.equal(w.got.length, pending, 'num_pending');
  await w.store('a', 'z');
  return w.take();
}

test('deliver policies', async () => {
  assert.deepEqual(await delivered({}), ['a 1', 'b 2', 'a 3', 'c 4', 'b 5', 'a 6', 'z 7']);
  assert.deepEqual(await delivered({ deliver_policy: 'last' }), ['b 5', 'a 6', 'z 7']);
  assert.deepEqual(await delivered({ deliver_policy: 'new' }), ['a 6', 'z 7']);
  const last: Partial<ConsumerConfig> = { deliver_policy: 'last_per_subject' };
  assert.deepEqual(await delivered(last), ['a 3', 'c 4', 'b 5', 'a 6', 'z 7']);
  assert.deepEqual(await delivered(last, false), ['a 1', 'z 2']);
  const bySequence: Partial<ConsumerConfig> = {
    deliver_policy: 'by_start_sequence',
    opt_start_seq: 4n,
  };
  assert.deepEqual(await delivered(bySequence), ['c 4', 'b 5', 'a 6', 'z 7']);
});

test('deliver policies with filters', async () => {
  const a = { filter_subject: 'a' };
  assert.deepEqual(await delivered(a), ['a 1', 'a 3', 'a 6']);
  assert.deepEqual(await delivered({ ...a, deliver_policy: 'last' }), ['a 3', 'a 6']);
  const two = { filter_subjects: ['a', 'b'] };
  assert.deepEqual(await delivered(two), ['a 1', 'b 2', 'a 3', 'b 5', 'a 6']);
  assert.deepEqual(await delivered({ ...two, deliver_policy: 'last_per_subject' }), [
    'a 3',
    'b 5',
    'a 6',
  ]);
});

test('deliver policy by start time', async () => {
  const w = new ConsumerWorld();
  await w.openStream();
  await w.store('a');
  await w.settle(1000);
  const time = new Date(w.time.nowMs()).toISOString();
  await w.store('b', 'c');
  const consumer = await w.consumer({ deliver_policy: 'by_start_time', opt_start_time: time });
  w.pull(consumer, '100');
  await w.settle();
  assert.deepEqual(w.take(), ['b 2', 'c 3']);
});

test('last per subject: what goes meanwhile is passed over', async () => {
  const w = new ConsumerWorld();
  await w.openStream();
  await w.store('a', 'b', 'c');
  const consumer = await w.consumer({ deliver_policy: 'last_per_subject' });
  w.stream.store.stageRemove(2, 'delete');
  await w.settle();
  assert.equal(consumer.info().num_pending, 2);
  w.pull(consumer, '100');
  await w.settle();
  const [a, c] = w.messages();
  assert.deepEqual([a?.ack[3], c?.ack[3]], [1, 0]);
});

test('a filter that changes changes what is pending', async () => {
  const w = new ConsumerWorld();
  await w.openStream();
  await w.store('a', 'b', 'a', 'b', 'b');
  const consumer = await w.consumer({ filter_subject: 'a' });
  w.pull(consumer, '1');
  await w.settle();
  await w.time.runUntil(w.consumers.update(consumer, { ...consumer.config, filter_subject: 'b' }));
  assert.equal(consumer.info().num_pending, 3);
  w.take();
  w.pull(consumer, '10');
  await w.store('a', 'b');
  assert.deepEqual(w.take(), ['b 2', 'b 4', 'b 5', 'b 7']);
});

test('a reset delivers again', async () => {
  const w = new ConsumerWorld();
  await w.openStream();
  await w.store('a', 'b', 'c');
  const consumer = await w.consumer();
  w.pull(consumer, '10');
  await w.settle();
  const [a] = w.messages();
  w.ack(a);
  assert.equal(await w.time.runUntil(consumer.reset(0n)), 2n);
  assert.equal(consumer.info().num_pending, 2);
  await w.settle();
  assert.deepEqual(w.take(), ['b 2', 'c 3']);
  assert.equal(await w.time.runUntil(consumer.reset(3n)), 3n);
  await w.settle();
  assert.deepEqual(w.got[0]?.ack.slice(0, 3), [1, 3, 1]);
  await assert.rejects(
    (async () => {
      const other = await w.consumer({ durable_name: 'N', name: 'N', deliver_policy: 'new' });
      await other.reset(1n);
    })(),
    { message: 'not allowed' },
  );
});
