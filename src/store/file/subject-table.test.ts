import assert from 'node:assert/strict';
import test from 'node:test';
import * as fc from '../../base/test-support/fast-check.ts';
import { plainConfig } from '../test-support/plain-config.ts';
import { setFields } from '../test-support/set-fields.ts';
import { SubjectTable } from './subject-table.ts';

interface Message {
  readonly sequence: number;
  readonly size: number;
}

const names = ['a', 'b.c'];
/** Far enough apart that the lower half of a sequence begins anew, and now and then too far for a list. */
const gap = fc.oneof(
  { weight: 20, arbitrary: fc.integer({ min: 1, max: 4 }) },
  { weight: 4, arbitrary: fc.constant(2 ** 32 - 2) },
  { weight: 1, arbitrary: fc.constant(2 ** 33) },
);
const steps = fc.array(
  fc.record({
    subject: fc.nat({ max: names.length - 1 }),
    /** Which of the subject's messages goes; none where there are fewer. */
    goes: fc.oneof(fc.constant(-1), fc.nat({ max: 24 })),
    gap,
  }),
  { maxLength: 120, size: 'max' },
);

/** What is known of a subject is right, and of few messages all is known. */
function check(table: SubjectTable, name: string, there: readonly Message[]): void {
  const entry = table.find(name);
  assert.equal(entry < 0, there.length === 0);
  if (entry < 0) return;
  const { index } = table;
  assert.equal(index.total(entry), there.length);
  const sequences = there.map((one) => one.sequence);
  const [first, last] = [there[0] as Message, there.at(-1) as Message];
  if (!table.isKnown(entry)) {
    assert.ok([0, first.sequence].includes(index.firstSequence(entry)));
    assert.ok([0, last.sequence].includes(index.lastSequence(entry)));
    const isFound = index.firstSequence(entry) + index.lastSequence(entry) > 0;
    assert.ok(there.length > 1 || !isFound, 'known again');
    return;
  }
  const known = table.messages(entry);
  assert.deepEqual([...known.sequences], sequences);
  assert.deepEqual(
    [...known.sizes],
    there.map((one) => one.size),
  );
  assert.deepEqual([table.firstSize(entry), index.read(entry).lastSize], [first.size, last.size]);
  for (const at of [0, ...sequences.flatMap((one) => [one - 1, one, one + 1])]) {
    assert.equal(table.nextOf(entry, at), sequences.find((one) => one >= at) ?? 0);
    assert.equal(table.lastOf(entry, at), sequences.findLast((one) => one <= at) ?? 0);
    assert.equal(table.countFrom(entry, at), sequences.filter((one) => one >= at).length);
    assert.equal(table.sizeOf(entry, at), there.find((one) => one.sequence === at)?.size ?? 0);
  }
}

test('of a subject with few messages each is known, whichever come and go', async () => {
  let lists = 0;
  const property = fc.property(fc.constantFrom(-1, 5), steps, (maxMsgsPerSubject, list) => {
    const table = new SubjectTable(1, { config: { ...plainConfig, maxMsgsPerSubject } });
    const there = names.map((): Message[] => []);
    let sequence = 0;
    for (const step of list) {
      const name = names[step.subject] as string;
      const messages = there[step.subject] as Message[];
      sequence += step.gap;
      const size = 22 + (sequence % 1000);
      table.add(name, 1, sequence, size);
      messages.push({ sequence, size });
      check(table, name, messages);
      const [gone] = messages.splice(step.goes < 0 ? messages.length : step.goes, 1);
      if (gone !== undefined) {
        assert.equal(table.remove(table.find(name), gone.sequence), messages.length);
        check(table, name, messages);
      }
      const isShort = messages.length < 10 && list.every((one) => one.gap < 10);
      if (isShort && list.length < 16) {
        assert.ok(messages.length === 0 || table.isKnown(table.find(name)));
        if (messages.length > 2) lists++;
      }
    }
  });
  await fc.assert(property, { numRuns: 500 });
  assert.ok(lists > 0, 'no list was ever looked at');
});

test('a recovery finds the messages of a subject in any order', async () => {
  const sequences = fc.uniqueArray(fc.integer({ min: 1, max: 2 ** 34 }), { maxLength: 20 });
  const property = fc.property(sequences, (list) => {
    const table = new SubjectTable(1, { config: plainConfig });
    for (const [i, sequence] of list.entries()) {
      const entry = table.index.ensureText('a');
      setFields(table.index, entry, { total: i + 1 });
      table.found(entry, sequence, 1 + (sequence % 100));
    }
    const there = list.map((sequence) => ({ sequence, size: 1 + (sequence % 100) }));
    check(
      table,
      'a',
      there.sort((a, b) => a.sequence - b.sequence),
    );
  });
  await fc.assert(property, { numRuns: 500 });
});
