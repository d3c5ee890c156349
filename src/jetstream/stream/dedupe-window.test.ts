import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from '../../base/test-support/fast-check.ts';
import { DedupeWindow } from './dedupe-window.ts';

const step = fc.oneof(
  fc.record({ do: fc.constant('add' as const), id: fc.nat(8), after: fc.nat(40) }),
  fc.record({ do: fc.constant('drop' as const), back: fc.nat(4) }),
  fc.record({ do: fc.constant('expire' as const), after: fc.nat(40) }),
);

interface Entry {
  readonly id: string;
  readonly sequence: number;
  readonly atMs: number;
}

test('ids are found within the window and nowhere else', async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
      const window = new DedupeWindow(100);
      let entries: Entry[] = [];
      let now = 1000;
      let sequence = 0;
      for (const one of steps) {
        if (one.do === 'drop') {
          sequence -= one.back;
          window.dropAfter(sequence);
          entries = entries.filter((entry) => entry.sequence <= sequence);
        } else {
          now += one.after;
          if (one.do === 'expire') window.expire(now);
          else if (window.find(String(one.id), now) === 0) {
            window.add(String(one.id), ++sequence, now);
            entries.push({ id: String(one.id), sequence, atMs: now });
          }
        }
        const alive = entries.filter(({ atMs }) => atMs + 100 > now);
        for (let id = 0; id <= 8; id++) {
          const expected = alive.findLast((entry) => entry.id === String(id))?.sequence ?? 0;
          assert.equal(window.find(String(id), now), expected);
        }
        assert.ok(window.size >= alive.length && window.size <= entries.length);
      }
      window.expire(now + 200);
      assert.equal(window.size, 0);
    }),
    { numRuns: 200 },
  );
});

test('the id of a sequence', () => {
  const window = new DedupeWindow(100);
  window.add('a', 3, 0);
  window.add('b', 7, 0);
  assert.deepEqual(
    [2, 3, 5, 7].map((sequence) => window.idOf(sequence)),
    ['', 'a', '', 'b'],
  );
});

test('many pages of ids, some long and some repeated, agree with a map', () => {
  const window = new DedupeWindow(10_000);
  const idOf = (n: number) => (n % 97 === 0 ? `${'\xff'.repeat(300)}${n}` : `id-${n % 15_000}`);
  let known = new Map<string, number>();
  const check = (now: number) => {
    for (const [id, sequence] of known)
      assert.equal(window.find(id, now), sequence + 10_000 > now ? sequence : 0);
  };
  for (let n = 1; n <= 40_000; n++) {
    window.add(idOf(n), n, n);
    known.set(idOf(n), n);
    if (n % 5000 === 0) check(n);
  }
  assert.equal(window.size, 10_000);
  window.dropAfter(33_000);
  assert.equal(window.find(idOf(33_001), 40_000), 0);
  known = new Map([...known].filter(([, sequence]) => sequence <= 33_000));
  for (let n = 33_001; n <= 39_000; n++) {
    window.add(`other-${n}`, n, 40_000);
    assert.equal(window.idOf(n), `other-${n}`);
  }
  check(40_000);
  const entries = [...window.entries()];
  assert.deepEqual(
    [entries.length, entries[0], entries.at(-1)?.id],
    [9000, { id: idOf(30_001), sequence: 30_001, timeMs: 30_001 }, 'other-39000'],
  );
  window.expire(60_000);
  window.add('again', 1, 60_000);
  assert.deepEqual([window.size, window.find('again', 60_000)], [1, 1]);
});
