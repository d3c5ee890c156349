import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sampleCount } from '../../../src/base/test-support/sample.ts';
import { SimRandom } from '../../../src/platform/sim/sim-random.ts';
import { ClusterClient } from './cluster-client.ts';
import { SimCluster } from './sim-cluster.ts';
import { addMesh } from './topology.ts';

const servers = sampleCount(25, 50);
const subscriptions = 10_000;

test(`${servers} servers that know only the first one find each other, and route ${subscriptions} subscriptions right`, async () => {
  const cluster = new SimCluster(50);
  const { time, network } = cluster.platform;
  network.link.chunked = false;
  addMesh(cluster, servers);
  for (const node of cluster.nodes) await cluster.start(node);
  await time.run(10_000);
  for (const node of cluster.nodes) {
    const routes = [...(node.program!.server.links.routes?.all() ?? [])];
    assert.equal(routes.length, servers - 1, `${node.name} has ${routes.length} routes`);
  }
  const random = new SimRandom(1);
  const clients = cluster.nodes.map(
    (node, i) => new ClusterClient(cluster, `c${i + 1}`, 'A', () => node),
  );
  // Each subject has one subscription somewhere, and some have a group in several places.
  const owners = Array.from({ length: subscriptions }, (_, i) =>
    random.pick(clients).subscribe(`s.${i}`),
  );
  for (const client of clients) await time.runUntil(client.flush());
  await time.run(5000);
  const probes = Array.from({ length: 500 }, () => random.below(subscriptions));
  const sent = probes.map((at) => ({ at, payload: random.pick(clients).publish(`s.${at}`) }));
  await time.run(2000);
  for (const { at, payload } of sent) assert.equal(owners[at]!.got.get(payload), 1, `s.${at}`);
  assert.deepEqual(
    clients.flatMap(({ problems }) => problems),
    [],
  );
});
