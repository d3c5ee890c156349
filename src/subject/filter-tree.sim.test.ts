import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRandom } from '../platform/sim/sim-random.ts';
import { FilterTree } from './filter-tree.ts';
import { isSubsetMatch, matchesSubject, subjectsCollide } from './match.ts';

test('the tree finds what a comparison of each filter with each finds', () => {
  const random = new SimRandom(1);
  const token = () => (random.below(12) === 0 ? '*' : 'abcdefg'[random.below(7)]!);
  const filter = () =>
    Array.from({ length: 2 + random.below(4) }, token).join('.') + (random.below(15) ? '' : '.>');
  const outcomes = new Set<string>();
  for (let round = 0; round < 40; round++) {
    const filters = Array.from({ length: 5 + random.below(200) }, filter);
    const tree = new FilterTree(filters);
    for (const [index, one] of filters.entries()) {
      const others = filters.filter((_, other) => other !== index);
      const expected = [isSubsetMatch, subjectsCollide].map((is) => others.some((o) => is(one, o)));
      assert.deepEqual([tree.isCovered(index), tree.collides(one, index)], expected, one);
      const subject = one.replace(/[*>]/g, 'a');
      const matching = [...filters.keys()].filter((at) => matchesSubject(filters[at]!, subject));
      assert.deepEqual(new Set(tree.matching(subject)), new Set(matching), subject);
      outcomes.add(expected.join());
    }
  }
  assert.equal(outcomes.size, 3);
});

test('each of 20,000 filters is compared with a few others only', () => {
  const filters = Array.from({ length: 20_000 }, (_, i) => `s.${i % 100}.*.${i}`);
  let reads = 0;
  const counted = new Proxy(filters, {
    get(target, key) {
      reads++;
      return Reflect.get(target, key);
    },
  });
  const tree = new FilterTree(counted);
  assert.ok(!filters.some((one, index) => tree.isCovered(index) || tree.collides(one, index)));
  assert.ok(reads < 10 * filters.length, `${reads} reads`);
});

test('literal filters are checked for repeats without being split', (t) => {
  const filters = Array.from({ length: 2000 }, (_, i) => `s.${i % 250}.${i}`);
  const tree = new FilterTree([...filters, 's.7.7']);
  const split = t.mock.method(String.prototype, 'split');
  const covered = filters.filter((_, index) => tree.isCovered(index));
  const splits = split.mock.callCount();
  t.mock.restoreAll();
  assert.deepEqual(covered, ['s.7.7']);
  assert.ok(splits < 10, `${splits} splits`);
});
