import assert from 'node:assert/strict';
import test from 'node:test';
import { nameHash } from '../../base/name-hash.ts';
import { ConsumerWorld, FakeConsumerStore } from '../test-support/consumer-world.ts';

async function world(more = {}, stream = {}) {
  const w = new ConsumerWorld();
  await w.openStream(stream);
  const store = new FakeConsumerStore(w.time);
  const consumer = await w.consumer(more, store);
  return { w, consumer, store };
}

test('acknowledgements move the floor over what is done', async () => {
  const { w, consumer } = await world();
  w.pull(consumer, '10');
  await w.store('a', 'b', 'c');
  const [a, b, c] = w.messages();
  const floor = () => {
    const { ack_floor: f, num_ack_pending: n } = consumer.info();
    return [f.consumer_seq, f.stream_seq, n];
  };
  w.ack(b);
  assert.deepEqual(floor(), [0, 0, 2]);
  w.ack(a, '+ACK');
  assert.deepEqual(floor(), [2, 2, 1]);
  w.ack(c, '+OK');
  assert.deepEqual(floor(), [3, 3, 0]);
});

test('an acknowledgement is answered once it is durable', async () => {
  const { w, consumer, store } = await world();
  w.pull(consumer, '10');
  await w.store('a', 'b');
  const [a, b] = w.messages();
  const reply = w.inbox();
  w.ack(a, '', reply);
  assert.equal(w.got.length, 0);
  assert.deepEqual(
    store.deltas.map(({ kind, streamSequence }) => [kind, streamSequence]),
    [['ack', 1]],
  );
  await w.settle();
  assert.equal(w.got.splice(0).length, 1);
  store.failure = new Error('disk');
  w.ack(b, '', reply);
  await w.settle();
  assert.equal(w.got.length, 0);
});

test('out of range acknowledgements are not answered, late ones are', async () => {
  const { w, consumer } = await world();
  w.pull(consumer, '10');
  await w.store('a');
  const [a] = w.messages();
  const reply = w.inbox();
  w.ack({ ...a!, reply: '$JS.ACK.S.C.1.9.9.1.0' }, '', reply);
  await w.settle();
  assert.equal(w.got.length, 0);
  w.ack(a);
  w.ack(a, '', reply);
  await w.settle();
  assert.equal(w.got.length, 1);
});

test('v2 subjects acknowledge as well, with ten tokens nothing does', async () => {
  const { w, consumer } = await world();
  w.pull(consumer, '10');
  await w.store('a', 'b');
  const [a, b] = w.messages();
  const reply = `$JS.ACK._.${nameHash('A')}.S.C.1.1.1.1.0`;
  w.ack({ ...a!, reply });
  assert.equal(consumer.info().num_ack_pending, 1);
  w.ack({ ...b!, reply: `$JS.ACK._.${nameHash('A')}.S.C.1.2.2.1.0.more.even` });
  assert.equal(consumer.info().num_ack_pending, 0);
});

test('a nak brings the message again, at once or after its delay', async () => {
  const { w, consumer } = await world();
  w.pull(consumer, '10');
  await w.store('a', 'b');
  const [a, b] = w.messages();
  w.ack(a, '-NAK');
  await w.settle();
  const [again] = w.messages();
  assert.deepEqual(again?.ack, [2, 1, 3, 0]);
  assert.equal(consumer.info().num_redelivered, 1);
  w.ack(b, '-NAK {"delay": 500000000}');
  w.ack(again, '-NAK 200ms');
  await w.settle(150);
  assert.deepEqual(w.take(), []);
  await w.settle(100);
  assert.deepEqual(w.take(), ['a 1']);
  await w.settle(300);
  assert.deepEqual(w.take(), ['b 2']);
});

test('what is not acknowledged in time comes again, in order', async () => {
  const { w, consumer } = await world({ ack_wait: 1_000_000_000n });
  w.pull(consumer, '100');
  await w.store('a', 'b', 'c');
  const [, b] = w.messages();
  await w.settle(900);
  w.ack(b, '+WPI');
  await w.settle(200);
  assert.deepEqual(w.take(), ['a 1', 'c 3']);
  await w.settle(800);
  assert.deepEqual(w.take(), ['b 2']);
});

