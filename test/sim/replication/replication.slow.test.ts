import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sample, sampleCount } from '../../../src/base/test-support/sample.ts';
import { eachSeed, firstSeed } from '../../../src/base/test-support/seeds.ts';
import { simulateReplication } from './replication-simulation.ts';
import { assertNoticed, sabotages, sampleOfSabotages } from './sabotages.ts';
import { scripts } from './scripts.ts';
import type { TrialResult } from './trial.ts';

function assertSound({ problems, story, tail }: TrialResult): void {
  assert.ok(problems.length === 0, [...problems, ...story, ...tail].join('\n'));
}

// The numbered scripts are areas of their own.
const played = sample(Object.entries(scripts), {
  oneIn: 3,
  nameOf: ([name]) => name,
  areasOf: ([name]) => [/^J\d+/.exec(name)?.[0] ?? 'others'],
});
for (const [name, play] of played) {
  test(name, async () => {
    await eachSeed(1, async (seed) => assertSound(await play(seed)));
  });
}

test('a preferred leader that was cut off is not elected by a member that lost its disk', async () => {
  assertSound(await simulateReplication(10_374));
});

test('a caretaker waits for the only member with a right clock to catch up', async () => {
  assertSound(await simulateReplication(410_140));
});

test('a server with a wrong clock leads when the one with the right clock is damaged', async () => {
  assertSound(await simulateReplication(410_180));
});

test('a consumer whose definition was emptied does not start with the defaults', async () => {
  assertSound(await simulateReplication(411_311));
});

test('seeds in which a slow catch-up, or a change while a replica lags, can go wrong', async () => {
  for (const seed of [105, 42]) assertSound(await simulateReplication(seed));
});

test('random clusters keep their promises, and a seed takes the same course again', async () => {
  const runs = await eachSeed(sampleCount(1, 3), (seed) => simulateReplication(seed));
  for (const run of runs) assertSound(run);
  assert.ok(
    runs.some(({ acknowledged }) => acknowledged > 0),
    'something happened',
  );
  assert.deepEqual(await simulateReplication(firstSeed), runs[0]);
});

for (const sabotage of sampleOfSabotages(sabotages)) {
  const { checker, when } = sabotage;
  test(`the checker "${checker}" turns red when ${when}`, (t) => assertNoticed(t, sabotage));
}
