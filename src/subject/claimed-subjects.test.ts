import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from '../base/test-support/fast-check.ts';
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

test('finds the same overlaps as a comparison with every claim', async () => {
  const step = fc.tuple(owner, fc.array(filter, { maxLength: 3 }), filter, fc.option(owner));
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 20 }), (steps) => {
      const claimed = new ClaimedSubjects();
      const model = new Map<string, string[]>();
      for (const [name, filters, asked, except] of steps) {
        claimed.set(name, filters);
        model.set(name, filters);
        const expected = [...model].some(
          ([other, all]) => other !== except && all.some((one) => subjectsCollide(asked, one)),
        );
        assert.equal(claimed.collides([asked], except ?? undefined), expected, asked);
      }
      for (const name of model.keys()) claimed.set(name);
      assert.ok(!Reflect.get(claimed, 'root').children?.size, 'nothing is left');
    }),
    { numRuns: 1000 },
  );
});

const deep = 'a.b.c.d.e.f.g.h';
const shapes: Record<string, [(i: number) => string, (i: number) => string, string]> = {
  'wildcards in different places': [(i) => `t.${i}.*`, (i) => `t.*.u${i}.x`, 't.*.u'],
  'a long common beginning': [(i) => `${deep}.t${i}.*`, (i) => `${deep}.*.u${i}.x`, `${deep}.t7.u`],
};
for (const [name, [taken, asked, overlapping]] of Object.entries(shapes)) {
  test(`many subjects with ${name} are not compared each with each`, (t) => {
    const count = 300;
    const claimed = new ClaimedSubjects();
    const filters = Array.from({ length: count }, (_, i) => asked(i));
    const claims = Array.from({ length: count }, (_, i) => taken(i));
    claimed.set('T', claims);
    claimed.set('U', filters);
    const spies = [t.mock.method(String.prototype, 'split'), t.mock.method(Map.prototype, 'get')];
    const collides = claimed.collides(filters, 'U');
    const steps = spies.reduce((sum, spy) => sum + spy.mock.callCount(), 0);
    t.mock.restoreAll();
    assert.equal(collides, false);
    assert.ok(steps < 40 * count, `${steps} steps`);
    assert.ok(claimed.collides([...filters, overlapping], 'U'));
    assert.ok(claimed.collides(filters, undefined));
  });
}
