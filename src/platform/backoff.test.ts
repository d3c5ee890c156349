import assert from 'node:assert/strict';
import { test } from 'node:test';
import { backoffMs, backoffsWithin, nextBackoffMs } from './backoff.ts';

const backoff = { first: 100, most: 500 };

test('delays double up to their limit, and stay there', () => {
  assert.deepEqual(
    [0, 1, 2, 3, 5000].map((count) => backoffMs(backoff, count)),
    [100, 200, 400, 500, 500],
  );
  assert.deepEqual(
    [0, 100, 200, 400, 500].map((ms) => nextBackoffMs(backoff, ms)),
    [100, 200, 400, 500, 500],
  );
});

test('delays within a time add up to it', () => {
  assert.deepEqual([...backoffsWithin(2, 20)], [2, 4, 8, 6]);
  assert.deepEqual([...backoffsWithin(50, 20)], [20]);
  assert.deepEqual([...backoffsWithin(2, 0)], []);
});
