/** Wipes and rollbacks cost the bucket no message, and they do once a safeguard is taken out. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sampleCount } from '../../../src/base/test-support/sample.ts';
import { eachSeed } from '../../../src/base/test-support/seeds.ts';
import { HistoryGuard } from '../../../src/store/offload/history-guard.ts';
import { Sweeps } from '../../../src/store/offload/sweeps.ts';
import { simulateHistories } from './history-simulation.ts';
import { Patches } from './patches.ts';

test('streams that are wiped and rolled back delete only what their users have removed', async () => {
  const runs = await eachSeed(sampleCount(3, 21), simulateHistories);
  for (const { problems, story } of runs)
    assert.ok(problems.length === 0, [...problems, ...story].join('\n'));
  assert.ok(runs.some(({ forks }) => forks > 0) && runs.some(({ deleted }) => deleted > 0));
});

/** The rule of version 0.8.0: an object goes when the store has no message in its range. */
function inferRemovals(patches: Patches): void {
  patches.around(Sweeps, 'factsOf', async (_sweeps, factsOf) => ({
    ...(await factsOf()),
    history: 'own',
    evidence: 'record',
  }));
}

const sabotages: [string, RegExp, (patches: Patches) => void][] = [
  [
    'a sweep infers removals from the store',
    /^deleted:/,
    (patches) => {
      inferRemovals(patches);
      patches.around(Sweeps, 'assertDeletable', () => {});
    },
  ],
  ['only the assertions stand against that', /assertion failed/, inferRemovals],
  [
    'no stream forks',
    /^mixed:/,
    (patches) => patches.around(HistoryGuard, 'resolve', async () => true),
  ],
];

for (const [when, expected, spoil] of sabotages) {
  test(`it is noticed when ${when}`, async (t) => {
    const patches = new Patches();
    t.after(() => patches.undo());
    spoil(patches);
    for (const seed of [1, 2, 4, 5, 7, 8]) {
      const { problems } = await simulateHistories(seed);
      if (problems.some((problem) => expected.test(problem))) return;
    }
    assert.fail('it stays green');
  });
}
