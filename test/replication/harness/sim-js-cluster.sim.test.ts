import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimJsCluster } from './sim-js-cluster.ts';

async function listening() {
  const cluster = new SimJsCluster();
  for (const node of cluster.nodes) node.config = node.config.replace(/^jetstream \{[^}]*\}/m, '');
  await cluster.startAll();
  const far = cluster.node('n2');
  const heard = cluster.client(far).collect('x');
  await cluster.sleep(2000);
  const say = async (): Promise<number> => {
    cluster.client().publish('x');
    await cluster.sleep(3000);
    return heard.length;
  };
  return { cluster, far, say };
}

test('a paused server does nothing, and all of it later', async () => {
  const { far, say } = await listening();
  far.pause();
  assert.equal(await say(), 0);
  far.resume();
  assert.equal(await say(), 2);
});

test('a partition holds messages back, and loses them when its routes are cut', async () => {
  const { cluster, far, say } = await listening();
  cluster.partition(far);
  assert.equal(await say(), 0);
  cluster.heal();
  assert.equal(await say(), 2);
  cluster.partition(far);
  await say();
  cluster.cut(far);
  cluster.heal();
  await cluster.sleep(3000);
  assert.equal(await say(), 3);
});

test('a disk outlives kill and power cut, and not a wipe', async () => {
  const cluster = await SimJsCluster.alone();
  const node = cluster.node('n1');
  await cluster.client().api('STREAM.CREATE.S', { name: 'S' });
  const sequences = [];
  for (const end of ['kill', 'powerCut', 'stop', 'wipe'] as const) {
    await node[end]();
    await node.start();
    sequences.push((await cluster.client().ask('S'))?.seq);
  }
  assert.deepEqual(sequences, [1, 2, 3, undefined]);
});
