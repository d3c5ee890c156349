/** A replica of a memory stream fetches messages, and all servers that have them restart. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { firstSeed as seed } from '../../../src/base/test-support/seeds.ts';
import { clusterOf } from '../../../src/jetstream/meta/cluster-of.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import { settled } from '../steps/peers-world.ts';

const assetOn = ({ jetstream }: SimJsNode) => [...clusterOf(jetstream)!.assets.all()][0];

/** n3 has restarted, and has fetched some of the 20 messages. */
async function whileFetching(): Promise<SimJsCluster> {
  const cluster = await SimJsCluster.start({ seed });
  const [client, n3] = [cluster.client(), cluster.node('n3')];
  await client.api('STREAM.CREATE.S', { name: 'S', storage: 'memory', num_replicas: 3 });
  for (let i = 0; i < 20; i++) await client.store('S', Buffer.alloc(300_000));
  await n3.kill();
  await cluster.time.drive(assetOn(await cluster.leaderOf('S'))!.replica!.group.snapshots.take());
  await n3.start();
  await cluster.until(
    'the fetch',
    () => assetOn(n3)?.stream.store.state().lastSequence,
    20_000,
    0.2,
  );
  return cluster;
}

test('the stream goes on with what is left, and gives no sequence twice', async () => {
  const cluster = await whileFetching();
  await Promise.all(['n1', 'n2'].map((name) => cluster.node(name).kill()));
  await cluster.startAll();
  const { messages } = (await settled(cluster, 'S', 3)).state;
  assert.ok(messages > 0 && messages < 20, `${messages}`);
  assert.equal(await cluster.client().store('S'), 21);
  await cluster.sleep(2000);
  for (const node of cluster.nodes)
    assert.equal(assetOn(node)!.stream.store.state().msgs, messages + 1);
});

test('it waits for a server that may still have them', async () => {
  const cluster = await whileFetching();
  const [n1, n2] = [cluster.node('n1'), cluster.node('n2')];
  cluster.partition(n1);
  cluster.cut(n1);
  await n2.kill();
  await n2.start();
  await cluster.sleep(40_000);
  cluster.heal();
  assert.equal((await settled(cluster, 'S', 3)).state.messages, 20);
});
