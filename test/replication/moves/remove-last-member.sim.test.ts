/** An operator removes the only member of a group that is in the middle of a change of its replicas. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { firstSeed as seed } from '../../../src/base/test-support/seeds.ts';
import { clusterOf } from '../../../src/jetstream/meta/cluster-of.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import { addConsumer, filled, settled, tagged } from '../steps/peers-world.ts';

/** Scales the stream `S` or its consumer `S.C` from two replicas to one, and returns when the group has one member. */
async function shrinking(asset: 'S' | 'S.C') {
  const cluster = await SimJsCluster.start({ seed, servers: 5, ...tagged });
  const client = cluster.client();
  const system = cluster.client(undefined, 'SYS');
  await system.tryApi('META.LEADER.STEPDOWN', { placement: { preferred: 'n1' } });
  await cluster.metaLeader();
  await filled(client, { name: 'S', num_replicas: 2, placement: { tags: ['even'] } });
  await client.api('STREAM.UPDATE.S', { name: 'S', num_replicas: 2 });
  // The server would be kept for the sake of the consumer.
  if (asset === 'S') await client.api('CONSUMER.DELETE.S.C');
  const { leader, raft_group, replicas } = (await settled(cluster, asset, 2)).cluster;
  const [staying, leaving] = [cluster.node(leader), cluster.node(replicas[0].name)];
  const { core } = clusterOf(leaving.jetstream)!.groups.all.get(raft_group)!;
  if (asset === 'S') await client.api('STREAM.UPDATE.S', { name: 'S', num_replicas: 1 });
  else await addConsumer(client, 'S', { durable_name: 'C', num_replicas: 1 });
  const isOut = () => core.members.size === 1;
  await cluster.until('the removal from the group', isOut, 10_000, 0.25);
  return { cluster, client, staying, leaving, core };
}

test('the last member is removed while it runs, and keeps its messages until they have moved', async () => {
  const { cluster, client, staying, leaving } = await shrinking('S');
  for (const other of cluster.others(staying)) cluster.block(staying, other);
  assert.equal(await cluster.client(staying).store('S', 'only here'), 11);
  await client.api('STREAM.PEER.REMOVE.S', { peer: staying.name });
  await leaving.kill();
  cluster.heal();
  await leaving.start();
  const info = await settled(cluster, 'S', 1);
  assert.notEqual(info.cluster.leader, staying.name);
  assert.equal(info.state.messages, 11);
});

for (const asset of ['S', 'S.C'] as const) {
  test(`the last member of ${asset} dies and is removed, and the server that had left takes over`, async () => {
    const { cluster, client, staying, leaving, core } = await shrinking(asset);
    await staying.kill();
    await cluster.sleep(10_000);
    const { lastIndex } = core;
    await client.api('STREAM.PEER.REMOVE.S', { peer: staying.name });
    await cluster.until('its election', () => core.commitIndex > lastIndex, 20_000, 1);
    // After a restart it reads the entry that removed it again.
    await leaving.kill();
    await leaving.start();
    assert.equal((await settled(cluster, 'S', asset === 'S' ? 1 : 2)).state.messages, 10);
    if (asset === 'S.C') assert.equal((await settled(cluster, asset, 1)).ack_floor.stream_seq, 4);
    assert.equal(await client.store('S'), 11);
  });
}

test('the source of a growing memory stream dies and is removed, and its learners start a new group', async () => {
  const cluster = await SimJsCluster.start({ seed, servers: 4 });
  const config = { name: 'S', storage: 'memory' };
  await filled(cluster.client(), config);
  const source = await cluster.leaderOf('S');
  const others = cluster.others(source);
  const client = cluster.client(others[0]);
  await client.api('STREAM.UPDATE.S', { ...config, num_replicas: 3 });
  const hasLearner = () => others.some((node) => clusterOf(node.jetstream)!.groups.all.size > 1);
  await cluster.until('a learner', hasLearner, 10_000, 0.25);
  await source.kill();
  await cluster.sleep(10_000);
  await client.api('STREAM.PEER.REMOVE.S', { peer: source.name });
  await settled(cluster, 'S', 3);
  await settled(cluster, 'S.C', 3);
  await client.store('S', 'new');
  assert.equal((await client.fetch('S', 'C'))[0]!.payload.toString(), 'new');
});
