import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { test } from 'node:test';
import { jetstream, jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { startTestCluster } from '../../src/testing.ts';
import { temporaryFolder } from '../conformance/spawned-server.ts';
import { patienceMs as timeout } from '../patience.ts';

test('a test cluster takes a replicated stream at once, which outlives its leader', async (t) => {
  const cluster = await startTestCluster({ servers: 3, jetstream: true });
  t.after(cluster.close);
  const first = await connect({ servers: cluster.urls });
  const { streams } = await jetstreamManager(first, { timeout });
  const made = await streams.add({ name: 'S', num_replicas: 3 });
  await jetstream(first, { timeout }).publish('S');
  await first.close();
  const leader = cluster.servers.find(({ server }) => server.name === made.cluster?.leader)!;
  for (const [change, sequence] of [
    [leader.stop, 2],
    [leader.restart, 3],
  ] as const) {
    await change();
    await cluster.ready();
    const client = await connect({ servers: cluster.urls, reconnect: false });
    assert.equal((await jetstream(client, { timeout }).publish('S')).seq, sequence);
    await client.close();
  }
});

test('the servers of a test cluster have a folder each below storeDir', async (t) => {
  const storeDir = temporaryFolder(t);
  await (await startTestCluster({ servers: 2, jetstream: { storeDir } })).close();
  assert.deepEqual(readdirSync(storeDir).sort(), ['n1', 'n2']);
});

test('a test cluster needs no JetStream, and at least two servers', async (t) => {
  await assert.rejects(startTestCluster({ servers: 1 }), /at least 2; it is 1/);
  const cluster = await startTestCluster({ authorization: { token: 't' } });
  t.after(cluster.close);
  const client = await connect({ servers: cluster.urls, token: 't', reconnect: false });
  assert.equal(client.info?.connect_urls?.length, 3);
});
