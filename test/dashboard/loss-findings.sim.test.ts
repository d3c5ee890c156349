/** Findings about lost data and lost redundancy, and the healthy states that look like findings, on simulated servers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dismissLossesSubject } from '../../src/jetstream/recovery/recovery-protocol.ts';
import { SimJsCluster } from '../replication/harness/sim-js-cluster.ts';
import type { SimJsNode } from '../replication/harness/sim-js-node.ts';
import { withStream } from '../replication/repair/healing-steps.ts';
import { lossesOf } from '../replication/repair/loss-steps.ts';
import { addConsumer, addStream } from '../replication/steps/meta-steps.ts';
import { copyStore, damageFile, filesOfKind } from '../sim/replication/damage.ts';
import { findingsOf } from './sim-findings.ts';

/** Of a new look. */
async function causesOn(cluster: SimJsCluster, node: SimJsNode, kind = ''): Promise<string[]> {
  await cluster.sleep(1200);
  const { findings } = await findingsOf(cluster, node);
  return findings.filter((one) => one.kind.startsWith(kind)).map(({ cause }) => cause);
}

async function alone() {
  const cluster = await SimJsCluster.alone();
  const causes = () => causesOn(cluster, cluster.node('n1'));
  return { cluster, client: cluster.client(), causes };
}

test('a stream that a rescue has left with one copy is a finding until servers are added', async () => {
  const { cluster, n1, n2, n3 } = await withStream();
  for (const node of [n2, n3]) await node.wipe();
  await cluster.sleep(35_000);
  const system = cluster.client(n1, 'SYS');
  await system.api('META.RESCUE', { quorum_needed: 1 });
  await cluster.sleep(2000);
  for (const peer of ['n2', 'n3']) await system.api('SERVER.REMOVE', { peer });
  await cluster.leaderOf('S');
  assert.deepEqual(await lossesOf(cluster), ['possible_loss ', 'possible_loss S']);
  await system.request(dismissLossesSubject, '');
  await causesOn(cluster, n1);
  await cluster.sleep(10_000);
  assert.deepEqual(await causesOn(cluster, n1), ['The stream A > S has only 1 of its 3 replicas.']);
  await Promise.all([cluster.add().start(), cluster.add().start()]);
  await cluster.sleep(60_000);
  assert.deepEqual(await causesOn(cluster, n1), []);
});

test('a consumer that loses messages to limits is a finding for ten minutes; a watcher of a bucket is none', async () => {
  const { cluster, client, causes } = await alone();
  const muted = { metadata: { 'tnatsd.stalled_after': 'never' } };
  await addStream(client, 'S', { num_replicas: 1, max_msgs: 3 });
  await addStream(client, 'AGED', { num_replicas: 1, max_age: 1e9, duplicate_window: 1e9 });
  await addStream(client, 'KV', { num_replicas: 1, max_msgs_per_subject: 1 });
  for (const name of ['S', 'AGED', 'KV']) await addConsumer(client, name, 'c', muted);
  await addConsumer(client, 'S', 'fast');
  for (let i = 0; i < 5; i++) {
    for (const name of ['S', 'AGED', 'KV']) await client.store(name);
    await client.ack((await client.fetch('S', 'fast'))[0]!);
  }
  await cluster.sleep(300_000);
  assert.deepEqual(await causes(), [
    'The consumer A > S > c has lost 2 messages because of the limits of its stream, the last one 5 minutes ago.',
    'The consumer A > AGED > c has lost 5 messages because of the limits of its stream, the last one 5 minutes ago.',
  ]);
  await cluster.sleep(300_000);
  assert.deepEqual(await causes(), []);
});

test('a consumer that gives up five messages in a row is a finding until one is acknowledged', async () => {
  const { client, causes } = await alone();
  await addStream(client, 'S', { num_replicas: 1 });
  await addConsumer(client, 'S', 'c', { max_deliver: 1 });
  const answer = async (verb: string): Promise<void> => {
    await client.store('S');
    client.publish((await client.fetch('S', 'c'))[0]!.reply, verb);
    await client.fetch('S', 'c', 1, 100);
  };
  for (let i = 0; i < 4; i++) await answer('-NAK');
  assert.deepEqual(await causes(), []);
  await answer('-NAK');
  assert.deepEqual(await causes(), [
    'The consumer A > S > c has given up on its last 5 messages at max_deliver, and none was acknowledged.',
  ]);
  await answer('+ACK');
  assert.deepEqual(await causes(), []);
});

