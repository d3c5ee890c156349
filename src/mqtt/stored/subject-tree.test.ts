import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from '../../base/test-support/fast-check.ts';
import { firstSeed, times } from '../../base/test-support/seeds.ts';
import { matchesSubject } from '../../subject/match.ts';
import { SubjectTree } from './subject-tree.ts';

const subjectOf = (...tokens: string[]) =>
  fc
    .array(fc.constantFrom(...tokens), { minLength: 1, maxLength: 3 })
    .map((list) => list.join('.'));

test('a filter finds what a list would, also in subjects of many tokens', async () => {
  const changes = fc.array(
    fc.tuple(subjectOf('a', 'b', 'ab', 'a.a.a'), fc.integer({ min: 1, max: 5 }), fc.boolean()),
    { minLength: 30 },
  );
  const prefixes = fc.constantFrom('', 'x.'.repeat(15));
  await fc.assert(
    fc.property(
      prefixes,
      changes,
      subjectOf('a', 'b', '*', 'a.*.a'),
      fc.constantFrom('', '.>'),
      (prefix, changes, middle, end) => {
        const tree = new SubjectTree();
        const model = new Map<string, number>();
        for (const [rest, sequence, adds] of changes) {
          const subject = prefix + rest;
          tree[adds ? 'add' : 'remove'](subject, sequence);
          if (sequence < (model.get(subject) ?? 0)) continue;
          if (adds) model.set(subject, sequence);
          else model.delete(subject);
        }
        const filter = prefix + middle + end;
        assert.deepEqual(
          new Map([...tree.matching(filter)].filter((match) => match !== undefined)),
          new Map([...model].filter(([subject]) => matchesSubject(filter, subject))),
        );
        assert.equal(tree.size, model.size);
        for (const [rest] of changes)
          assert.equal(tree.sequenceOf(prefix + rest), model.get(prefix + rest) ?? 0);
      },
    ),
    { seed: firstSeed, numRuns: 300 * times },
  );
});
