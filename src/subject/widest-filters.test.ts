import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from '../base/test-support/fast-check.ts';
import { firstSeed, times } from '../base/test-support/seeds.ts';
import { isSubsetMatch } from './match.ts';
import { widestFilters } from './widest-filters.ts';

test('the widest filters are those that are no subset of another', async () => {
  const tokens = fc.array(fc.constantFrom('a', 'b', '*'), { maxLength: 3 });
  const filter = fc
    .tuple(tokens, fc.constantFrom('a', '*', '>'))
    .map(([first, last]) => [...first, last].join('.'));
  await fc.assert(
    fc.property(fc.array(filter), (filters) => {
      const isWidest = (one: string) =>
        !filters.some((other) => other !== one && isSubsetMatch(one, other));
      assert.deepEqual(widestFilters(filters), [...new Set(filters)].filter(isWidest));
    }),
    { seed: firstSeed, numRuns: 1000 * times },
  );
});
