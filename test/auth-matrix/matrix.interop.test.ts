/** The recording, with which matrix.test.ts compares tnatsd, is what nats-server answers. */
import { test } from 'node:test';
import { matrixGroups } from './groups.ts';
import { assertEqualVerdicts, readRecorded } from './recorded.ts';
import { runMatrix } from './run-matrix.ts';

test('who gets in, by which way, and may do what, is the same in nats-server', async (t) => {
  const verdicts = await runMatrix('nats-server', await matrixGroups());
  assertEqualVerdicts(verdicts, readRecorded());
  t.diagnostic(`${verdicts.size} cells`);
});