test('backoff spaces the attempts, max_deliver ends them', async () => {
  const { w, consumer } = await world({
    ack_wait: 100_000_000n,
    backoff: [100_000_000n, 300_000_000n],
    max_deliver: 3,
  });
  w.listen('$JS.EVENT.ADVISORY.CONSUMER.>');
  w.pull(consumer, '100');
  await w.store('a');
  const times = [];
  for (let ms = 0; ms < 2000; ms += 10) {
    await w.settle(10);
    for (const { to, ack, payload } of w.got.splice(0)) {
      if (to.startsWith('_INBOX')) times.push([ms, ack[0]]);
      else times.push([ms, JSON.parse(payload).type, JSON.parse(payload).deliveries]);
    }
  }
  assert.deepEqual(times[0], [0, 1]);
  assert.equal(times[1]?.[1], 2);
  assert.equal(times[2]?.[1], 3);
  const [first, second, third] = times.map(([ms]) => Number(ms));
  assert.ok(Math.abs(second! - first! - 100) <= 20, String(times));
  assert.ok(Math.abs(third! - second! - 300) <= 20, String(times));
  assert.deepEqual(times[3]?.slice(1), ['io.nats.jetstream.advisory.v1.max_deliver', 3]);
  assert.equal(times.length, 4);
  assert.equal(consumer.info().num_ack_pending, 0);
});

test('with one delivery the end of its wait is the end', async () => {
  const { w, consumer } = await world({ ack_wait: 100_000_000n, max_deliver: 1 });
  w.listen('$JS.EVENT.ADVISORY.CONSUMER.MAX_DELIVERIES.S.C');
  w.pull(consumer, '100');
  await w.store('a');
  w.take();
  await w.settle(300);
  const { type, deliveries } = JSON.parse(w.got[0]!.payload);
  assert.deepEqual([type, deliveries], ['io.nats.jetstream.advisory.v1.max_deliver', 1]);
  assert.equal(w.got.length, 1);
  assert.equal(consumer.info().num_ack_pending, 0);
  assert.equal(consumer.info().num_redelivered, 0);
});

test('+NXT acknowledges and asks for more', async () => {
  const { w, consumer } = await world();
  await w.store('a', 'b', 'c');
  const inbox = w.pull(consumer);
  await w.settle();
  const [a] = w.messages();
  w.ack(a, '+NXT {"batch":2}', inbox);
  await w.settle();
  assert.deepEqual(w.take(), ['b 2', 'c 3']);
  assert.equal(consumer.info().ack_floor.stream_seq, 1);
});

test('+TERM ends a message, with an advisory', async () => {
  const { w, consumer } = await world({ ack_wait: 100_000_000n });
  w.listen('$JS.EVENT.ADVISORY.CONSUMER.MSG_TERMINATED.S.C');
  w.pull(consumer, '10');
  await w.store('a');
  const [a] = w.messages();
  w.ack(a, '+TERM because');
  await w.settle(500);
  const { type, reason, stream_seq, consumer_seq, deliveries } = JSON.parse(w.got[0]!.payload);
  assert.equal(w.got.length, 1);
  assert.deepEqual(
    [type, reason, stream_seq, consumer_seq, deliveries],
    ['io.nats.jetstream.advisory.v1.terminated', 'because', 1, 1, 1],
  );
});

test('ack all acknowledges what came before', async () => {
  const { w, consumer } = await world({ ack_policy: 'all' });
  w.pull(consumer, '10');
  await w.store('a', 'b', 'c');
  const [, b] = w.messages();
  w.ack(b);
  const { ack_floor, num_ack_pending } = consumer.info();
  assert.deepEqual([ack_floor.stream_seq, num_ack_pending], [2, 1]);
});

