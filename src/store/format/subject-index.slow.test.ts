import assert from 'node:assert/strict';
import test from 'node:test';
import * as fc from '../../base/test-support/fast-check.ts';
import { matchesSubject } from '../../subject/match.ts';
import { setFields } from '../test-support/set-fields.ts';
import type { SubjectCursor } from './subject-cursor.ts';
import { SubjectFilter } from './subject-filter.ts';
import { SubjectIndex } from './subject-index.ts';
import { SubjectSum } from './subject-sum.ts';

const bytesOf = (subject: string) => Buffer.from(subject, 'latin1');

/** Few letters, so that subjects meet; bytes above 127 and one that is a beginning of another as well. */
const token = fc.oneof(
  fc.constantFrom('a', 'b', 'ab', 'abc', '\x80', '\xff\x01', '*a', '>b', 'a*'),
  fc.nat(40).map(String),
);
const subjects = fc.array(token, { minLength: 1, maxLength: 4 }).map((t) => t.join('.'));
const filters = fc.oneof(
  fc
    .array(fc.oneof(token, fc.constant('*')), { minLength: 1, maxLength: 4 })
    .chain((t) => fc.constantFrom(t.join('.'), [...t, '>'].join('.'))),
  fc.constantFrom('>', '', '*', '*.>'),
);
const matches = (filter: string, subject: string) =>
  filter === '' || filter === '>' || matchesSubject(filter, subject);
const inOrder = (list: Iterable<string>) =>
  [...list].sort((a, b) => Buffer.compare(bytesOf(a), bytesOf(b)));

function nextMatch(cursor: SubjectCursor): number {
  for (;;) {
    const entry = cursor.next();
    if (entry < 0 || cursor.isMatch) return entry;
  }
}

test('a subject filter matches what the matcher for strings does', async () => {
  await fc.assert(
    fc.property(filters, subjects, (filter, subject) => {
      const padded = bytesOf(`x${subject}y`);
      const found = new SubjectFilter(filter).matches(padded, 1, padded.length - 1);
      assert.equal(found, matches(filter, subject));
    }),
    { numRuns: 2000 },
  );
});

test('a subject index does what a Map does, in the order of bytes', async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.tuple(fc.boolean(), subjects), { maxLength: 300 }),
      filters,
      fc.nat(),
      (steps, filter, seed) => {
        const index = new SubjectIndex(seed);
        const model = new Map<string, number>();
        let n = 2 ** 33;
        for (const [add, subject] of steps) {
          const entry = index.findText(subject);
          assert.equal(entry >= 0, model.has(subject));
          if (add) {
            setFields(index, index.ensureText(subject), {
              total: ++n,
              firstSequence: n + 1,
              lastSequence: n * 1024,
              firstBlock: n % 1000,
              lastBlock: 2 ** 32 - 1,
            });
            model.set(subject, n);
          } else if (entry >= 0) {
            index.remove(entry);
            model.delete(subject);
          }
        }
        assert.equal(index.size, model.size);
        for (const [subject, value] of model) {
          const entry = index.findText(subject);
          assert.equal(index.subject(entry), subject);
          assert.equal(index.total(entry), value);
          assert.equal(index.firstSequence(entry), value + 1);
          assert.equal(index.lastSequence(entry), value * 1024);
          assert.equal(index.firstBlock(entry), value % 1000);
          assert.equal(index.lastBlock(entry), 2 ** 32 - 1);
        }
        const all: string[] = [];
        index.forEach((entry) => void all.push(index.subject(entry)));
        assert.deepEqual(inOrder(all), inOrder(model.keys()));
        const compiled = new SubjectFilter(filter);
        const found: string[] = [];
        for (let at = 0; at < index.rows;) {
          at = index.visit(at, 7, compiled, (entry) => void found.push(index.subject(entry)));
        }
        const expected = inOrder(model.keys()).filter((subject) => matches(filter, subject));
        assert.deepEqual(inOrder(found), expected);
        const cursor = index.cursor(compiled);
        const walked: string[] = [];
        for (let entry = nextMatch(cursor); entry >= 0; entry = nextMatch(cursor)) {
          walked.push(index.subject(entry));
        }
        assert.deepEqual(walked, expected, 'in order');
        const few = index.few([compiled, new SubjectFilter('a')], model.size);
        const both = inOrder(model.keys()).filter((s) => s === 'a' || expected.includes(s));
        assert.deepEqual(few && inOrder(few.map((entry) => index.subject(entry))), both);
        const isAll = index.allMatch([compiled]);
        assert.ok(!isAll || expected.length === model.size, 'all match');
      },
    ),
  );
});

