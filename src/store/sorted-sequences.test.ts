import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from '../base/test-support/fast-check.ts';
import { SimRandom } from '../platform/sim/sim-random.ts';
import { SimTime } from '../platform/sim/sim-time.ts';
import { SimTrace } from '../platform/sim/sim-trace.ts';
import { WorkTurns } from '../platform/work-turns.ts';
import { SequenceList } from './sorted-sequences.ts';
import { TooManySubjectsError } from './stream-store.ts';

test('sequences are sorted in pieces of any size', async () => {
  const sequences = fc.array(fc.integer({ min: 1, max: 2 ** 40 }), { maxLength: 400, size: 'max' });
  const property = fc.property(sequences, fc.integer({ min: 1, max: 70 }), async (all, share) => {
    const time = new SimTime(new SimRandom(1), new SimTrace());
    const turns = new WorkTurns(time);
    turns.share = share;
    const list = new SequenceList(0);
    for (const sequence of [0, ...all]) list.push(sequence);
    assert.deepEqual(
      [...(await time.runUntil(list.sorted(turns)))],
      all.sort((a, b) => a - b),
    );
  });
  await fc.assert(property, { numRuns: 200 });
});

test('a list of sequences takes no more than its limit', () => {
  const list = new SequenceList(2);
  list.push(3);
  list.push(1);
  assert.throws(() => list.push(2), TooManySubjectsError);
});
