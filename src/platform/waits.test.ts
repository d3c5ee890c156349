import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Waits, within } from './waits.ts';

/** Timers that fire when the test says so. */
function manualTimers() {
  const running = new Set<() => void>();
  return {
    running,
    after(_ms: number, callback: () => void) {
      running.add(callback);
      return { clear: () => void running.delete(callback) };
    },
    fire(): void {
      for (const callback of running) callback();
    },
  };
}

test('a wait says how it has ended, and leaves no timer', async () => {
  const expected = { time: [true, false], wake: [true, true], stop: [false, false] };
  for (const how of ['time', 'wake', 'stop'] as const) {
    const timers = manualTimers();
    const waits = new Waits(timers);
    waits.wake();
    const results = Promise.all([waits.wait(10), waits.untilWoken(10)]);
    assert.equal(timers.running.size, 2);
    if (how === 'time') timers.fire();
    else waits[how]();
    assert.equal(timers.running.size, 0, how);
    assert.deepEqual(await results, expected[how], how);
  }
});

test('a wait ends with the promise that it was given, and none begins after the stop', async () => {
  const timers = manualTimers();
  const waits = new Waits(timers);
  assert.equal(await waits.wait(10, Promise.resolve()), true);
  waits.stop();
  const late = waits.wait(10);
  assert.equal(timers.running.size, 0);
  assert.equal(await late, false);
});

test('work gives its result or its error in time, and nothing later', async () => {
  const timers = manualTimers();
  assert.equal(await within(timers, 10, Promise.resolve(7)), 7);
  await assert.rejects(within(timers, 10, Promise.reject(new Error('no'))), /no/);
  assert.equal(timers.running.size, 0);
  const late = within(timers, 10, Promise.reject(new Error('too late')));
  timers.fire();
  assert.equal(await late, undefined);
});