test('a cursor goes on where it was, whatever is added and removed meanwhile', async () => {
  await fc.assert(
    fc.property(
      fc.uniqueArray(subjects, { maxLength: 60 }),
      fc.array(fc.tuple(fc.boolean(), subjects, fc.boolean()), { maxLength: 80 }),
      filters,
      (start, changes, filter) => {
        const index = new SubjectIndex(1);
        const there = new Set(start);
        for (const subject of start) index.ensureText(subject);
        const cursor = index.cursor(new SubjectFilter(filter));
        let last: Buffer | undefined;
        const mustBeSeen = new Set(start.filter((s) => matches(filter, s)));
        for (let step = 0; ; step++) {
          const entry = nextMatch(cursor);
          if (entry < 0) break;
          const subject = index.subject(entry);
          assert.ok(there.has(subject) && matches(filter, subject));
          const bytes = bytesOf(subject);
          assert.ok(last === undefined || Buffer.compare(last, bytes) < 0, 'in order, none twice');
          last = bytes;
          mustBeSeen.delete(subject);
          const [add, other, removeOwn] = changes[step] ?? [];
          if (removeOwn) {
            index.remove(entry);
            there.delete(subject);
          }
          if (other === undefined) continue;
          if (add) {
            index.ensureText(other);
            there.add(other);
          } else if (there.delete(other)) {
            index.remove(index.findText(other));
            mustBeSeen.delete(other);
          }
        }
        assert.deepEqual([...mustBeSeen], [], 'what stayed was seen');
      },
    ),
    { numRuns: 300 },
  );
});

test('a sum over subjects is right at its end, whatever changes while it is made', async () => {
  const changes = fc.array(fc.tuple(subjects, fc.integer({ min: -3, max: 5 })), { maxLength: 200 });
  await fc.assert(
    fc.property(fc.array(subjects), changes, filters, (start, list, filter) => {
      const index = new SubjectIndex(1);
      const model = new Map<string, number>();
      const change = (subject: string, by: number): void => {
        const before = model.get(subject) ?? 0;
        const after = Math.max(0, before + by);
        const entry = after === 0 ? index.findText(subject) : index.ensureText(subject);
        if (entry < 0) return;
        const row = index.edit(entry);
        model.set(subject, after);
        if (after === 0) {
          model.delete(subject);
          index.remove(entry);
          return;
        }
        row.total = after;
        index.save(row);
      };
      for (const subject of start) change(subject, 2);
      const test = new SubjectFilter(filter);
      const sum = new SubjectSum(index, test, (entry) => index.total(entry));
      index.watch(sum);
      const left = [...list];
      while (sum.advance(2)) {
        for (const [subject, by] of left.splice(0, 3)) change(subject, by);
      }
      index.unwatch(sum);
      const expected = [...model].filter(([subject]) => matches(filter, subject));
      assert.equal(
        sum.total,
        expected.reduce((total, [, own]) => total + own, 0),
      );
      const { total } = sum;
      for (const subject of start) change(subject, 1);
      assert.equal(sum.total, total, 'it is not watched any more');
    }),
    { numRuns: 500 },
  );
});

test('subjects may hold every byte but zero, and be as long as a record allows', () => {
  const index = new SubjectIndex(7);
  const all = Array.from({ length: 255 }, (_, i) => String.fromCharCode(i + 1));
  for (const one of all) index.ensureText(`x.${one}`);
  const long = 'l'.repeat(65_535);
  index.ensureText(long);
  index.ensureText(long.slice(1));
  for (const one of [...all.map((o) => `x.${o}`), long, long.slice(1)]) {
    assert.equal(index.subject(index.findText(one)), one);
  }
  assert.equal(index.findText('x.'), -1);
  assert.equal(index.size, 257);
});

test('a large index: shards, reuse of numbers and bytes, memory per subject, cost of a filter', (t) => {
  const index = new SubjectIndex(0x1234567);
  const count = 200_000;
  const subject = (i: number) => `$KV.bucket.user.${(i * 7919) % count}.profile`;
  const began = process.hrtime.bigint();
  for (let i = 0; i < count; i++) setFields(index, index.ensureText(subject(i)), { total: i + 1 });
  const added = process.hrtime.bigint();
  for (let i = 0; i < count; i++) assert.ok(index.total(index.findText(subject(i))) === i + 1);
  const ended = process.hrtime.bigint();
  t.diagnostic(`add ${Number(added - began) / count} ns, find ${Number(ended - added) / count} ns`);
  const own = index.memoryBytes / count;
  t.diagnostic(`${own.toFixed(0)} bytes a subject of about 28`);
  assert.ok(own < 28 + 100);
  const before = index.memoryBytes;
  for (let i = 0; i < count; i += 2) index.remove(index.findText(subject(i)));
  for (let i = 0; i < count; i += 2) index.ensureText(subject(i));
  assert.equal(index.memoryBytes, before, 'what was freed is used again');
  const from = process.hrtime.bigint();
  let found = 0;
  for (let i = 0; i < 1000; i++) {
    const filter = new SubjectFilter(`$KV.bucket.user.${i + 1000}.>`);
    found += index.few([filter], 10)?.length ?? 0;
  }
  assert.equal(found, 1000);
  const ns = Number(process.hrtime.bigint() - from) / 1000;
  t.diagnostic(`a filter with one answer ${ns.toFixed(0)} ns`);
  assert.ok(ns < 500_000, 'a filter does not look at everything');
});
