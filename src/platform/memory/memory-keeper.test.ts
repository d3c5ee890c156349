import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryKeeper } from './memory-keeper.ts';

const mib = 2 ** 20;

/** All sizes are in MiB. A collection takes 20 ms. */
function processWith(limit: number) {
  const state = { live: 40, heap: 20, garbage: 0, collections: 0, nowMs: 0, fraction: 1 };
  const keeper = new MemoryKeeper({
    limitBytes: limit * mib,
    budget: state,
    clock: { monotonicMs: () => state.nowMs },
    runtime: {
      allocatedBytes: () => (state.live + state.garbage) * mib,
      heapBytes: () => state.heap * mib,
      limitYoungSpace() {},
      collectGarbage() {
        state.garbage = 0;
        state.collections++;
        state.nowMs += 20;
      },
    },
  });
  const run = (ms: number, garbagePerCheck = 0): void => {
    for (const endMs = state.nowMs + ms; state.nowMs < endMs;) {
      state.garbage += garbagePerCheck;
      const waitMs = keeper.check();
      state.nowMs += waitMs;
    }
  };
  return { state, run };
}

test('the budget follows the limit', () => {
  const fractions = [64, 256, 448, 704, 65_536].map((limit) => processWith(limit).state.fraction);
  assert.deepEqual(fractions, [1 / 16, 1 / 8, 1 / 2, 1, 1]);
});

test('garbage is collected only near the limit, and for at most a quarter of the time', () => {
  const { state, run } = processWith(256);
  run(10_000);
  assert.equal(state.collections, 0);
  run(10_000, 100);
  assert.ok(state.collections > 50 && state.collections <= 125, `${state.collections}`);
  assert.equal(state.fraction, 1 / 8);
});

test('caches give way to other data, and grow again when that is gone', () => {
  const { state, run } = processWith(1024);
  state.live = 700;
  run(10_000);
  assert.equal(state.collections, 1, 'without new garbage, another one would free nothing');
  run(2000, 10);
  assert.equal(state.fraction, 1 / 16);
  state.live = 40;
  run(120_000);
  assert.equal(state.fraction, 1);
});

test('a large heap is left to V8', () => {
  const { state, run } = processWith(1024);
  Object.assign(state, { live: 700, heap: 400 });
  run(2000, 10);
  assert.deepEqual([state.collections, state.fraction], [0, 1 / 16]);
});
