import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { AppendEntry } from '../../../raft/append-entry.ts';
import { ApplyQueue } from './apply-queue.ts';
import { ByteBudget } from './byte-budget.ts';
import type { StateMachine } from './state-machine.ts';

/** Commits 100 entries at once, of which each takes `entryMs`. Returns how many each turn of the event loop applied. */
async function appliedPerTurn(entryMs: number, done?: Promise<void>): Promise<number[]> {
  let nowMs = 0;
  let inTurn = 0;
  const waiting: (() => void)[] = [];
  const later = (callback: () => void) => void waiting.push(callback);
  const apply = () => {
    nowMs += entryMs;
    inTurn++;
    return done;
  };
  const queue = new ApplyQueue(
    {
      scheduler: { endOfTurn: later, yieldThen: later, fineMs: () => nowMs },
      budget: new ByteBudget(1 << 20),
      read: () => assert.fail('all entries are in memory'),
      onApplied() {},
      onFailed: assert.ifError,
    },
    { apply } as unknown as StateMachine,
  );
  for (let previousIndex = 0; previousIndex < 100; previousIndex++)
    queue.keepIfPossible({ previousIndex, entries: [{}] } as unknown as AppendEntry);
  queue.applyThrough(100);
  const turns: number[] = [];
  for (;;) {
    await new Promise((resolve) => setImmediate(resolve));
    turns.push(inTurn);
    inTurn = 0;
    if (waiting.length === 0) break;
    for (const callback of waiting.splice(0)) callback();
  }
  assert.equal(queue.applied, 100);
  return turns;
}

test('quick entries are applied in the turn that commits them', async () => {
  assert.deepEqual(await appliedPerTurn(0.01), [100]);
});

test('slow entries are spread over several turns', async () => {
  assert.deepEqual(await appliedPerTurn(2), Array(25).fill(4));
});

test('slow entries are spread even if each returns a promise that is already resolved', async () => {
  assert.deepEqual(await appliedPerTurn(2, Promise.resolve()), Array(25).fill(4));
});
