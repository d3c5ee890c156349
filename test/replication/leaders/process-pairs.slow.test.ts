/** The pairs of planned operations with processes, whose routes pass through relays that delay them. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sample } from '../../../src/base/test-support/sample.ts';
import { firstSeed } from '../../../src/base/test-support/seeds.ts';
import { SimRandom } from '../../../src/platform/sim/sim-random.ts';
import { slowWay } from '../../cluster/slow-link.ts';
import { ProcessJsCluster, type ProcessJsNode } from '../harness/process-js-cluster.ts';
import { pairServers, pairs, playPair } from './operation-pairs.ts';

for (const pair of sample(pairs, { oneIn: 40, nameOf: (one) => one.join() })) {
  test(`applications notice nothing of ${pair.join(' and ')}`, async (t) => {
    const kinds = Array.from({ length: pairServers.count }, () => 'tnatsd' as const);
    const cluster = await ProcessJsCluster.prepare(t, kinds, { own: pairServers.own });
    const ways = await Promise.all(cluster.nodes.map(({ ports }) => slowWay(t, ports.route)));
    const addresses = ways.map(({ port }) => `127.0.0.1:${port}`);
    const routes = JSON.stringify(addresses.map((address) => `nats://${address}`));
    for (const [at, node] of cluster.nodes.entries())
      node.config = node.config.replace(
        /^routes: .*/m,
        `routes: ${routes}, advertise: "${addresses[at]}"`,
      );
    await cluster.startAll();
    await cluster.ready();
    const world = {
      cluster,
      random: new SimRandom(firstSeed).fork(pair.join()),
      enterLameDuck: (node: ProcessJsNode) => node.target!.signal('SIGUSR2'),
      // It delays the routes that the others have opened to this server.
      slowDown: (node: ProcessJsNode) => void (ways[cluster.nodes.indexOf(node)]!.delayMs = 30),
    };
    assert.deepEqual(await playPair(world, pair), []);
  });
}
