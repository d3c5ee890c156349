import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Freshness } from './freshness.ts';

/** The origin grows by 10 in each second. Returns the age of the copy's data after a minute, in seconds. */
function ageAfterMinute(positionAt: (second: number) => number): number {
  const freshness = new Freshness();
  for (let second = 1; second <= 60; second++)
    freshness.onProgress(positionAt(second), 10 * second, second);
  return 60 - freshness.currentAtMs;
}

test('a copy that keeps up is fresh although it never reaches the end', () => {
  assert.equal(
    ageAfterMinute((second) => 10 * second),
    0,
  );
  assert.equal(
    ageAfterMinute((second) => 10 * second - 5),
    1,
  );
});

test('a copy that falls behind is never taken for fresher than it is', () => {
  assert.ok(ageAfterMinute((second) => 5 * second) >= 30);
});
