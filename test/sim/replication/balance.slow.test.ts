import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sampleCount } from '../../../src/base/test-support/sample.ts';
import { eachSeed } from '../../../src/base/test-support/seeds.ts';
import { simulateReplication } from './replication-simulation.ts';

test('random clusters keep their promises while the balancer moves their streams', async () => {
  const runs = await eachSeed(sampleCount(3, 20), (seed) =>
    simulateReplication(seed, undefined, 'balanced'),
  );
  for (const { problems, story, tail } of runs)
    assert.ok(problems.length === 0, [...problems, ...story, ...tail].join('\n'));
  assert.ok(
    runs.some(({ moves }) => moves > 0),
    'something was moved',
  );
});
