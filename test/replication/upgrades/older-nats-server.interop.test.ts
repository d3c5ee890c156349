/** Stores and running clusters of older nats-servers: the table of docs/UPGRADE.md. */

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { sample } from '../../../src/base/test-support/sample.ts';
import { ProcessJsCluster } from '../harness/process-js-cluster.ts';
import { addStream } from '../steps/meta-steps.ts';
import { OlderStore } from './older-versions.ts';

const versions = {
  '2.10.29': 'forward',
  '2.11.17': 'forward',
  '2.12.15': 'mixed',
  '2.14.11': 'mixed',
};

for (const [version, way] of Object.entries(versions)) {
  test(`the store of a single nats-server is taken over: ${version}`, async (t) => {
    const store = await OlderStore.written(t, version, 1, 'key: secret');
    for (const next of way === 'mixed' ? [undefined, version] : [undefined]) {
      await store.replace(store.cluster.nodes, next);
      await store.check();
    }
  });
}

const ofClusters = sample(Object.entries(versions), {
  oneIn: 8,
  nameOf: ([version]) => version,
  areasOf: ([, way]) => [way],
});
for (const [version, way] of ofClusters) {
  test(`a cluster of nats-server is taken over ${way === 'mixed' ? 'server by server, and goes back' : 'all at once'}: ${version}`, async (t) => {
    const store = await OlderStore.written(t, version, 3);
    const { nodes } = store.cluster;
    for (const next of way === 'mixed' ? [undefined, version] : [undefined]) {
      for (const turn of way === 'mixed' ? nodes.map((node) => [node]) : [nodes]) {
        await store.replace(turn, next);
        await store.check();
      }
    }
  });
}

test('streams that nats-server 2.14.2 has created twice keep messages and consumers, also after a kill', async (t) => {
  const store = await OlderStore.written(t, '2.14.2', 3);
  await store.replace(store.cluster.nodes, undefined, 'kill');
  await store.check();
});

test('a store of nats-server 2.9 is refused unchanged, and taken after the step that is named', async (t) => {
  const cluster = await ProcessJsCluster.prepare(t, ['nats-server']);
  const node = cluster.node('n1');
  node.config = node.config.replace(/^cluster \{[^}]*\}/m, '');
  await node.startVersion('2.9.25');
  const client = cluster.client();
  await addStream(client, 'S', { num_replicas: 1 });
  for (let i = 0; i < 3; i++) await client.store('S');
  await client.api('STREAM.MSG.DELETE.S', { seq: 2, no_erase: true });
  await node.stop();
  const files = () =>
    execFileSync('sh', ['-c', 'find . -type f | sort | xargs cksum'], {
      cwd: node.storeDir,
      encoding: 'utf8',
    });
  const before = files();
  await assert.rejects(
    node.start('tnatsd'),
    /'A > S' has index files of nats-server before 2.10. Start nats-server 2.10 or newer/,
  );
  assert.equal(files(), before);
  await node.startVersion('2.10.29');
  await cluster.until('its conversion', () => !/\d\.idx$/m.test(files()), 200_000);
  await node.stop();
  await node.start('tnatsd');
  const { state } = await cluster.client().api('STREAM.INFO.S', { deleted_details: true });
  assert.deepEqual([state.messages, state.deleted], [2, [2]]);
});