test('work queue: an acknowledged message is removed, behind its acknowledgement', async () => {
  const { w, consumer, store } = await world({}, { retention: 'workqueue' });
  w.pull(consumer, '10');
  await w.store('a', 'b');
  const [a] = w.messages();
  w.ack(a);
  await w.settle();
  assert.equal(store.deltas.length, 1);
  const { msgs, firstSequence } = w.stream.store.state();
  assert.deepEqual([msgs, firstSequence], [1, 2]);
});

test('interest: a message goes when all who want it are done', async () => {
  const w = new ConsumerWorld();
  await w.openStream({ retention: 'interest' });
  const one = await w.consumer({ durable_name: 'ONE', name: 'ONE', filter_subject: 'a' });
  const all = await w.consumer({ durable_name: 'ALL', name: 'ALL', ack_policy: 'all' });
  assert.equal(w.consumers.isInterested('zzz'), true);
  w.pull(one, '10');
  w.pull(all, '10');
  await w.store('a', 'b', 'a');
  const got = w.messages();
  const byOne = got.filter(({ reply }) => reply.includes('.ONE.'));
  const byAll = got.filter(({ reply }) => reply.includes('.ALL.'));
  w.ack(byAll[2]);
  await w.settle();
  assert.equal(w.stream.store.state().msgs, 2);
  w.ack(byOne[0]);
  await w.settle();
  assert.equal(w.stream.store.state().msgs, 1);
  await w.time.runUntil(w.consumers.delete(one));
  assert.equal(w.stream.store.state().msgs, 0);
});

test('messages that the stream drops are no longer pending', async () => {
  const { w, consumer } = await world({}, { max_msgs: 2n });
  w.listen('$JS.EVENT.ADVISORY.CONSUMER.MSG_TERMINATED.S.C');
  w.pull(consumer, '1');
  await w.store('a');
  await w.store('b', 'c', 'd');
  const info = consumer.info();
  assert.deepEqual([info.num_ack_pending, info.num_pending], [0, 2]);
  const reasons = w.got.filter(({ to }) => to.startsWith('$JS')).map((g) => JSON.parse(g.payload));
  assert.equal(reasons[0].reason, 'Unacknowledged message was deleted');
});

test('a purge leaves nothing to deliver and moves the consumer over it', async () => {
  const { w, consumer } = await world();
  w.pull(consumer, '1');
  await w.store('a', 'b', 'c');
  await w.time.runUntil(w.stream.purge({ filter: '', below: 0, keep: 0 }));
  const info = consumer.info();
  assert.deepEqual(
    [info.num_pending, info.num_ack_pending, info.delivered.stream_seq, info.ack_floor.stream_seq],
    [0, 0, 3, 3],
  );
  w.pull(consumer, '1');
  await w.store('d');
  assert.deepEqual(w.take().slice(-1), ['d 4']);
});

test('a stream that was emptied at once, without telling of each message, leaves nothing pending', async () => {
  const { w, consumer } = await world();
  w.pull(consumer, '3');
  await w.store('a', 'b', 'c');
  assert.equal(consumer.info().num_ack_pending, 3);
  consumer.leader!.onPurged(3);
  const { num_ack_pending, ack_floor } = consumer.info();
  assert.deepEqual([num_ack_pending, ack_floor.stream_seq, ack_floor.consumer_seq], [1, 2, 2]);
  consumer.leader!.onPurged(4);
  const info = consumer.info();
  assert.deepEqual([info.num_ack_pending, info.ack_floor.stream_seq], [0, 3]);
});

test('samples of acknowledgements', async () => {
  const { w, consumer } = await world({ sample_freq: '100%' });
  w.listen('$JS.EVENT.METRIC.CONSUMER.ACK.S.C');
  w.pull(consumer, '1');
  await w.store('a');
  const [a] = w.messages();
  await w.settle(50);
  w.ack(a);
  await w.settle();
  const metric = JSON.parse(w.got[0]!.payload);
  assert.equal(metric.type, 'io.nats.jetstream.metric.v1.consumer_ack');
  assert.equal(metric.ack_time, 50_000_000);
});
