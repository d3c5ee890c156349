/** Losses that no client is told of, and the healthy states that look like them, on simulated servers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KnownConsumers } from '../../src/jetstream/meta/assets/known-consumers.ts';
import { buildMetrics } from '../../src/monitor/metrics.ts';
import { SimJsCluster } from '../replication/harness/sim-js-cluster.ts';
import { addConsumer, addStream } from '../replication/steps/meta-steps.ts';
import { streamsOf } from '../sim/replication/replicas.ts';
import { findingsOf } from './sim-findings.ts';

/** `causes` takes a new look at the whole cluster. */
async function serversWith(replicas: number) {
  const cluster = await (replicas === 1 ? SimJsCluster.alone() : SimJsCluster.start());
  const causes = async (): Promise<string[]> => {
    await cluster.sleep(1200);
    return (await findingsOf(cluster, cluster.node('n1'))).findings.map(({ cause }) => cause);
  };
  const client = cluster.client();
  const stream = (name: string, config: object = {}) =>
    addStream(client, name, { num_replicas: replicas, ...config });
  const store = async (subject: string, count: number): Promise<void> => {
    for (let i = 0; i < count; i++) await client.store(subject);
  };
  return { cluster, client, causes, stream, store };
}

for (const replicas of [1, 3]) {
  test(`a consumer that gives up every second message is a finding for ten minutes: ${replicas} replicas`, async () => {
    const { cluster, client, causes, stream } = await serversWith(replicas);
    await stream('S');
    await addConsumer(client, 'S', 'c', { max_deliver: 1 });
    const answer = async (...verbs: string[]): Promise<void> => {
      for (const verb of verbs) {
        await client.store('S');
        client.publish((await client.fetch('S', 'c'))[0]!.reply, verb);
        await client.fetch('S', 'c', 1, 100);
      }
    };
    for (let i = 0; i < 9; i++) await answer('-NAK', '+ACK');
    assert.deepEqual(await causes(), []);
    await answer('-NAK', '+TERM');
    assert.deepEqual(await causes(), [
      'The consumer A > S > c has given up on 10 of 19 messages (53 %) at max_deliver, the last one 1 second ago.',
    ]);
    const metrics = cluster.nodes
      .map(({ program }) => [...buildMetrics(program!['context'])].join(''))
      .join('');
    assert.match(metrics, /^tnatsd_consumer_given_up_total\{.*\} 10$/m);
    assert.match(metrics, /^tnatsd_consumer_terminated_total\{.*\} 1$/m);
    await cluster.sleep(600_000);
    assert.deepEqual(await causes(), []);
  });

  test(`a mirror whose origin was created again is a finding until it is created again too: ${replicas} replicas`, async () => {
    const { cluster, client, causes, stream, store } = await serversWith(replicas);
    const mirror = () => stream('M', { subjects: [], mirror: { name: 'S' } });
    await stream('S');
    await mirror();
    await stream('SOURCED', { subjects: [], sources: [{ name: 'S' }] });
    await store('S', 5);
    assert.deepEqual(await causes(), []);
    await client.api('STREAM.DELETE.S');
    await stream('S');
    await store('S', 2);
    await cluster.sleep(700_000);
    const stopped =
      'The stream A > M has stopped copying its origin S, which has another message at sequence 1 than the history that was copied up to 5.';
    assert.deepEqual(await causes(), [stopped]);
    await store('S', 5);
    assert.deepEqual(await causes(), [stopped]);
    await client.api('STREAM.DELETE.M');
    await mirror();
    await cluster.sleep(15_000);
    assert.deepEqual(await causes(), []);
  });

  test(`an interest stream reports what it stored before it knew that it has no consumer: ${replicas} replicas`, async (t) => {
    const { cluster, causes, stream, store } = await serversWith(replicas);
    const unknown = t.mock.method(KnownConsumers.prototype, 'knowsAll', () => false);
    await stream('S', { retention: 'interest' });
    await store('S', 2);
    unknown.mock.restore();
    for (const node of cluster.nodes) for (const one of streamsOf(node)) one.consumers.onKnown();
    await cluster.sleep(1000);
    assert.deepEqual(await causes(), [
      'The stream A > S has interest retention and no consumer, so it has discarded its last 2 messages.',
    ]);
  });

  test(`an interest stream that has lost its consumer is a finding until it has one: ${replicas} replicas`, async () => {
    const { cluster, client, causes, stream, store } = await serversWith(replicas);
    await stream('S', { retention: 'interest', subjects: ['S.*'] });
    await addConsumer(client, 'S', 'c', { inactive_threshold: 5e9, filter_subject: 'S.a' });
    await store('S.unwanted', 2);
    assert.deepEqual(await causes(), []);
    await store('S.a', 1);
    await cluster.sleep(10_000);
    assert.deepEqual(await causes(), []);
    await store('S.a', 3);
    assert.deepEqual(await causes(), [
      'The stream A > S has interest retention and no consumer, so it has discarded its last 3 messages.',
    ]);
    await addConsumer(client, 'S', 'c');
    assert.deepEqual(await causes(), []);
  });

  test(`a declared stream or consumer that is missing is a finding until it exists: ${replicas} replicas`, async () => {
    const { cluster, client, causes, stream } = await serversWith(replicas);
    await stream('OTHER', { subjects: ['orders'] });
    const declared = 'streams: [{ name: S, subjects: [orders], consumers: [{ name: c }] }]';
    for (const node of cluster.nodes) {
      node.config = node.config.replace('jetstream: enabled', `jetstream { ${declared} }`);
      await node.reload();
    }
    const settled = async (): Promise<string[]> => {
      await causes();
      await cluster.sleep(10_000);
      return causes();
    };
    assert.deepEqual(await settled(), [
      'The declared stream A > S could not be created: subjects overlap with an existing stream (10065).',
    ]);
    await client.api('STREAM.DELETE.OTHER');
    for (const node of cluster.nodes) await node.reload();
    assert.deepEqual(await settled(), []);
    await client.api('CONSUMER.DELETE.S.c');
    assert.deepEqual(await settled(), ['The declared consumer A > S > c was deleted.']);
    await addConsumer(client, 'S', 'c');
    assert.deepEqual(await causes(), []);
  });
}

