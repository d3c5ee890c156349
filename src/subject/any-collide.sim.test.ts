import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRandom } from '../platform/sim/sim-random.ts';
import { anyCollide, anyCollideWithin } from './any-collide.ts';
import { subjectsCollide } from './match.ts';

test('finds the same overlaps as a comparison of each filter with each', () => {
  const random = new SimRandom(1);
  const token = () => (random.below(5) === 0 ? '*' : ['a', 'b', 'c', 'ab', '*a'][random.below(5)]!);
  const filter = () =>
    Array.from({ length: 2 + random.below(5) }, token).join('.') + (random.below(8) ? '' : '.>');
  const list = () => Array.from({ length: random.below(12) }, filter);
  let overlaps = 0;
  for (let round = 0; round < 10_000; round++) {
    const [some, others] = [list(), list()];
    const expected = some.some((a) => others.some((b) => subjectsCollide(a, b)));
    assert.equal(anyCollide(some, others), expected, `${some} and ${others}`);
    const within = some.some((a, i) => some.some((b, j) => i !== j && subjectsCollide(a, b)));
    assert.equal(anyCollideWithin(some), within, `${some}`);
    if (expected) overlaps++;
  }
  assert.ok(overlaps > 2000 && overlaps < 8000, `${overlaps} overlaps`);
});
