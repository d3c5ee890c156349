import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Entry, EntryList } from '../../../raft/entry-list.ts';
import { ProposedEntries } from './proposed-entries.ts';

function drained(entries: readonly Entry[]): { entries: Entry[]; areNormal: boolean }[] {
  const proposed = new ProposedEntries();
  for (const { type, data } of entries) {
    const at = proposed.add(data.length, type);
    proposed.buffer.set(data, at);
  }
  const lists: ReturnType<typeof drained> = [];
  proposed.drain(({ bytes, start, length, areNormal }) => {
    lists.push({ entries: [...EntryList.read(bytes, start, length)], areNormal });
  });
  assert.equal(proposed.bytes, 0);
  return lists;
}

const entry = (size: number, type = 0): Entry => ({ type, data: Buffer.alloc(size, size) });

test('entries of any size leave whole and in order; a large one alone', () => {
  const entries = [
    entry(0),
    entry(3000),
    entry(3001, 0xc0),
    entry(1 << 20),
    entry(70_000),
    entry(70_001),
    entry(1),
  ];
  const lists = drained(entries);
  assert.deepEqual(
    lists.flatMap((list) => list.entries),
    entries,
  );
  assert.deepEqual(
    lists.map((list) => [list.entries.length, list.areNormal]),
    [
      [3, false],
      [1, true],
      [1, true],
      [2, true],
    ],
  );
});

test('an append entry has 4,096 at most', () => {
  const lists = drained(Array.from({ length: 5000 }, () => entry(1)));
  assert.deepEqual(
    lists.map((list) => list.entries.length),
    [4096, 904],
  );
});