test('a mirror that was cut off for longer than its origin keeps messages is a finding for ten minutes', async () => {
  const { cluster, client, causes } = await serversWith(3);
  await addStream(client, 'M', { num_replicas: 1, subjects: [], mirror: { name: 'S' } });
  const node = await cluster.leaderOf('M');
  await addStream(client, 'S', { num_replicas: 3, max_msgs: 3 });
  await cluster.sleep(60_000);
  await client.store('S');
  assert.deepEqual(await causes(), []);
  await node.stop();
  await cluster.sleep(30_000);
  const other = cluster.client(cluster.others(node)[0]);
  for (let i = 0; i < 7; i++) await other.store('S');
  await node.start();
  await cluster.sleep(30_000);
  assert.deepEqual(await causes(), [
    'The stream A > M has missed 4 messages that its origin A > S removed before they were copied.',
  ]);
  await cluster.sleep(600_000);
  assert.deepEqual(await causes(), []);
});

test('a lag that only grows is a finding at the first look; a steady lag is none', async () => {
  const { cluster, client, causes, stream, store } = await serversWith(1);
  await stream('S');
  for (const name of ['slow', 'steady', 'muted']) {
    const metadata = name === 'muted' ? { 'tnatsd.stalled_after': 'never' } : {};
    await addConsumer(client, 'S', name, { ack_policy: 'none', metadata });
  }
  await store('S', 120);
  for (let minute = 0; minute < 6; minute++) {
    await cluster.sleep(61_000);
    await store('S', 30);
    for (const name of ['slow', 'muted']) await client.fetch('S', name, 5);
    await client.fetch('S', 'steady', 30);
  }
  assert.deepEqual(await causes(), [
    'The consumer A > S > slow is slower than its publishers: its lag has grown from 149 to 270 messages in 5 minutes.',
  ]);
  await client.fetch('S', 'slow', 100);
  assert.deepEqual(await causes(), []);
});

test('a consumer that catches up between growing batches does not fall behind', async () => {
  const { cluster, client, causes, stream, store } = await serversWith(1);
  await stream('S');
  await addConsumer(client, 'S', 'c', { ack_policy: 'none' });
  for (let minute = 0; minute < 6; minute++) {
    await cluster.sleep(61_000);
    await store('S', 10 + 25 * minute);
    await client.fetch('S', 'c', minute < 5 ? 1000 : 1, 100);
  }
  assert.deepEqual(await causes(), []);
});
