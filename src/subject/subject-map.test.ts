import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from '../base/test-support/fast-check.ts';
import { FilterTree } from './filter-tree.ts';
import { isSubsetMatch, subjectsCollide } from './match.ts';
import { SubjectMap } from './subject-map.ts';

const pattern = fc
  .tuple(
    fc.array(fc.constantFrom('a', 'b', 'c', '*'), { minLength: 1, maxLength: 3 }),
    fc.constantFrom('', '', '.>'),
  )
  .map(([tokens, end]) => tokens.join('.') + end);
const patterns = fc.array(pattern, { minLength: 20, maxLength: 40 });

test('a subject is covered by its own key, or else by the first that matches, while keys come and go', async () => {
  await fc.assert(
    fc.property(patterns, pattern, (keys, asked) => {
      const map = new SubjectMap<string>();
      for (const key of keys) {
        if (!map.has(key)) map.set(key, key);
        else map.delete(key);
        const first = map.keys().find((one) => isSubsetMatch(asked, one));
        assert.equal(map.covering(asked), map.has(asked) ? asked : first);
      }
      map.clear();
      assert.equal(map.covering(asked), undefined);
    }),
  );
});

test('the filters near another one include all that overlap it, in their order', async () => {
  await fc.assert(
    fc.property(patterns, pattern, (filters, asked) => {
      const overlaps = (index: number): boolean => subjectsCollide(asked, filters[index]!);
      const near = new FilterTree(filters).near(asked);
      assert.deepEqual(near.filter(overlaps), [...filters.keys()].filter(overlaps));
    }),
  );
});
