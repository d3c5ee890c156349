import assert from 'node:assert/strict';
import { test } from 'node:test';
import { noteWork, startStallWatch, warmUpMs } from './stall-watch.ts';

/** A loop whose one timer fires when the test ends a turn. */
function watched(ageMs = warmUpMs) {
  const now = { ms: -ageMs, cpuMs: 0 };
  const timer = { dueMs: 0, fire() {} };
  const log: string[] = [];
  const watch = startStallWatch({
    clock: { nowMs: () => now.ms, nowNs: () => 0n, monotonicMs: () => now.ms },
    timers: {
      after(delayMs, fire) {
        Object.assign(timer, { dueMs: now.ms + delayMs, fire });
        return { clear() {} };
      },
    },
    logger: { warn: (line) => log.push(line) },
    cpuMs: () => now.cpuMs,
  });
  const work = (name: string, ms: number, cpuMs = ms) => {
    noteWork(() => name);
    now.ms += ms;
    now.cpuMs += cpuMs;
  };
  const endTurn = () => {
    now.ms = Math.max(now.ms, timer.dueMs);
    timer.fire();
  };
  now.ms = 0;
  timer.fire();
  return { watch, log, work, endTurn, now, timer };
}

test('a stall is counted, a longer one is logged with the work that took longest, and a very long one is kept', () => {
  const { watch, log, work, endTurn } = watched();
  for (const ms of [40, 120]) {
    work('a', ms);
    endTurn();
  }
  assert.deepEqual([watch.count, watch.totalMs, log], [1, 100, []]);
  work('first', 10);
  work('purging', 600);
  work('last', 10);
  endTurn();
  assert.deepEqual(log, ['The server served no client for 600 ms while purging']);
  assert.equal(watch.lastReported, undefined);
  work('reloading', 2020);
  endTurn();
  assert.deepEqual(watch.lastReported, { atMs: 2800, ms: 2000, work: 'reloading' });
  assert.equal(log.length, 1, 'one line in ten seconds');
});

test('a process that did not get the processor has no stall', () => {
  const { watch, work, endTurn } = watched();
  work('a', 60_000, 5);
  endTurn();
  assert.equal(watch.count, 0);
});

test('the start of a server is no stall, however long it takes', () => {
  const { watch, log, work, endTurn } = watched(0);
  work('loading', 15_000);
  endTurn();
  assert.deepEqual([watch.count, watch.lastReported, log], [0, undefined, []]);
  work('purging', 2000);
  endTurn();
  assert.equal(watch.lastReported?.work, 'purging');
});

test('an idle server wakes up once a second', () => {
  const { work, endTurn, now, timer } = watched();
  work('a', 1);
  assert.equal(timer.dueMs, 20);
  for (let i = 0; i < 11; i++) endTurn();
  assert.equal(timer.dueMs - now.ms, 1000);
});
