/** Elections that need the votes of servers which have lost their data, while the peers of a stream change. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { firstSeed as seed } from '../../../src/base/test-support/seeds.ts';
import { RaftCore } from '../../../src/raft/raft-core.ts';
import { streamReplicaOf } from '../harness/replica-of.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import { healthErrorOf, patchesOf, streamOn } from '../repair/healing-steps.ts';
import { assertWhole, filled, settled, tagged } from '../steps/peers-world.ts';

const odd = ['n1', 'n3', 'n5', 'n7', 'n9'];

test('a replica that missed a scale-up is not elected by a wiped server while the new replicas are down', async (t) => {
  const cluster = await SimJsCluster.start({ seed, servers: 9, ...tagged });
  const client = cluster.client(cluster.node('n2'));
  await filled(client, { name: 'S', num_replicas: 2, placement: { tags: ['odd'] } });
  const { leader, replicas } = (await settled(cluster, 'S', 2)).cluster;
  const [wiped, stale] = [cluster.node(leader), cluster.node(replicas[0].name)];
  const newer = odd
    .map((name) => cluster.node(name))
    .filter((node) => node !== wiped && node !== stale);
  const leading = streamReplicaOf(streamOn(wiped)).group.core;
  const deaf = streamReplicaOf(streamOn(stale)).group.core;
  patchesOf(t).around(RaftCore, 'receive', (core, receive) => {
    if (core !== deaf || leading.members.size === 2) receive();
  });
  await client.api('STREAM.UPDATE.S', {
    name: 'S',
    num_replicas: 5,
    placement: { tags: ['odd'] },
  });
  await cluster.sleep(5000);
  assert.equal(await client.store('S', 'acknowledged'), 11);

  for (const node of [stale, ...newer]) await node.kill();
  await wiped.wipe();
  await wiped.start();
  await stale.start();
  await cluster.sleep(60_000);
  assert.equal((await client.ask('S', 'too early', { timeoutMs: 2000 }))?.seq, undefined);

  for (const node of newer) await node.start();
  await assertWhole(cluster, 'S', 5);
  const { message } = await client.api('STREAM.MSG.GET.S', { seq: 11 });
  assert.equal(atob(message.data), 'acknowledged');
});

test('two intact and two wiped replicas elect a leader once the fifth is removed', async () => {
  const cluster = await SimJsCluster.start({ seed, servers: 9, ...tagged });
  const client = cluster.client(cluster.node('n2'));
  await filled(client, { name: 'S', num_replicas: 5, placement: { tags: ['odd'] } });
  await settled(cluster, 'S', 5);
  const replicas = odd.map((name) => cluster.node(name));
  for (const node of replicas) await node.kill();
  for (const node of replicas.slice(0, 2)) await node.wipe();
  for (const node of replicas.slice(0, 4)) await node.start();
  await cluster.sleep(40_000);
  assert.equal((await client.ask('S', 'too early', { timeoutMs: 2000 }))?.seq, undefined);

  await cluster.client(cluster.node('n2'), 'SYS').api('SERVER.REMOVE', { peer: 'n9' });
  await cluster.sleep(30_000);
  assert.equal(await client.store('S'), 11);
});

test('one intact and two wiped replicas wait for a meta leader, and then elect a leader at once', async () => {
  const cluster = await SimJsCluster.start({ seed, servers: 9, ...tagged });
  await filled(cluster.client(cluster.node('n2')), { name: 'S', num_replicas: 3 });
  const { leader, replicas } = (await settled(cluster, 'S', 3)).cluster;
  const intact = cluster.node(leader);
  const wiped = replicas.map(({ name }: { name: string }) => cluster.node(name));
  const others = cluster.others(intact, ...wiped);
  await intact.kill();
  for (const node of wiped) await node.wipe();
  for (const node of wiped) await node.start();
  await cluster.sleep(30_000);
  for (const node of others) await node.kill();
  await cluster.sleep(30_000);
  await intact.start();
  await cluster.sleep(60_000);
  const client = cluster.client(intact);
  assert.equal((await client.ask('S', 'too early', { timeoutMs: 2000 }))?.seq, undefined);

  for (const node of others) await node.start();
  await cluster.metaLeader();
  await cluster.sleep(2000);
  assert.equal((await client.ask('S', 'in time', { timeoutMs: 500 }))?.seq, 11);
  await assertWhole(cluster, 'S', 3);
});

test('a memory stream that restarts during a move goes on without its target', async () => {
  const cluster = await SimJsCluster.start({ seed, servers: 4, ...tagged });
  const client = cluster.client(cluster.node('n1'));
  const [source, target] = [cluster.node('n2'), cluster.node('n3')];
  const config = { name: 'S', storage: 'memory' };
  await client.api('STREAM.CREATE.S', { ...config, placement: { tags: ['n2'] } });
  await target.kill();
  await cluster.sleep(5000);
  await client.api('STREAM.UPDATE.S', { ...config, placement: { tags: ['n3'] } });
  await cluster.sleep(5000);
  await source.stop();
  await source.start();
  await cluster.sleep(30_000);
  assert.equal(healthErrorOf(source), undefined);
  assert.equal(await client.store('S'), 1);

  await cluster.client(cluster.node('n1'), 'SYS').api('SERVER.REMOVE', { peer: 'n3' });
  await cluster.sleep(20_000);
  assert.equal(await client.store('S'), 2);
});
