import assert from 'node:assert/strict';
import { test } from 'node:test';
import { WakeTurns, wakeLimits } from './wake-turns.ts';

/** All places are taken, and one more group has asked for a turn after `waitedMs`. */
function isAdmitted(awaitsCommit: boolean, waitedMs: number, settlesAtMs?: number): boolean {
  let nowMs = 10_000;
  const time = {
    clock: { monotonicMs: () => nowMs },
    timers: { after: () => ({ clear() {} }) },
    scheduler: { yieldThen() {} },
  };
  const turns = new WakeTurns(time as never);
  const taker = () => ({ awaitsCommit, takeTurn() {} });
  const takers = Array.from({ length: wakeLimits.needed }, taker);
  for (const one of takers) assert.ok(turns.enter(one, 'needed'));
  if (settlesAtMs !== undefined) {
    nowMs = 10_000 + settlesAtMs;
    turns.leave(takers.at(-1)!);
    assert.ok(turns.enter(taker(), 'needed'));
  }
  nowMs = 10_000 + waitedMs;
  return turns.enter(taker(), 'needed');
}

test('groups that cannot elect lose their places soon', () => {
  assert.deepEqual([isAdmitted(false, 400), isAdmitted(false, 600)], [false, true]);
});

test('a slow server does not admit more groups than it gets done', () => {
  assert.equal(isAdmitted(true, 2000), false);
  assert.equal(isAdmitted(false, 2000, 1800), false);
  assert.equal(isAdmitted(true, 6000), true);
});
