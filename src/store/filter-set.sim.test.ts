import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRandom } from '../platform/sim/sim-random.ts';
import { FilterSet } from './filter-set.ts';
import { SubjectFilter } from './format/subject-filter.ts';

const matches = (set: FilterSet | SubjectFilter, subject: string): boolean =>
  set.matches(Buffer.from(`a.${subject}a.a`, 'latin1'), 2, 2 + subject.length);

test('a set matches what one of its filters matches', () => {
  const random = new SimRandom(1);
  const tokens = ['a', 'b', 'c', 'a', 'b', 'c', 'ab', '*', '*', '*a', '\xe9', '>', ''];
  const token = () => tokens[random.below(tokens.length)]!;
  const text = (least: number) => Array.from({ length: least + random.below(4) }, token).join('.');
  let hits = 0;
  for (let round = 0; round < 300; round++) {
    const head = round % 10 === 0 ? 'a.'.repeat(62) : '';
    const filters = Array.from({ length: 1 + random.below(150) }, () => head + text(2));
    const set = new FilterSet(filters, '');
    const each = filters.map((one) => new SubjectFilter(one));
    for (let i = 0; i < 100; i++) {
      const subject = head + text(1);
      const expected = each.some((one) => matches(one, subject));
      assert.equal(matches(set, subject), expected, `${subject} in ${filters}`);
      if (expected) hits++;
    }
  }
  assert.ok(hits > 3000 && hits < 27_000, `${hits} hits`);
});

test('a subject is held against a few of 2,000 filters only', (t) => {
  const shapes = [(i: number) => `s.*.${i}`, (i: number) => `s.${i}.>`, () => 's.*'];
  const tried = t.mock.method(SubjectFilter.prototype, 'matches');
  for (const shape of shapes) {
    const filters = Array.from({ length: 2000 }, (_, i) => shape(i));
    const set = new FilterSet(filters, '');
    for (let i = 2000; i < 2010; i++) assert.ok(!matches(set, `s.${i}.${i}`));
    assert.ok(matches(set, 's.7.7') || matches(set, 's.7'));
  }
  assert.ok(tried.mock.callCount() < 100, `${tried.mock.callCount()} tries`);
});
