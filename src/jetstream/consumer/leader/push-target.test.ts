import assert from 'node:assert/strict';
import test from 'node:test';
import { ConsumerWorld } from '../../test-support/consumer-world.ts';

const ordered = {
  durable_name: '',
  name: 'C',
  deliver_subject: 'to',
  ack_policy: 'none',
  ack_wait: 22n * 3_600_000_000_000n,
  max_deliver: 1,
  flow_control: true,
  idle_heartbeat: 5_000_000_000n,
  max_ack_pending: 0,
} as const;

async function world(more = {}, stream = {}) {
  const w = new ConsumerWorld();
  await w.openStream(stream);
  const consumer = await w.consumer({ ...ordered, ...more });
  return { w, consumer };
}

test('delivers while somebody listens', async () => {
  const { w, consumer } = await world();
  await w.store('a', 'b');
  assert.equal(consumer.info().push_bound, undefined);
  const sub = w.listen('to');
  await w.settle();
  assert.deepEqual(w.take(), ['a 1', 'b 2']);
  assert.equal(consumer.info().push_bound, true);
  await w.store('c');
  assert.deepEqual(w.take(), ['c 3']);
  w.client.unsubscribe(sub);
  await w.store('d');
  assert.deepEqual(w.take(), []);
  assert.equal(consumer.info().num_pending, 1);
  assert.equal(consumer.info().ack_floor.stream_seq, 3);
});

test('an ephemeral nobody listens to any more goes', async () => {
  const { w } = await world();
  const sub = w.listen('to');
  await w.settle(10_000);
  assert.notEqual(w.consumers.get('C'), undefined);
  w.client.unsubscribe(sub);
  await w.settle(7000);
  assert.equal(w.consumers.get('C'), undefined);
});

test('a wall clock that is set neither stops heartbeats nor the pace', async () => {
  const slow = { flow_control: false, rate_limit_bps: 8000n };
  for (const jumpMs of [3_600_000, -3_600_000]) {
    const { w } = await world(slow, { max_msg_size: 200 });
    w.listen('to');
    w.stage('a', 'x'.repeat(100));
    w.stage('b', 'x'.repeat(100));
    await w.settle(10);
    assert.deepEqual(w.take(), ['a 1'], `${jumpMs}`);
    w.time.jumpWallClock(jumpMs);
    await w.settle(2000);
    assert.deepEqual(w.take(), ['b 2']);
    await w.settle(5000);
    assert.deepEqual(w.take(), ['to 100 Idle Heartbeat']);
  }
});

test('idle heartbeats tell the last sequences', async () => {
  const { w } = await world();
  w.listen('to');
  await w.store('a', 'b');
  w.take();
  await w.settle(5100);
  const lines = 'Nats-Last-Consumer: 2\r\nNats-Last-Stream: 2\r\n';
  assert.equal(w.got[0]?.header, `NATS/1.0 100 Idle Heartbeat\r\n${lines}\r\n`);
  assert.equal(w.got.length, 1);
});

test('flow control: above the window the consumer waits for its answer', async () => {
  const { w, consumer } = await world();
  w.listen('to');
  for (let i = 0; i < 5; i++) w.stage('a', 'x'.repeat(1_000_000));
  await w.settle();
  const got = w.got.splice(0);
  const statuses = got.filter(({ status }) => status !== '');
  assert.equal(got.length - statuses.length, 3);
  assert.equal(statuses.length, 1);
  assert.equal(statuses[0]?.status, '100 FlowControl Request');
  assert.match(statuses[0]!.reply, /^\$JS\.FC\.S\.C\.\w{4}$/);
  await w.settle(5100);
  const stalled = `Nats-Consumer-Stalled: ${statuses[0]!.reply}\r\n`;
  assert.ok(w.got.splice(0)[0]?.header.includes(stalled));
  w.client.publish(statuses[0]!.reply, Buffer.alloc(0));
  await w.settle();
  assert.deepEqual(w.take().slice(0, 2), ['a 4', 'a 5']);
  assert.equal(consumer.info().delivered.stream_seq, 5);
});

