import assert from 'node:assert/strict';
import { test } from 'node:test';
import { differencesOf } from './second-play.ts';
import type { Step } from './step.ts';
import { Turns } from './turns.ts';

/** Each play differs at the next list of steps. */
async function outcomeOf(step: Step, ...plays: number[][]) {
  const reported: number[] = [];
  const differences = await differencesOf({ steps: [step] }, new Turns(2), {
    play: async () => plays.shift()!.map((number) => ({ number, step, expected: 'a', got: 'b' })),
    isPending: () => false,
    onRepeat: ({ number }) => void reported.push(number),
  });
  return { counted: differences.map(({ number }) => number), reported };
}

const wait: Step = { do: 'wait', ms: 100 };

test('a scenario fails when its second play differs at another step than the first', async () => {
  assert.deepEqual(await outcomeOf(wait, [3], [7], []), { counted: [7], reported: [3] });
});

test('a difference that the second play lacks is reported', async () => {
  assert.deepEqual(await outcomeOf(wait, [3], []), { counted: [], reported: [3] });
});

test('a scenario without waits has no second play', async () => {
  assert.deepEqual(await outcomeOf({ do: 'wait', ms: 0 }, [3], []), { counted: [3], reported: [] });
});
