import assert from 'node:assert/strict';
import test from 'node:test';
import { ConsumerWorld } from '../../test-support/consumer-world.ts';

async function world(more = {}, stream = {}) {
  const made = new ConsumerWorld();
  await made.openStream(stream);
  const consumer = await made.consumer(more);
  return { w: made, consumer };
}

test('a pull request gets what is stored and what comes later', async () => {
  const { w, consumer } = await world();
  await w.store('a', 'b');
  w.pull(consumer, { batch: 3 });
  await w.settle();
  const [first, second] = w.got;
  assert.deepEqual(first?.ack, [1, 1, 1, 1]);
  assert.deepEqual(second?.ack, [1, 2, 2, 0]);
  assert.match(first!.reply, /^\$JS\.ACK\.S\.C\.1\.1\.1\.\d{19}\.1$/);
  await w.store('c', 'd');
  assert.deepEqual(w.take(), ['a 1', 'b 2', 'c 3']);
  assert.equal(consumer.info().num_pending, 1);
  assert.equal(consumer.info().num_ack_pending, 3);
});

test('requests are served in turn, one message each', async () => {
  const { w, consumer } = await world();
  const [one, two] = [w.pull(consumer, '2'), w.pull(consumer, '2')];
  await w.store('a', 'b', 'c', 'd', 'e');
  const order = w.got.map(({ to, subject }) => `${subject} ${to === one ? 1 : to === two ? 2 : 0}`);
  assert.deepEqual(order, ['a 1', 'b 2', 'c 1', 'd 2']);
});

test('no_wait answers 404 at once, or behind the last message', async () => {
  const { w, consumer } = await world();
  const inbox = w.pull(consumer, { batch: 2, no_wait: true });
  await w.settle();
  assert.deepEqual(w.take(), [`${inbox} 404 No Messages`]);
  await w.store('a');
  const next = w.pull(consumer, { batch: 2, no_wait: true });
  await w.settle();
  assert.deepEqual(w.take(), ['a 1', `${next} 404 No Messages`]);
});

test('a request expires with what is left of it', async () => {
  const { w, consumer } = await world();
  const inbox = w.pull(consumer, { batch: 5, expires: 1_000_000_000 });
  await w.store('a');
  await w.settle(900);
  assert.deepEqual(w.take(), ['a 1']);
  await w.settle(200);
  assert.equal(w.got[0]?.to, inbox);
  const lines = 'Nats-Pending-Messages: 4\r\nNats-Pending-Bytes: 0\r\n';
  assert.equal(w.got[0]?.header, `NATS/1.0 408 Request Timeout\r\n${lines}\r\n`);
});

test('a wall clock that is set ends no request early, and keeps none', async () => {
  for (const jumpMs of [3_600_000, -3_600_000]) {
    const { w, consumer } = await world({ inactive_threshold: 5_000_000_000n });
    const beats = { expires: 1_000_000_000, idle_heartbeat: 400_000_000 };
    const inbox = w.pull(consumer, { batch: 2, ...beats });
    await w.settle(100);
    w.time.jumpWallClock(jumpMs);
    await w.store('a');
    assert.deepEqual(w.take(), ['a 1'], `${jumpMs}`);
    await w.settle(500);
    assert.deepEqual(w.take(), [`${inbox} 100 Idle Heartbeat`]);
    await w.settle(600);
    assert.equal(w.take().at(-1), `${inbox} 408 Request Timeout`);
    w.ack({ reply: '$JS.ACK.S.C.1.1.1.1.0' } as never);
    await w.settle(4000);
    assert.notEqual(w.consumers.get('C'), undefined, 'it was in use lately');
    await w.settle(4000);
    assert.equal(w.consumers.get('C'), undefined);
  }
});

test('the threshold counts from the end of a job that took longer than it', async () => {
  for (const verb of ['+ACK', '+TERM', '-NAK', '+WPI']) {
    const times = { inactive_threshold: 2_000_000_000n, ack_wait: 3_600_000_000_000n };
    const { w, consumer } = await world(times);
    w.pull(consumer, { batch: 1 });
    await w.store('a');
    await w.settle(10_000);
    w.ack(w.got[0]!, verb);
    await w.settle(1900);
    assert.notEqual(w.consumers.get('C'), undefined, verb);
    await w.settle(1200);
    const isPending = verb === '-NAK' || verb === '+WPI';
    assert.equal(w.consumers.get('C') !== undefined, isPending, verb);
  }
});

test('max_bytes ends a request before what does not fit', async () => {
  const { w, consumer } = await world();
  w.stage('a', 'x'.repeat(100));
  await w.settle();
  const inbox = w.pull(consumer, { batch: 5, max_bytes: 50 });
  await w.settle();
  assert.deepEqual(w.take(), [`${inbox} 409 Message Size Exceeds MaxBytes`]);
  const other = w.pull(consumer, { batch: 1, max_bytes: 1000 });
  await w.settle();
  assert.deepEqual(w.take(), ['a 1', `${other} 409 Batch Completed`]);
});

