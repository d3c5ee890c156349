import assert from 'node:assert/strict';
import test from 'node:test';
import * as fc from '../../base/test-support/fast-check.ts';
import { matchesSubject } from '../../subject/match.ts';
import { setFields } from '../test-support/set-fields.ts';
import { SubjectFilter } from './subject-filter.ts';
import { SubjectIndex } from './subject-index.ts';
import { SubjectSum } from './subject-sum.ts';
import { SubjectWalk } from './subject-walk.ts';

/** Few tokens, some the beginning of others, so that many subjects match or nearly match. */
const token = fc.constantFrom('a', 'b', 'c', 'ab', 'a-', 'abc', '\xff', '*a');
const subjects = fc.array(token, { minLength: 1, maxLength: 4 }).map((one) => one.join('.'));
const many = fc.array(subjects, { minLength: 50, maxLength: 500, size: 'max' });
const filters = fc
  .array(fc.oneof(token, fc.constant('*')), { minLength: 1, maxLength: 4 })
  .chain((one) => fc.constantFrom(one.join('.'), [...one, '>'].join('.')));

function indexOf(all: Iterable<string>): SubjectIndex {
  const index = new SubjectIndex(1);
  for (const subject of all) setFields(index, index.ensureText(subject), { total: 1 });
  return index;
}

test('a cursor passes over no match, and a walk visits each one once', async () => {
  await fc.assert(
    fc.property(many, filters, (all, text) => {
      const [index, filter] = [indexOf(all), new SubjectFilter(text)];
      const expected = [...new Set(all)].filter((one) => matchesSubject(text, one)).sort();
      const inOrder: string[] = [];
      const cursor = index.cursor(filter);
      for (let entry = cursor.next(); entry >= 0; entry = cursor.next()) {
        if (cursor.isMatch) inOrder.push(index.subject(entry));
      }
      assert.deepEqual(inOrder, expected);
      const visited: string[] = [];
      const walk = new SubjectWalk(index, filter, filter);
      while (walk.advance(8, (entry) => visited.push(index.subject(entry))));
      assert.deepEqual(visited.sort(), expected);
    }),
    { numRuns: 500 },
  );
});

test('a sum that begins in order is right, whatever comes and goes meanwhile', async () => {
  await fc.assert(
    fc.property(many, many, filters, (start, changes, text) => {
      const [index, filter, there] = [indexOf(start), new SubjectFilter(text), new Set(start)];
      const toggle = (subject: string): void => {
        const entry = index.ensureText(subject);
        if (there.delete(subject)) {
          index.edit(entry);
          index.remove(entry);
        } else {
          there.add(subject);
          setFields(index, entry, { total: 1 });
        }
      };
      const sum = new SubjectSum(index, filter, (entry) => index.key(entry).length, filter);
      index.watch(sum);
      const left = [...changes];
      while (sum.advance(8)) left.splice(0, 8).forEach(toggle);
      const matches = [...there].filter((one) => matchesSubject(text, one));
      assert.equal(sum.total, matches.join('').length);
    }),
    { numRuns: 300 },
  );
});

test('a walk looks at little more than what matches, also with a wildcard in front', (t) => {
  const index = indexOf(
    Array.from({ length: 100_000 }, (_, n) => `kv.g${n % 25}.k${Math.floor(n / 25)}`),
  );
  const { matches } = SubjectFilter.prototype;
  t.after(() => void (SubjectFilter.prototype.matches = matches));
  for (const [text, count, looksMax] of [
    ['kv.*.k1234', 25, 600],
    ['*.g7.*', 4000, 4100],
    ['kv.g7.>', 4000, 4000],
  ] as const) {
    let [looks, found] = [0, 0];
    SubjectFilter.prototype.matches = function counted(buffer, start, end) {
      looks++;
      return matches.call(this, buffer, start, end);
    };
    const filter = new SubjectFilter(text);
    const walk = new SubjectWalk(index, filter, filter);
    while (walk.advance(8192, () => found++));
    assert.equal(found, count);
    assert.ok(looks <= looksMax, `${text} looks at ${looks} subjects`);
  }
});
