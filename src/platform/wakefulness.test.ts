import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Wakefulness } from './wakefulness.ts';

/** Time passes by 0.01 ms a turn; `run` counts the turns until the loop may sleep. */
function rig(arrives = true) {
  let reads = 0;
  let now = 0;
  let next: (() => void) | undefined;
  const wakefulness = new Wakefulness(
    () => now,
    (callback) => {
      next = callback;
    },
    () => (arrives ? ++reads : 0),
  );
  const turn = (): boolean => {
    const callback = next;
    next = undefined;
    now += 0.01;
    callback?.();
    return next !== undefined;
  };
  const run = (): number => {
    let turns = 0;
    while (next !== undefined && turns < 1000) {
      turn();
      turns++;
    }
    return turns;
  };
  return { wakefulness, turn, run, pass: (ms: number) => (now += ms) };
}

test('polls for a while after work, and not for ever', () => {
  const { wakefulness, run } = rig();
  wakefulness.stayAwake();
  const turns = run();
  assert.ok(turns >= 9 && turns <= 12, `${turns} turns`);
});

test('work that comes in time keeps it awake', () => {
  const { wakefulness, turn } = rig();
  wakefulness.stayAwake();
  for (let i = 0; i < 100; i++) {
    assert.ok(turn(), 'awake');
    if (i % 5 === 0) wakefulness.stayAwake();
  }
});

test('when work never comes in time it gives up, but for a try now and then', () => {
  const { wakefulness, run } = rig();
  let turns = 0;
  for (let i = 0; i < 640; i++) {
    wakefulness.stayAwake();
    turns += run();
  }
  assert.ok(turns < 20 * 12, `${turns} turns for 640 events`);
  assert.ok(turns > 5 * 9, 'it still tries');
});

for (const [what, arrives, awayMs] of [
  ['its own work', false, 0],
  ['what came while another process had the core', true, 1],
] as const) {
  test(`${what} is no reason to stay awake`, () => {
    const { wakefulness, run, pass } = rig(arrives);
    let turns = 0;
    for (let i = 0; i < 640; i++) {
      for (let j = 0; j < 4; j++) {
        wakefulness.stayAwake();
        pass(awayMs);
      }
      wakefulness.stayAwake();
      turns += run();
    }
    assert.ok(turns < 60 * 12, `${turns} turns for 640 events`);
  });
}
