/** Watches and ordered consumers of the official clients, on real processes. `npm run bench -- maintenance` prints the same times. */
import assert from 'node:assert/strict';
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { buildRelease, hasHistory } from '../earlier-release.ts';
import type { ProcessJsNode } from '../replication/harness/process-js-cluster.ts';
import { addConsumer } from '../replication/steps/peers-world.ts';
import { crashes, playCrash, WatchedBucket } from './watchers.ts';

/** 0.9.0, the last version in which every consumer has an assignment. */
const releaseWithoutReaders = 'c90ab639';
/** It allows for a busy machine. A client that has to find out by itself takes ten seconds or more. */
const blindMsMax = 6000;

for (const [title, crash] of Object.entries(crashes)) {
  test(`watchers of all clients go on after a crash of ${title}`, async (t) => {
    const { bucket, blindMs } = await playCrash(t, 'tnatsd', crash, 20_000);
    t.diagnostic([...blindMs].map(([name, ms]) => `${name} ${ms.toFixed(0)} ms`).join(', '));
    assert.deepEqual(
      [...blindMs].filter(([, ms]) => ms > blindMsMax),
      [],
    );
    assert.deepEqual(await bucket.change(blindMsMax), []);
    assert.deepEqual(bucket.disordered, []);
  });
}

function hasFiles({ storeDir }: ProcessJsNode, consumer: string): boolean {
  const folder = join(storeDir, 'jetstream/A/streams/KV_W/obs');
  return existsSync(folder) && readdirSync(folder).includes(consumer);
}

async function restartAsThis(bucket: WatchedBucket, node: ProcessJsNode): Promise<void> {
  node.under = [];
  await node.start();
  await bucket.cluster.until(`${node.name} is healthy`, async () => !(await node.healthError()));
  await bucket.cluster.routed();
}

test('watchers go on through a rolling upgrade from 0.9.0, and through a restart of its stores', {
  skip: !hasHistory,
}, async (t) => {
  const asRelease = buildRelease(releaseWithoutReaders);
  const bucket = await WatchedBucket.start(t, ['tnatsd', 'tnatsd', 'tnatsd'], asRelease);
  const { cluster } = bucket;
  const add = async (name: string): Promise<boolean> => {
    const client = cluster.client();
    await addConsumer(client, 'KV_W', { name, ack_policy: 'none', inactive_threshold: 300e9 });
    client.close();
    return cluster.nodes.some((node) => hasFiles(node, name));
  };
  await bucket.watchAt(cluster.nodes[0]!);
  for (const node of cluster.nodes) {
    assert.ok(await add(`before-${node.name}`), 'a cluster with an older server has no readers');
    await node.stop();
    await restartAsThis(bucket, node);
    assert.deepEqual(await bucket.change(20_000), []);
  }
  assert.deepEqual(bucket.disordered, []);
  let count = 0;
  const isKnown = async (): Promise<boolean> => !(await add(`after-${++count}`));
  await cluster.until('all servers hear of the last upgrade', isKnown, 15_000, 500);

  await Promise.all(cluster.nodes.map((node) => node.kill()));
  await cluster.startAll();
  await cluster.leaderOf('KV_W', 'before-n1');
  await cluster.routed();
  const client = cluster.client();
  assert.equal((await client.fetch('KV_W', 'before-n1', 1)).length, 1);
  client.close();
});
