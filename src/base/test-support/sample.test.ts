import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sample, sampleCombinations } from './sample.ts';

const rowsOf = (count: number): string[] => Array.from({ length: count }, (_, n) => `row ${n}`);
const rule = { oneIn: 4, nameOf: (row: string) => row };

test('about one row in so many is played, and all of them on request', () => {
  const { length } = sample(rowsOf(1000), rule, false);
  assert.ok(length > 200 && length < 300, `${length} rows`);
  assert.deepEqual(sample(rowsOf(1000), rule, true), rowsOf(1000));
});

test('new rows and another order do not change which of the old rows are played', () => {
  const old = rowsOf(100);
  const now = sample(rowsOf(200).reverse(), rule, false).filter((row) => old.includes(row));
  assert.deepEqual(now.reverse(), sample(old, rule, false));
});

test('every area keeps a row, and so does a table without areas', () => {
  const areasOf = (row: string) => [`ends in ${row.at(-1)}`, `has ${row.length} letters`];
  const played = sample(rowsOf(200), { ...rule, oneIn: 1e6, areasOf }, false);
  assert.deepEqual(new Set(played.flatMap(areasOf)), new Set(rowsOf(200).flatMap(areasOf)));
  assert.ok(played.length <= 13);
  assert.equal(sample(rowsOf(3), { ...rule, oneIn: 1e6 }, false).length, 1);
});

test('a sample of combinations has every value', () => {
  const axes = { row: rowsOf(10), end: ['stop', 'kill'], replicas: [1, 3, 5] };
  assert.equal(sampleCombinations(axes, 1e6, true).length, 60);
  const played = sampleCombinations(axes, 1e6, false);
  assert.ok(played.length <= 15);
  for (const name of ['row', 'end', 'replicas'] as const)
    assert.deepEqual(new Set(played.map((one) => one[name])), new Set<unknown>(axes[name]));
});
