/** An operator follows "Two clusters have met" of docs/TROUBLESHOOTING.md, on simulated servers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimJsCluster } from '../replication/harness/sim-js-cluster.ts';
import type { SimJsNode } from '../replication/harness/sim-js-node.ts';
import { healthErrorOf, untilHealthy } from '../replication/repair/healing-steps.ts';
import { addStream } from '../replication/steps/meta-steps.ts';
import { Operator } from './operator.ts';

function listRoutes(node: SimJsNode, to: readonly SimJsNode[]): void {
  const routes = JSON.stringify(to.map(({ address }) => `nats://${address}:6222`));
  node.config = node.config.replace(/^routes: .*/m, `routes: ${routes}`);
}

test('a stream that the meta leader does not know is restored after its server has joined', async () => {
  const cluster = new SimJsCluster({ servers: 6 });
  const operator = new Operator(cluster);
  const sides = { EAST: cluster.nodes.slice(0, 3), WEST: cluster.nodes.slice(3) };
  for (const side of Object.values(sides)) for (const node of side) listRoutes(node, side);
  await cluster.startAll();
  await cluster.sleep(10_000);
  for (const [name, [node]] of Object.entries(sides)) {
    await addStream(cluster.client(node), name, { num_replicas: 1 });
    await cluster.client(node).store(name, `from ${name}`);
  }
  for (const node of cluster.nodes) {
    listRoutes(node, cluster.nodes);
    await node.reload();
  }
  await cluster.sleep(60_000);
  const { stream, server } = await operator.reads('stream_unknown', /"Two clusters have met"/);

  const conflicts = (node: SimJsNode): boolean => /conflicts with/.test(healthErrorOf(node) ?? '');
  for (const node of cluster.nodes.filter(conflicts)) {
    await node.stop();
    for (const path of node.disk.filesBelow('/data/jetstream/SYS/_js_/_meta_'))
      await cluster.time.drive(node.disk.unlink(path));
    await node.start();
    await untilHealthy(cluster, node);
  }
  await operator.reads('stream_quarantined', /tnatsd restore/);
  // These are the requests of `tnatsd restore`, which cannot reach a simulated server.
  const ask = (action: string, entry = '') =>
    operator.client.api(`STREAM.RESTORE.${stream}`, { tnatsd_recovery: { action, entry, server } });
  await ask('take', (await ask('copies')).copies[0].entry);
  await operator.seesNoFinding();
  for (const name of Object.keys(sides))
    assert.deepEqual(await operator.stored(name), [`from ${name}`]);
});
