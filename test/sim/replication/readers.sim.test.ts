import assert from 'node:assert/strict';
import { test } from 'node:test';
import { firstSeed, times } from '../../../src/base/test-support/seeds.ts';
import { HostedReader } from '../../../src/jetstream/meta/readers/hosted-reader.ts';
import { ReaderDirectory } from '../../../src/jetstream/meta/readers/reader-directory.ts';
import { Takeovers } from '../../../src/jetstream/meta/readers/takeovers.ts';
import { Patches } from './patches.ts';
import { simulateReaders } from './reader-simulation.ts';

for (let seed = firstSeed; seed < firstSeed + 4 * times; seed++) {
  test(`readers get every message in order under faults, and none is left behind: seed ${seed}`, async () => {
    const { problems, story } = await simulateReaders(seed);
    assert.deepEqual(problems, [], [...story, ...problems].join('\n'));
  });
}

const sabotages: [string, RegExp, (patches: Patches) => void][] = [
  [
    'nobody takes a reader over',
    /is blind/,
    (patches) => patches.around(Takeovers, 'takeOver', async () => {}),
  ],
  [
    'a successor begins too late',
    /out of order|is blind/,
    (patches) =>
      patches.around(HostedReader, 'position', (_, position) => {
        const at = position();
        return { ...at, nextSequence: at.nextSequence + 1 };
      }),
  ],
  [
    'a former host goes on',
    /served twice/,
    (patches) => patches.around(HostedReader, 'onSuperseded', () => {}),
  ],
  [
    'servers do not hear of removals',
    /left behind/,
    (patches) => patches.around(ReaderDirectory, 'processRemoval', () => {}),
  ],
];

for (const [when, noticed, spoil] of sabotages) {
  test(`the simulation notices when ${when}`, async (t) => {
    const patches = new Patches();
    t.after(() => patches.undo());
    spoil(patches);
    // Not every seed has a fault that needs the safeguard.
    const problems: string[] = [];
    for (let seed = 1; seed <= 8 && !noticed.test(problems.join()); seed++)
      problems.push(...(await simulateReaders(seed)).problems);
    assert.match(problems.join(), noticed);
  });
}
