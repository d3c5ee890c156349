/** Stores of nats-server 2.14.2, which gives an assignment a new time with every repeated create. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { ProcessJsCluster } from './harness/process-js-cluster.ts';
import { addConsumer, addStream } from './meta-steps.ts';

const older = join(__PROJECT_ROOT__, '.cache/go-bin/2.14.2/nats-server');
/** Runs it in the place of the reference, with the same arguments. */
const asOlder = ['sh', '-c', 'shift; exec "$0" "$@"', older];
const streams = { R1: 1, R3: 3 };

for (const how of ['all at once', 'after a kill', 'server by server']) {
  test(`streams that nats-server 2.14.2 has created twice keep messages and consumers: ${how}`, async (t) => {
    assert.ok(existsSync(older), 'nats-server 2.14.2 is missing: run .ci/install go');
    const cluster = await ProcessJsCluster.prepare(t, [
      'nats-server',
      'nats-server',
      'nats-server',
    ]);
    for (const node of cluster.nodes) node.under = asOlder;
    await cluster.startAll();
    await cluster.ready();
    const client = cluster.client();
    for (const [name, num_replicas] of Object.entries(streams)) {
      await addStream(client, name, { num_replicas });
      await addConsumer(client, name, 'C');
      for (const text of ['first', 'second']) await client.store(name, text);
      await client.ack((await client.fetch(name, 'C'))[0]!);
      await addStream(client, name, { num_replicas });
      await addConsumer(client, name, 'C');
    }
    await cluster.sleep(1000);
    const turns =
      how === 'server by server' ? cluster.nodes.map((node) => [node]) : [cluster.nodes];
    for (const nodes of turns) {
      await Promise.all(nodes.map((node) => (how === 'after a kill' ? node.kill() : node.stop())));
      for (const node of nodes) node.under = [];
      await Promise.all(nodes.map((node) => node.start('tnatsd')));
      for (const name of Object.keys(streams)) await cluster.leaderOf(name, 'C');
    }
    const again = cluster.client();
    for (const name of Object.keys(streams)) {
      await cluster.leaderOf(name);
      assert.equal(await again.store(name), 3, name);
      assert.equal((await again.fetch(name, 'C'))[0]?.payload.toString(), 'second', name);
    }
    for (const { storeDir } of cluster.nodes)
      assert.ok(!existsSync(join(storeDir, 'jetstream.quarantine/strays')));
  });
}
