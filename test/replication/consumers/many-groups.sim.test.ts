/** What a server does differently when it has many groups. In simulated time. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clusterOf } from '../../../src/jetstream/meta/cluster-of.ts';
import { streamReplicaOf } from '../harness/replica-of.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import { addConsumer, addStream, backUp, restore } from '../steps/meta-steps.ts';

const streams = 6;
const groupsOf = (node: SimJsNode) => [...clusterOf(node.jetstream)!.groups.all.values()];
const termsOf = (nodes: readonly SimJsNode[]) =>
  nodes.map((node) => groupsOf(node).map(({ core }) => core.term));

async function start(servers = 3) {
  const cluster = await SimJsCluster.start({ servers });
  const client = cluster.client();
  for (let i = 0; i < streams; i++) await addStream(client, `S${i}`);
  const leader = await cluster.leaderOf('S0');
  await cluster.sleep(3000);
  return { cluster, client, leader };
}

/** Those of streams, in so many seconds. */
async function realHeartbeats(cluster: SimJsCluster, seconds: number): Promise<number> {
  const listener = cluster.client(undefined, 'SYS');
  const heard = listener.collect('$NRG.AE.*');
  await cluster.sleep(seconds * 1000);
  listener.close();
  return heard.filter(({ subject }) => !subject.endsWith('_meta_')).length;
}

test('groups at rest send no heartbeats of their own, and stay led and current', async () => {
  const { cluster, client } = await start();
  const before = termsOf(cluster.nodes);
  // The first comparison of the replicas is over.
  await cluster.sleep(20_000);
  const heard = await realHeartbeats(cluster, 59);
  assert.equal(heard, 0);
  assert.deepEqual(termsOf(cluster.nodes), before);
  assert.ok(cluster.nodes.flatMap(groupsOf).every(({ isCurrent }) => isCurrent));
  const { replicas } = (await client.api('STREAM.INFO.S0')).cluster;
  for (const { current, active } of replicas) assert.ok(current && active < 1.3e9, `${active} ns`);
  assert.equal(await client.store('S0', 'one'), 1);
});

test('a leader at rest that falls silent is replaced, and gives up', async () => {
  const { cluster, leader } = await start();
  cluster.partition(leader);
  assert.notEqual(await cluster.leaderOf('S0'), leader);
  await cluster.until(
    'it leads nothing',
    () => !groupsOf(leader).some(({ leads }) => leads),
    25_000,
  );
});

test('a group whose leader has stopped elects, though that server tells of its other groups', async () => {
  const { cluster, leader } = await start();
  const { group } = streamReplicaOf(leader.jetstream!.account('A')!.streams.get('S0')!);
  await cluster.time.drive(group.end());
  const leadsIt = (node: SimJsNode) =>
    groupsOf(node).some(({ name, leads }) => leads && name === group.name);
  await cluster.until('another leader', () => cluster.nodes.some(leadsIt), 10_000);
});

test('a member that has lost its disk, and one that is added, are filled at once', async () => {
  const { cluster, client, leader } = await start(4);
  await client.store('S0', 'one');
  await cluster.sleep(3000);
  const hasIt = (node: SimJsNode) =>
    node.jetstream?.account('A')?.streams.get('S0')?.store.state().msgs === 1;
  const wiped = cluster.others(leader).find(hasIt)!;
  await wiped.wipe();
  await wiped.start();
  await cluster.until('refilled', () => hasIt(wiped), 6000);
  await cluster.sleep(5000);
  await cluster.client(leader).api('STREAM.UPDATE.S0', { name: 'S0', num_replicas: 4 });
  await cluster.until('on four servers', () => cluster.nodes.every(hasIt), 4000);
});

test('snapshots that are due together are taken one after the other', async () => {
  const { cluster } = await start();
  const node = cluster.nodes[0]!;
  await node.kill();
  await node.start();
  await cluster.sleep(119_000);
  const taken = () => groupsOf(node).filter(({ snapshots }) => snapshots.index > 0).length;
  for (let before = taken(); before <= streams; before = taken()) {
    await cluster.sleep(20);
    assert.ok(taken() <= before + 1);
  }
});

test('to create again what is there proposes nothing, and is answered like the first time', async () => {
  const { cluster, client } = await start();
  const consumer = { stream_name: 'S0', config: { durable_name: 'C', max_deliver: 3 } };
  const create = async () => [
    await addStream(client, 'S0'),
    await client.api('CONSUMER.CREATE.S0.C', consumer),
  ];
  const first = await create();
  await cluster.sleep(1000);
  const { core } = clusterOf(cluster.nodes[0]!.jetstream)!.meta.group;
  const { lastIndex } = core;
  const again = await create();
  await cluster.sleep(100);
  assert.equal(core.lastIndex, lastIndex);
  for (const [i, answer] of again.entries()) {
    assert.deepEqual(Object.keys(answer), Object.keys(first[i]));
    for (const key of ['type', 'config', 'created']) assert.deepEqual(answer[key], first[i][key]);
  }
  const changed = { ...consumer, config: { ...consumer.config, max_deliver: 4 } };
  assert.equal((await client.api('CONSUMER.CREATE.S0.C', changed)).config.max_deliver, 4);
  assert.ok(core.lastIndex > lastIndex);
});

test('the restore of one message is answered as soon as it is copied', async () => {
  const { cluster, client } = await start();
  await client.store('S0', 'one');
  await addConsumer(client, 'S0', 'C');
  const backup = await backUp(cluster, client, 'S0');
  await client.api('STREAM.DELETE.S0');
  await cluster.sleep(1000);
  for (const node of cluster.nodes) node.disk.costMs = { read: 2, sync: 5 };
  const beganMs = cluster.time.nowMs();
  await restore(cluster, client, backup);
  const tookMs = cluster.time.nowMs() - beganMs;
  assert.ok(tookMs < 700, `${tookMs} ms`);
});