test('a full stream is a finding at the first look; wrong expectations and a taken lock are none', async () => {
  const { cluster, client, causes } = await alone();
  const full = { name: 'S', num_replicas: 1, max_msgs: 1, discard: 'new' };
  const lock = { max_msgs_per_subject: 1, discard: 'new', discard_new_per_subject: true };
  await addStream(client, 'S', full);
  await addStream(client, 'LOCK', { num_replicas: 1, ...lock });
  for (let i = 0; i < 3; i++) {
    await client.ask('S', '', i === 2 ? { headers: { 'Nats-Expected-Stream': 'S' } } : {});
    await client.ask('LOCK');
    await client.ask('LOCK', '', { headers: { 'Nats-Expected-Last-Sequence': 7 } });
  }
  await cluster.sleep(10_000);
  assert.deepEqual(await causes(), [
    'The stream A > S has refused the last 2 messages: maximum messages exceeded.',
  ]);
  await client.api('STREAM.UPDATE.S', { ...full, max_msgs: 2 });
  assert.deepEqual(await causes(), []);
});

test('a stream that keeps refusing because a subject is full is a finding until it stores a message', async () => {
  const { cluster, client, causes } = await alone();
  const limit = { max_msgs_per_subject: 1, discard: 'new', discard_new_per_subject: true };
  await addStream(client, 'S', { num_replicas: 1, subjects: ['S.*'], ...limit });
  for (let i = 0; i < 12; i++) {
    await client.ask('S.a');
    await cluster.sleep(1000);
  }
  assert.deepEqual(await causes(), [
    'The stream A > S has refused the last 11 messages: maximum messages per subject exceeded.',
  ]);
  await client.store('S.b');
  assert.deepEqual(await causes(), []);
});

test('a key that has blocked for a minute is a finding at the first look, while other keys get through', async () => {
  const { cluster, client, causes } = await alone();
  await addStream(client, 'S', { num_replicas: 1, subjects: ['S.*'] });
  await addConsumer(client, 'S', 'c', {
    ack_wait: 3600e9,
    metadata: { 'tnatsd.order': 'subject' },
  });
  for (let i = 0; i < 2; i++) await client.store('S.stuck');
  await client.fetch('S', 'c');
  for (let i = 0; i < 7; i++) {
    await cluster.sleep(10_000);
    await client.store('S.other');
    await client.ack((await client.fetch('S', 'c'))[0]!);
  }
  assert.deepEqual(await causes(), [
    'The consumer A > S > c has 1 message waiting for message 1, which has the same key and is not acknowledged.',
  ]);
});

test('a key that blocks is found beside an older message that blocks nothing, and beside a longer line', async () => {
  const { cluster, client, causes } = await alone();
  const keysOf = { OLDER: 'zaa', LONGER: 'bbaaa' };
  for (const [name, keys] of Object.entries(keysOf)) {
    await addStream(client, name, { num_replicas: 1, subjects: [`${name}.*`] });
    const metadata = { 'tnatsd.order': 'subject' };
    await addConsumer(client, name, 'c', { ack_wait: 3600e9, metadata });
    for (const key of keys) await client.store(`${name}.${key}`);
    await client.fetch(name, 'c', 2);
  }
  for (let i = 0; i < 7; i++) {
    await cluster.sleep(10_000);
    for (const name of Object.keys(keysOf)) {
      await client.store(`${name}.other`);
      await client.ack((await client.fetch(name, 'c'))[0]!);
    }
  }
  assert.deepEqual((await causes()).sort(), [
    'The consumer A > LONGER > c has 1 message waiting for message 1, which has the same key and is not acknowledged.',
    'The consumer A > OLDER > c has 1 message waiting for message 2, which has the same key and is not acknowledged.',
  ]);
});

test('refused atomic batches are a finding, also on a stream that takes dead letters too', async () => {
  const { cluster, client, causes } = await alone();
  const full = { num_replicas: 1, max_msgs: 1, discard: 'new', allow_atomic: true };
  await addStream(client, 'S', { ...full, subjects: ['S', '_DLQ.>'] });
  await client.store('S');
  const headers = { 'Nats-Batch-Id': 'b', 'Nats-Batch-Sequence': 1, 'Nats-Batch-Commit': 1 };
  for (let i = 0; i < 2; i++) await client.ask('S', '', { headers });
  await cluster.sleep(10_000);
  assert.deepEqual(await causes(), [
    'The stream A > S has refused the last 2 messages: maximum messages exceeded.',
  ]);
});

test('tnatsd.stalled_after gives one consumer its own time, and a bad value is refused', async () => {
  const { cluster, client, causes } = await alone();
  const own = (value: string) => ({ metadata: { 'tnatsd.stalled_after': value } });
  const pause_until = new Date(cluster.platform.clock.nowMs() + 864e5).toISOString();
  await addStream(client, 'S', { num_replicas: 1 });
  await addConsumer(client, 'S', 'batch', own('20m'));
  await addConsumer(client, 'S', 'paused', { pause_until, ...own('never') });
  await assert.rejects(addConsumer(client, 'S', 'bad', own('soon')), /takes a duration/);
  await client.store('S');
  await cluster.sleep(19 * 60_000);
  assert.deepEqual(await causes(), []);
  await cluster.sleep(60_000);
  assert.deepEqual(await causes(), [
    'The consumer A > S > batch has 1 message waiting, and no client is pulling.',
  ]);
});

