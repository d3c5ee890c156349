/** Applications notice no planned change, and they do once a part of the handover is taken out. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sampleCount } from '../../../src/base/test-support/sample.ts';
import { eachSeed } from '../../../src/base/test-support/seeds.ts';
import { HoldTable } from '../../../src/cluster/holds/hold-table.ts';
import { LeafBorder } from '../../../src/cluster/holds/leaf-border.ts';
import { HandoverNotes } from '../../../src/jetstream/replication/handover-notes.ts';
import { withSizesOfSeed } from '../../../src/store/test-support/shrink-sizes.ts';
import { simulateMaintenance } from './maintenance-simulation.ts';
import { Patches } from './patches.ts';

test('applications that never repeat anything see no error, loss, duplicate or reordering', async () => {
  for (const { problems, story, held } of await eachSeed(sampleCount(3, 21), simulateMaintenance)) {
    assert.ok(problems.length === 0, [...problems, ...story].join('\n'));
    assert.ok(held > 0);
  }
});

const sabotages: [string, RegExp, (patches: Patches) => void][] = [
  ['nothing is held', /^error:/, (patches) => patches.around(HoldTable, 'begin', () => {})],
  [
    'a held message travels on without its mark',
    /^order:/,
    (patches) =>
      patches.around(HoldTable, 'intercept', (_, intercept) =>
        intercept() === 'taken' ? 'taken' : [],
      ),
  ],
  [
    'the successor gets no notes',
    /the worker gets status/,
    (patches) => patches.around(HandoverNotes, 'apply', () => {}),
  ],
];

for (const [when, expected, spoil] of sabotages) {
  test(`it is noticed when ${when}`, async (t) => {
    const patches = new Patches();
    t.after(() => patches.undo());
    spoil(patches);
    assert.ok((await simulateMaintenance(2)).problems.some((problem) => expected.test(problem)));
  });
}

test('it is noticed when a hub holds nothing', async (t) => {
  const patches = new Patches();
  t.after(() => patches.undo());
  patches.around(LeafBorder, 'holdFor', async () => {});
  assert.match((await simulateMaintenance(8)).problems.join('\n'), /^error:/m);
});

for (const [seed, name] of [
  [27010310, 'a count ends although publishers are faster than its reads'],
  [27010612, 'a worker that is behind does not wait for a sync at each read'],
  [27010607, 'a replica that is leaving does not take direct gets again'],
  [27010964, 'a member that is added again has to catch up before it takes over'],
  [27010235, 'an acknowledgement from another cluster does not depend on a server that stops'],
  [27046193, 'a hub sends no more direct gets to a replica that has withdrawn'],
] as const) {
  test(name, async () => {
    const { problems } = await withSizesOfSeed(seed, () => simulateMaintenance(seed));
    assert.deepEqual(problems, []);
  });
}
