import assert from 'node:assert/strict';
import { test } from 'node:test';
import { simulateWrongClock } from './clock-faults.ts';

for (const seed of [1, 2, 3, 4, 5, 6]) {
  test(`nothing is lost when a clock jumps by hours and a server is down: seed ${seed}`, async () => {
    const { problems, story } = await simulateWrongClock(seed);
    assert.ok(problems.length === 0, [...problems, ...story].join('\n'));
  });
}