test('bad and excessive requests are refused', async () => {
  const { w, consumer } = await world({
    max_batch: 5,
    max_expires: 1_000_000_000n,
    max_bytes: 100,
    max_waiting: 1,
  });
  const cases: [object | string, string][] = [
    [{ batch: 6 }, '409 Exceeded MaxRequestBatch of 5'],
    [{ batch: 1, expires: 2_000_000_000 }, '409 Exceeded MaxRequestExpires of 1s'],
    [{ batch: 1, max_bytes: 101 }, '409 Exceeded MaxRequestMaxBytes of 100'],
    [{ idle_heartbeat: 600, expires: 1000 }, '400 Bad Request - heartbeat value too large'],
    ['{"batch":', '400 Bad Request - unexpected end of JSON input'],
    [{ id: 'x' }, '400 Bad Request - Not a Pinned Client Priority consumer'],
    [{ min_pending: 1 }, '400 Bad Request - Not a Overflow Priority consumer'],
  ];
  for (const [body, status] of cases) {
    const inbox = w.pull(consumer, body);
    await w.settle();
    assert.deepEqual(w.take(), [`${inbox} ${status}`]);
  }
  w.pull(consumer, { batch: 1 });
  const inbox = w.pull(consumer, { batch: 1 });
  w.pull(consumer, { batch: 1, expires: 1e9, idle_heartbeat: 1e8 });
  await w.settle();
  assert.deepEqual(w.take(), [`${inbox} 409 Exceeded MaxWaiting`]);
});

test('a request whose inbox is gone consumes nothing', async () => {
  const { w, consumer } = await world();
  const sub = w.listen('gone');
  w.pull(consumer, '10', 'gone');
  await w.settle();
  w.client.unsubscribe(sub);
  await w.store('a');
  assert.equal(consumer.info().num_ack_pending, 0);
  assert.equal(consumer.info().delivered.consumer_seq, 0);
  w.pull(consumer, '1');
  await w.settle();
  assert.deepEqual(w.take(), ['a 1']);
});

test('idle heartbeats go to who waits', async () => {
  const { w, consumer } = await world();
  const inbox = w.pull(consumer, { batch: 2, expires: 1e9, idle_heartbeat: 3e8 });
  await w.settle(950);
  assert.deepEqual(w.take(), Array(3).fill(`${inbox} 100 Idle Heartbeat`));
});

test('not more than max_ack_pending is on the way', async () => {
  const { w, consumer } = await world({ max_ack_pending: 2 });
  w.pull(consumer, '10');
  await w.store('a', 'b', 'c', 'd');
  const got = w.messages();
  assert.equal(got.length, 2);
  w.ack(got[1]);
  await w.settle();
  assert.deepEqual(w.take(), ['c 3']);
});

test('who waits is told when the consumer is deleted', async () => {
  const { w, consumer } = await world();
  const inbox = w.pull(consumer, '1');
  await w.settle();
  await w.time.runUntil(w.consumers.delete(consumer));
  assert.deepEqual(w.take(), [`${inbox} 409 Consumer Deleted`]);
  assert.equal(w.consumers.get('C'), undefined);
});

test('overflow: requests wait for their thresholds', async () => {
  const { w, consumer } = await world({ priority_policy: 'overflow', priority_groups: ['g'] });
  w.pull(consumer, { batch: 5, group: 'g', min_pending: 3 });
  await w.store('a', 'b');
  assert.deepEqual(w.take(), []);
  await w.store('c');
  assert.deepEqual(w.take(), ['a 1']);
  const inbox = w.pull(consumer, { batch: 5 });
  await w.settle();
  assert.deepEqual(w.take(), [`${inbox} 400 Bad Request - Priority Group missing`]);
});

test('pinned_client: one client gets everything until it stays away', async () => {
  const { w, consumer } = await world({
    priority_policy: 'pinned_client',
    priority_groups: ['g'],
    priority_timeout: 1_000_000_000n,
  });
  const first = w.pull(consumer, { batch: 5, group: 'g' });
  const second = w.pull(consumer, { batch: 5, group: 'g' });
  await w.store('a', 'b');
  const got = w.messages();
  assert.deepEqual(
    got.map(({ to }) => to),
    [first, first],
  );
  const id = /Nats-Pin-Id: (\w+)/.exec(got[0]!.header)?.[1];
  assert.equal(consumer.info().priority_groups?.[0]?.pinned_client_id, id);
  const wrong = w.pull(consumer, { batch: 1, group: 'g', id: 'other' });
  await w.settle();
  assert.deepEqual(w.take(), [`${wrong} 423 Nats-Pin-Id mismatch`]);
  await w.settle(1100);
  await w.store('c');
  assert.deepEqual(
    w.messages().map(({ to }) => to),
    [second],
  );
});

test('prioritized: lower numbers come first', async () => {
  const { w, consumer } = await world({ priority_policy: 'prioritized', priority_groups: ['g'] });
  const late = w.pull(consumer, { batch: 2, group: 'g', priority: 2 });
  const early = w.pull(consumer, { batch: 2, group: 'g', priority: 1 });
  await w.store('a', 'b', 'c');
  assert.deepEqual(
    w.messages().map(({ to }) => to),
    [early, early, late],
  );
});
