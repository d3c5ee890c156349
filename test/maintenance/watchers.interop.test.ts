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

test('watchers go on through a rolling upgrade from the previous release', {
  skip: !hasHistory,
}, async (t) => {
  const bucket = await WatchedBucket.start(t, ['tnatsd', 'tnatsd', 'tnatsd'], buildRelease());
  await bucket.watchAt(bucket.cluster.nodes[0]!);
  for (const node of bucket.cluster.nodes) {
    await node.stop();
    await restartAsThis(bucket, node);
    assert.deepEqual(await bucket.change(20_000), []);
  }
  assert.deepEqual(bucket.disordered, []);
});

test('a watcher that 0.9.0 has stored with an assignment goes on', {
  skip: !hasHistory,
}, async (t) => {
  const asRelease = buildRelease(releaseWithoutReaders);
  const { cluster } = await WatchedBucket.start(t, ['tnatsd', 'tnatsd', 'tnatsd'], asRelease);
  const creator = cluster.client();
  await addConsumer(creator, 'KV_W', {
    name: 'old',
    ack_policy: 'none',
    inactive_threshold: 300e9,
  });
  await creator.store('$KV.W.old', 'value');
  creator.close();
  assert.ok(cluster.nodes.some((node) => hasFiles(node, 'old')));

  await Promise.all(cluster.nodes.map((node) => node.kill()));
  for (const node of cluster.nodes) node.under = [];
  await cluster.startAll();
  await cluster.leaderOf('KV_W', 'old');
  await cluster.routed();
  const client = cluster.client();
  assert.equal((await client.fetch('KV_W', 'old', 1)).length, 1);
  client.close();
});
