/** An operator removes the only server that a stream can move to, in the middle of the move. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { firstSeed as seed } from '../../../src/base/test-support/seeds.ts';
import { clusterOf } from '../../../src/jetstream/meta/cluster-of.ts';
import { holdersOf } from '../../../src/jetstream/meta/place/peer-sets.ts';
import type { JsClient } from '../harness/js-client.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import { addConsumer, assertWhole, filled, settled, tagged } from '../steps/peers-world.ts';

async function startMove() {
  const cluster = await SimJsCluster.start({ seed, servers: 4, ...tagged });
  const client = cluster.client();
  const system = cluster.client(undefined, 'SYS');
  const { groups, meta } = clusterOf(cluster.node('n1').jetstream)!;
  await filled(client, { name: 'S', placement: { tags: ['n1'] } });
  await client.api('STREAM.UPDATE.S', { name: 'S', placement: { tags: ['n2'] } });
  return { cluster, client, system, groups, meta };
}

async function removeTarget(cluster: SimJsCluster, system: JsClient) {
  await cluster.node('n2').kill();
  await cluster.sleep(15_000);
  await system.api('SERVER.REMOVE', { peer: 'n2' });
  await cluster.sleep(20_000);
}

/** The target dies when it has joined this many groups: none, that of the stream, or that of the consumer too. */
async function blockedMove(joined: number) {
  const { cluster, client, system, groups, meta } = await startMove();
  const pairs = () => [...groups.all.values()].filter(({ core }) => core.members.size === 2);
  await cluster.until('the target', () => pairs().length >= joined, 10_000, 0.25);
  await removeTarget(cluster, system);

  const { lastIndex } = meta.group.core;
  await cluster.sleep(10_000);
  assert.equal(meta.group.core.lastIndex, lastIndex, 'the meta group is idle');
  const { status } = (await client.api('STREAM.INFO.S')).cluster.desired;
  assert.equal(status.description, 'waiting for a server to replace the removed peers');
  assert.equal(await client.store('S'), 11);
  assert.equal((await client.fetch('S', 'C'))[0]!.payload.toString(), 'm4');
  await addConsumer(client, 'S', { durable_name: 'NEW' });
  return { cluster, system };
}

for (const joined of [0, 1, 2]) {
  test(`a move waits for another server if its target is removed from ${joined} groups`, async () => {
    const { cluster } = await blockedMove(joined);
    const next = cluster.add();
    next.config = next.config.replace('[n5,', '[n2,');
    await next.start();
    await assertWhole(cluster, 'S', ['n5']);
  });

  test(`a move can be cancelled if its target is removed from ${joined} groups`, async () => {
    const { cluster, system } = await blockedMove(joined);
    await system.api('ACCOUNT.STREAM.CANCEL_MOVE.A.S');
    await assertWhole(cluster, 'S', ['n1']);
  });
}

test('a consumer that had already moved to the removed target goes on beside its stream', async () => {
  const { cluster, client, system, meta } = await startMove();
  const [source] = meta.applied.stream('A', 'S')!.group.peers;
  const hasMoved = () => !holdersOf(meta.applied.consumer('A', 'S', 'C')!.group).includes(source!);
  await cluster.until('the move of the consumer', hasMoved, 10_000, 0.25);
  await removeTarget(cluster, system);
  await settled(cluster, 'S.C', ['n1']);
  assert.equal((await client.fetch('S', 'C'))[0]!.payload.toString(), 'm4');
});
