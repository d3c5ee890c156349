import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GivenUpShare } from './given-up-share.ts';

function shareAfter(steps: [finished: number, waitMs: number][]): [count: number, among: number] {
  const share = new GivenUpShare();
  let nowMs = 0;
  for (const [finished, waitMs] of steps) {
    share.finishedSince += finished;
    nowMs += waitMs;
    share.onGivenUp(nowMs);
  }
  return [share.count, share.among];
}

const times = (count: number, finished: number, waitMs = 1): [number, number][] =>
  Array.from({ length: count }, () => [finished, waitMs]);

test('one message in a hundred adds up, and one in a thousand does not', () => {
  assert.deepEqual(shareAfter(times(20, 99)), [20, 1901]);
  assert.deepEqual(shareAfter(times(20, 999)), [1, 1]);
});

test('a long healthy time does not hide new trouble, and old trouble is forgotten', () => {
  assert.deepEqual(shareAfter([...times(3, 1e6), ...times(9, 1)]), [10, 19]);
  assert.deepEqual(shareAfter([...times(50, 1), ...times(1, 1, 3_600_000)]), [1, 1]);
});