test('with the flag js_ack_fc_v2 subjects name domain and account', async () => {
  const w = new ConsumerWorld();
  Object.assign(w.js.host.options.featureFlags, { js_ack_fc_v2: true });
  await w.openStream();
  const consumer = await w.consumer({ ...ordered, ack_policy: 'explicit', max_deliver: -1 });
  w.listen('to');
  w.stage('a', 'x'.repeat(1_500_000));
  await w.settle();
  const [message, request] = w.got;
  assert.match(message!.reply, /^\$JS\.ACK\._\.\w{8}\.S\.C\.1\.1\.1\.\d+\.0$/);
  assert.match(request!.reply, /^\$JS\.FC\._\.\w{8}\.S\.C\.\w{4}$/);
  w.ack(message);
  assert.equal(consumer.info().num_ack_pending, 0);
});

test('headers only: the size stands for the payload', async () => {
  const { w } = await world({ headers_only: true });
  w.listen('to');
  w.stage('a', 'hello');
  w.stage('a', 'hello!', 'NATS/1.0\r\nA: b\r\n\r\n');
  await w.settle();
  const seen = w.got.map(({ header, payload }) => [header, payload]);
  assert.deepEqual(seen, [
    ['NATS/1.0\r\nNats-Msg-Size: 5\r\n\r\n', ''],
    ['NATS/1.0\r\nA: b\r\nNats-Msg-Size: 6\r\n\r\n', ''],
  ]);
});

test('deliver_group: only members of the group count', async () => {
  const { w } = await world({ deliver_group: 'q' });
  w.listen('to');
  await w.store('a');
  assert.deepEqual(w.take(), []);
  w.listen('to', 'q');
  await w.settle();
  assert.deepEqual(w.take(), ['a 1', 'a 1']);
});

test('rate limit spreads messages over time', async () => {
  const { w } = await world(
    { rate_limit_bps: 80_000n, flow_control: false },
    { max_msg_size: 1100 },
  );
  w.listen('to');
  for (let i = 0; i < 5; i++) w.stage('a', 'x'.repeat(1000));
  await w.settle(1);
  const first = w.take().length;
  await w.settle(250);
  const then = w.take().length;
  assert.ok(first <= 2 && then >= 1 && then <= 3, `${first} ${then}`);
  await w.settle(1000);
  assert.equal(first + then + w.take().length, 5);
});

test('replay original keeps the distances', async () => {
  const { w } = await world({ replay_policy: 'original', flow_control: false });
  for (const subject of ['a', 'b', 'c']) {
    await w.store(subject);
    await w.settle(100);
  }
  const consumer = await w.consumer({
    ...ordered,
    name: 'R',
    deliver_subject: 'slow',
    replay_policy: 'original',
    flow_control: false,
  });
  w.listen('slow');
  await w.settle(50);
  assert.deepEqual(w.take(), ['a 1']);
  await w.settle(100);
  assert.deepEqual(w.take(), ['b 2']);
  await w.settle(100);
  assert.deepEqual(w.take(), ['c 3']);
  await w.store('d', 'e');
  assert.equal(consumer.info().num_pending, 0);
});

test('a paused consumer delivers nothing until its time has come', async () => {
  const { w, consumer } = await world({ idle_heartbeat: 0n, flow_control: false });
  w.listen('to');
  w.listen('$JS.EVENT.ADVISORY.CONSUMER.PAUSE.S.C');
  const until = new Date(w.time.nowMs() + 1000).toISOString();
  await consumer.applyConfig({ ...consumer.config, pause_until: until });
  await w.store('a');
  assert.equal(consumer.info().paused, true);
  assert.equal(JSON.parse(w.got.splice(0)[0]!.payload).paused, true);
  await w.settle(1100);
  assert.equal(JSON.parse(w.got.shift()!.payload).paused, false);
  assert.deepEqual(w.take(), ['a 1']);
});

test('another deliver subject brings what is pending again', async () => {
  const { w, consumer } = await world({ ack_policy: 'explicit', flow_control: false });
  const sub = w.listen('to');
  await w.store('a');
  assert.deepEqual(w.take(), ['a 1']);
  w.client.unsubscribe(sub);
  w.listen('new');
  await consumer.applyConfig({ ...consumer.config, deliver_subject: 'new', max_deliver: -1 });
  await w.settle();
  assert.equal(consumer.info().push_bound, true);
});
