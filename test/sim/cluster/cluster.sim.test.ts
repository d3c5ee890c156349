import assert from 'node:assert/strict';
import { test } from 'node:test';
import { simulateCluster } from './cluster-simulation.ts';
import type { Topology } from './topology.ts';

/** They keep what was once found found; `node scripts/sim.mjs --only cluster` plays others. */
const runs: readonly (readonly [Topology, readonly number[]])[] = [
  ['cluster', [1, 2]],
  ['gateways', [1, 2]],
  ['leafnodes', [400785138, 1094761545, 217929257, 1214414432]],
  ['all', [2, 5, 27206004]],
];

for (const [topology, seeds] of runs) {
  for (const seed of seeds) {
    test(`${topology}, seed ${seed}: all heals, and every message arrives once`, async () => {
      const result = await simulateCluster(seed, 2, topology);
      const again = `run: node scripts/sim.mjs --only cluster --topology ${topology} --seed ${seed} --runs 1`;
      assert.equal(
        result.problems.length,
        0,
        `${result.problems.slice(0, 20).join('\n')}\n${again}`,
      );
      assert.ok(result.probes > 0 && result.faults > 0, 'something happened');
    });
  }
}