test('a server that starts has no findings before its routes are up, and names a member that stays down', async () => {
  const { cluster, n1, n2, n3 } = await withStream();
  await n3.stop();
  cluster.partition(n3);
  await n3.start();
  const early = await findingsOf(cluster, n3);
  assert.deepEqual([early.findings, early.suspected_since !== undefined], [[], true]);
  cluster.heal();
  for (let look = 0; look < 12; look++) assert.deepEqual(await causesOn(cluster, n3), []);
  for (const node of [n1, n2]) await node.stop();
  await n1.start();
  await cluster.sleep(12_000);
  assert.match((await causesOn(cluster, n1, 'server_offline')).join(), /^The server n2 is offline/);
});

test('a restart of the meta leader and the election make no server unhealthy', async () => {
  const { cluster } = await withStream();
  await cluster.sleep(15_000);
  const leader = await cluster.metaLeader();
  const others = cluster.nodes.filter((node) => node !== leader);
  const kinds = new Set<string>();
  const watch = async (nodes: readonly SimJsNode[]) => {
    for (let look = 0; look < 40; look++, await cluster.sleep(100)) {
      for (const node of nodes)
        for (const { kind } of (await findingsOf(cluster, node)).findings) kinds.add(kind);
    }
  };
  await leader.kill();
  await watch(others);
  await leader.start();
  await watch(cluster.nodes);
  assert.deepEqual([...kinds], ['server_offline']);
});

test('a wrong clock is one finding, until it is set', async () => {
  const { cluster, n1, n2 } = await withStream();
  n2.clockOffsetMs = 7_200_000;
  await cluster.sleep(15_000);
  assert.deepEqual(await causesOn(cluster, n1), [
    'The clock of n2 is not trusted: JetStream found that the clock of this server is 2h0m0s ahead of the time of the cluster.',
  ]);
  n2.clockOffsetMs = 0;
  await cluster.sleep(15_000);
  assert.deepEqual(await causesOn(cluster, n1), []);
});

test('a damaged replica is a finding until it is repaired', async () => {
  const { cluster, n1, n2, n3, client } = await withStream();
  for (let i = 0; i < 5; i++) await client.store('S.x', 'x'.repeat(100));
  for (const node of [n1, n2, n3]) await node.stop();
  damageFile(n1, filesOfKind(n1, 'block')[0]!, 'bit flip', copyStore(n1));
  await n1.start();
  await cluster.sleep(15_000);
  assert.deepEqual(await causesOn(cluster, n1, 'stream_damaged'), [
    'The replica of the stream A > S on n1 has lost messages because of damaged files.',
  ]);
  await cluster.startAll();
  await cluster.sleep(30_000);
  assert.deepEqual(await causesOn(cluster, n1), []);
});

for (const damage of ['bit flip', 'truncated', 'missing'] as const) {
  test(`the loss of a stream with one replica stays a finding across restarts, until it is accepted: ${damage}`, async () => {
    const { cluster, client, causes } = await alone();
    const node = cluster.node('n1');
    await addStream(client, 'S', { num_replicas: 1 });
    for (let i = 0; i < 5; i++) await client.store('S', 'x'.repeat(100));
    await node.stop();
    damageFile(node, filesOfKind(node, 'block')[0]!, damage, copyStore(node));
    const lost = 'The stream A > S on n1 has lost messages because of damaged files.';
    for (const end of ['stop', 'kill', 'stop'] as const) {
      await node.start();
      await cluster.client().tryApi('STREAM.MSG.GET.S', { seq: 3 });
      assert.deepEqual(await causesOn(cluster, node, 'stream_damaged'), [lost]);
      await node[end]();
    }
    const [mark] = node.disk.filesBelow('/data').filter((path) => path.endsWith('/lost.tnatsd'));
    await cluster.time.drive(node.disk.unlink(mark!));
    await node.start();
    assert.deepEqual(await causes(), []);
  });
}

test('a stream that has lost messages alone can get replicas, and a new one of its name is no finding', async () => {
  const cluster = await SimJsCluster.start();
  for (const name of ['S', 'T']) {
    await addStream(cluster.client(), name, { num_replicas: 1 });
    for (let i = 0; i < 5; i++) await cluster.client().store(name, 'x'.repeat(100));
    const node = await cluster.leaderOf(name);
    await node.stop();
    const block = filesOfKind(node, 'block').find((path) => path.includes(`/${name}/`))!;
    damageFile(node, block, 'truncated', copyStore(node));
    await node.start();
    await node.stop();
    await node.start();
    await cluster.sleep(15_000);
  }
  const [n1, client] = [cluster.node('n1'), cluster.client()];
  assert.equal((await causesOn(cluster, n1, 'stream_damaged')).length, 2);
  const { config } = await client.api('STREAM.INFO.S');
  await client.api('STREAM.UPDATE.S', { ...config, num_replicas: 3 });
  await client.api('STREAM.DELETE.T');
  await addStream(client, 'T', { num_replicas: 1 });
  await cluster.sleep(15_000);
  await client.store('S');
  assert.deepEqual(await causesOn(cluster, n1), []);
});
