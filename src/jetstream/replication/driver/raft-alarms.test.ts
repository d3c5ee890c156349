import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RaftAlarms } from './raft-alarms.ts';

/** Each tick takes a millisecond, and makes the sleeper due a minute later. */
function scene(count: number) {
  let nowMs = 0;
  let fire = (): void => {};
  const turns: (() => void)[] = [];
  const ticked: number[] = [];
  const alarms = new RaftAlarms({
    clock: { monotonicMs: () => nowMs },
    timers: {
      after(_ms: number, callback: () => void) {
        fire = callback;
        return { clear() {} };
      },
    },
    scheduler: { fineMs: () => nowMs, yieldThen: (next: () => void) => turns.push(next) },
  } as never);
  const sleepers = Array.from({ length: count }, (_, i) => ({
    dueMs: 100,
    leads: false,
    tick() {
      ticked.push(i);
      this.dueMs = ++nowMs + 60_000;
    },
  }));
  for (const sleeper of sleepers) alarms.set(sleeper);
  const fireAt = (ms: number): void => {
    nowMs = Math.max(nowMs, ms);
    fire();
  };
  const finish = (): void => {
    while (turns.length > 0) turns.shift()!();
  };
  return { alarms, sleepers, ticked, fireAt, finish };
}

test('groups that are due together tick in several turns, each once and in order', () => {
  const { alarms, sleepers, ticked, fireAt, finish } = scene(200);
  fireAt(100);
  assert.equal(ticked.length, 50);
  alarms.set(sleepers[60]!);
  alarms.forget(sleepers[199]!);
  fireAt(200);
  assert.equal(ticked.length, 50);
  finish();
  assert.deepEqual(ticked, [...Array(199).keys()]);
  fireAt(120_000);
  finish();
  assert.equal(ticked.length, 2 * 199);
});

test('more groups can be due at once than a call has room for arguments', () => {
  const { ticked, fireAt, finish } = scene(200_000);
  fireAt(100);
  finish();
  assert.equal(ticked.length, 200_000);
});
