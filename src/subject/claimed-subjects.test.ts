import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { ClaimedSubjects } from './claimed-subjects.ts';
import { subjectsCollide } from './match.ts';

const filter = fc
  .tuple(
    fc.constantFrom('', 'a.a.a.a.a.a.'),
    fc.array(fc.constantFrom<string>('a', 'b', 'c', '*'), { minLength: 1, maxLength: 4 }),
    fc.boolean(),
  )
  .map(([head, tokens, hasTail]) => head + (hasTail ? tokens.with(-1, '>') : tokens).join('.'));
const owner = fc.constantFrom('A', 'B', 'C', 'D');

test('finds the same overlaps as a comparison with every claim', () => {
  const step = fc.tuple(owner, fc.array(filter, { maxLength: 3 }), filter, fc.option(owner));
  fc.assert(
    fc.property(fc.array(step, { maxLength: 20 }), (steps) => {
      const claimed = new ClaimedSubjects();
      const model = new Map<string, string[]>();
      for (const [name, filters, asked, except] of steps) {
        claimed.set(name, filters);
        model.set(name, filters);
        const expected = [...model].some(
          ([other, all]) => other !== except && all.some((one) => subjectsCollide(asked, one)),
        );
        assert.equal(claimed.collides(asked, except ?? undefined), expected, asked);
      }
      for (const name of model.keys()) claimed.set(name);
      assert.ok(!Reflect.get(claimed, 'root').children?.size, 'nothing is left');
    }),
    { numRuns: 1000 },
  );
});
