/** The recording, with which matrix.slow.test.ts compares tnatsd, is what nats-server answers. */

import { test } from 'node:test';
import { sample } from '../../src/base/test-support/sample.ts';
import { matrixGroups } from './groups.ts';
import { cellsOf } from './matrix.ts';
import { assertEqualVerdicts, readRecorded } from './recorded.ts';
import { runMatrix } from './run-matrix.ts';

test('who gets in, by which way, and may do what, is the same in nats-server', async (t) => {
  const groups = sample(await matrixGroups(), { oneIn: 4, nameOf: ({ name }) => name });
  const ids = new Set(groups.flatMap((group) => cellsOf(group).map(({ id }) => id)));
  const verdicts = await runMatrix('nats-server', groups);
  assertEqualVerdicts(verdicts, new Map([...readRecorded()].filter(([id]) => ids.has(id))));
  t.diagnostic(`${verdicts.size} cells`);
});
