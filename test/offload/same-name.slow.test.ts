/** A store is known by its folder and its volume, because host names say little in containers. */
import assert from 'node:assert/strict';
import { cpSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { FolderIdentity } from '../../src/platform/files/folder-identity.ts';
import type { SimJsNode } from '../replication/harness/sim-js-node.ts';
import { logged } from '../replication/moves/balance-world.ts';
import { MockS3 } from './mock-s3.ts';
import { alone, OffloadCluster } from './offload-cluster.ts';
import { metadata, OffloadServer } from './offload-server.ts';

const volume = {
  born: '100',
  inode: '12',
  disk: 'vol1',
  volume: '/pvc-1',
  machine: 'aa',
  namespace: 'prod',
  mount: 'boot 8',
};

/** Without `changes`, the server notes no more of its folder than version 0.9.0 does. */
function startOn(cluster: OffloadCluster, node: SimJsNode, changes?: Partial<FolderIdentity>) {
  Object.assign(cluster.platform, {
    machine: {
      ...cluster.platform.machine,
      identifyFolder: async () => changes && { ...volume, ...changes },
    },
  });
  return node.start();
}

/** Both servers are called nats-0. The first has the stream, and is stopped. */
function play(
  first: Partial<FolderIdentity> | undefined,
  work: (cluster: OffloadCluster, original: SimJsNode, copy: SimJsNode) => Promise<void>,
) {
  return OffloadCluster.prepare(
    async (cluster) => {
      for (const node of cluster.nodes)
        Object.assign(node, { config: alone(node.config), hostName: 'nats-0' });
      const original = cluster.node('n1');
      await startOn(cluster, original, first);
      await cluster.createFilled({ num_replicas: 1 });
      await original.stop();
      await work(cluster, original, cluster.node('n2'));
    },
    { servers: 2 },
  );
}

for (const changes of [
  { born: '200' },
  { disk: 'vol2' },
  { volume: '/pvc-2' },
  { machine: 'bb' },
  { namespace: 'staging' },
])
  for (const request of ['PURGE', 'DELETE'])
    test(`while the original is down, a ${request} on a copy with ${JSON.stringify(changes)} deletes no object`, () =>
      play({}, async (cluster, original, copy) => {
        await cluster.copyDisk(original, copy);
        await startOn(cluster, copy, changes);
        await cluster.api(`STREAM.${request}.S`);
        await cluster.sleep(60_000);
        await copy.stop();
        assert.deepEqual(cluster.requests('DELETE'), []);
        await startOn(cluster, original, {});
        await cluster.assertMessages(50);
      }));

test('new containers on the same volume go on with the history, also after an upgrade', () =>
  play(undefined, async (cluster, server) => {
    for (const hostName of ['nats-0', 'f00d', 'beef']) {
      await server.stop();
      server.hostName = hostName;
      await startOn(cluster, server, {});
      await cluster.assertMessages(50);
    }
    await cluster.api('STREAM.PURGE.S');
    await cluster.until('the sweep', () => cluster.bucket.keys.length === 0, 60_000);
    assert.deepEqual(logged(cluster, /new history/), []);
  }));

test('a real server tells a restart from a copy of its files in the same directory', async (t) => {
  const server = await OffloadServer.start(t, (await MockS3.start(t)).url);
  await server.ask('STREAM.CREATE.S', { name: 'S', metadata });
  await server.fill('S', 50);
  await server.stop();
  await server.run();
  await server.stop();
  assert.doesNotMatch(server.log, /new history/);
  const [store, original] = [join(server.folder, 'jetstream'), join(server.folder, 'original')];
  renameSync(store, original);
  cpSync(original, store, { recursive: true, preserveTimestamps: true });
  await server.run();
  await server.stop();
  assert.match(server.log, /new history .* whose files were copied/);
});
