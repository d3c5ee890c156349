import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clusterOf } from '../../../src/jetstream/meta/cluster-of.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';

test('the other servers know at once that a server is back, so the next one that stops can move its consumers', async () => {
  const cluster = await SimJsCluster.start();
  const delays: number[] = [];
  for (const node of cluster.nodes) {
    await node.stop();
    await cluster.sleep(3000);
    await node.start();
    const { self, host } = clusterOf(node.jetstream)!;
    const isOnline = (): boolean =>
      cluster.others(node).every((one) => clusterOf(one.jetstream)!.peers.table.isOnline(self));
    await cluster.until('its routes', () => [...host.routesOf('SYS')].length === 2, 20_000, 1);
    const routedMs = cluster.time.nowMs();
    await cluster.until('the others', isOnline, 20_000, 1);
    delays.push(cluster.time.nowMs() - routedMs);
    await cluster.sleep(3000);
  }
  assert.ok(Math.max(...delays) < 20, delays.join());
});
