import assert from 'node:assert/strict';
import { test } from 'node:test';
import { corrected, isAsOnOneServer, withoutCluster } from './deliberate.ts';
import { readClusterRecorded } from './recorded.ts';

// What tnatsd answers there is compared by replay.cluster.test.ts.
test('a cluster of nats-server answers these steps otherwise', () => {
  const alike: string[] = [];
  let count = 0;
  for (const { name, outcomes, singleOutcomes = [] } of readClusterRecorded()) {
    for (const [step, outcome] of outcomes.entries()) {
      if (outcome === undefined) continue;
      if (corrected(name, step, outcome) !== outcome) count++;
      if (!isAsOnOneServer(name, step)) continue;
      count++;
      if (withoutCluster(outcome) === withoutCluster(singleOutcomes[step] ?? ''))
        alike.push(`${name} ${step}`);
    }
  }
  assert.deepEqual(alike, []);
  assert.ok(count > 50, `${count} steps`);
});
