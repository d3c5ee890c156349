/** Every pair of planned operations, at a random offset and beside a slow link. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sample } from '../../../src/base/test-support/sample.ts';
import { eachSeed } from '../../../src/base/test-support/seeds.ts';
import { SimJsCluster } from '../../replication/harness/sim-js-cluster.ts';
import type { SimJsNode } from '../../replication/harness/sim-js-node.ts';
import {
  type Pair,
  pairRule,
  pairServers,
  pairs,
  playPair,
} from '../../replication/leaders/operation-pairs.ts';
import { slowDown } from '../../replication/steps/slow-link.ts';

async function simulatePair(pair: Pair, seed: number): Promise<string[]> {
  const cluster = await SimJsCluster.start({
    seed,
    servers: pairServers.count,
    own: pairServers.own,
  });
  const random = cluster.platform.random.fork(pair.join());
  for (const node of cluster.nodes)
    node.costs = { readMs: 0, syncMs: random.pick([0, 2, 10]), turnMs: 0 };
  const world = {
    cluster,
    random,
    enterLameDuck: (node: SimJsNode) => node.program!.server.enterLameDuck(),
    slowDown: (node: SimJsNode) => slowDown(cluster, node, random.pick([5, 30, 100])),
  };
  return playPair(world, pair);
}

for (const pair of sample(pairs, { oneIn: 12, ...pairRule })) {
  test(`applications notice nothing of ${pair.join(' and ')}`, async () => {
    await eachSeed(1, async (seed) => {
      assert.deepEqual(await simulatePair(pair, seed + pairs.indexOf(pair)), []);
    });
  });
}
