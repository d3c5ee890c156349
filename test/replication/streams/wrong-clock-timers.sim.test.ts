/** What else depends on the time, while one clock is hours ahead and another server is down. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { logged, streamOn, withStream } from '../repair/healing-steps.ts';

const hourMs = 3_600_000;

/** With one replica, so that the server with the wrong clock goes on leading. */
async function onOneServer(config: object) {
  const { cluster } = await withStream({ num_replicas: 3 });
  const stream = { name: 'ONE', subjects: ['ONE.>'], num_replicas: 1, ...config };
  await cluster.client().api('STREAM.CREATE.ONE', stream);
  const node = await cluster.leaderOf('ONE');
  const jump = async (): Promise<void> => {
    await cluster.others(node)[0]!.stop();
    node.clockOffsetMs = 2 * hourMs;
    await cluster.sleep(15_000);
  };
  const count = (): number => streamOn(node, 'ONE').store.state().msgs;
  return { cluster, client: cluster.client(node), jump, count };
}

test('a stream with one replica expires by the time of the cluster', async () => {
  const { cluster, client, jump, count } = await onOneServer({ max_age: 60e9 });
  await client.store('ONE.a');
  await cluster.sleep(30_000);
  await client.store('ONE.b');
  await jump();
  await cluster.sleep(20_000);
  assert.equal(count(), 1);
  await cluster.sleep(30_000);
  assert.equal(count(), 0);
});

test('a schedule does not run early', async () => {
  const { cluster, client, jump } = await onOneServer({ allow_msg_schedules: true });
  for (const afterMs of [30_000, hourMs]) {
    const at = new Date(cluster.platform.clock.nowMs() + afterMs).toISOString();
    const headers = { 'Nats-Schedule': `@at ${at}`, 'Nats-Schedule-Target': 'ONE.due' };
    await client.store(`ONE.plan${afterMs}`, '', { headers });
  }
  await jump();
  await cluster.sleep(30_000);
  const { state } = await client.api('STREAM.INFO.ONE', { subjects_filter: 'ONE.due' });
  assert.deepEqual(state.subjects, { 'ONE.due': 1 });
});

async function withDelivery(more: object) {
  const one = await onOneServer({});
  const config = { durable_name: 'C', ack_policy: 'explicit', ack_wait: 60e9, ...more };
  await one.client.api('CONSUMER.CREATE.ONE.C', { stream_name: 'ONE', config });
  await one.client.store('ONE.a');
  assert.equal((await one.client.fetch('ONE', 'C')).length, 1);
  return one;
}

test('ack_wait does not end early', async () => {
  const { cluster, client, jump } = await withDelivery({});
  await cluster.sleep(30_000);
  await client.store('ONE.b');
  assert.equal((await client.fetch('ONE', 'C')).length, 1);
  await jump();
  await cluster.sleep(20_000);
  assert.equal((await client.fetch('ONE', 'C', 2)).length, 1);
});

test('a consumer that awaits an acknowledgement does not count as inactive', async () => {
  const { cluster, client, jump } = await withDelivery({ inactive_threshold: 10e9 });
  await jump();
  await cluster.sleep(25_000);
  assert.equal((await client.api('CONSUMER.INFO.ONE.C')).num_ack_pending, 1);
});

test('two servers that start more than a day apart wait for the third', async () => {
  const { cluster, n1, n2, n3, client } = await withStream({ max_age: 3600e9 });
  await client.store('S.a');
  for (const node of cluster.nodes) await node.stop();
  n2.clockOffsetMs = 48 * hourMs;
  await Promise.all([n1.start(), n2.start()]);
  await cluster.sleep(20_000);
  assert.equal(await cluster.client(n1).ask('S.a'), undefined);
  assert.equal(logged(n1, /does not start its streams/).length, 1);
  await n3.start();
  await cluster.sleep(20_000);
  for (const node of cluster.nodes) assert.equal(streamOn(node).store.state().msgs, 1);
});
