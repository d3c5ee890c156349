import assert from 'node:assert/strict';
import { test } from 'node:test';
import { firstMax, LargeMap } from './large-map.ts';

const total = 3 * firstMax;

function filled(): LargeMap<string, number> {
  const map = new LargeMap<string, number>();
  for (let n = 0; n < total; n++) map.set(`k${n}`, n);
  return map;
}

test('it holds what a Map holds', () => {
  const map = new LargeMap<string, number>();
  const plain = new Map<string, number>();
  for (let i = 0; i < 5 * total; i++) {
    const key = `k${(i * 7919) % (total + 1)}`;
    for (const one of [map, plain]) {
      if (i % 5 === 0) one.delete(key);
      else one.set(key, i % 100);
    }
  }
  assert.equal(map.size, plain.size);
  for (let n = 0; n <= total; n++) {
    const key = `k${n}`;
    assert.deepEqual([map.has(key), map.get(key)], [plain.has(key), plain.get(key)]);
  }
  assert.deepEqual(
    [...map.values()].sort((a, b) => a - b),
    [...plain.values()].sort((a, b) => a - b),
  );
});

test('none of its tables is large', () => {
  const map = filled();
  const tables: Map<string, number>[] = [Reflect.get(map, 'first'), ...Reflect.get(map, 'shards')];
  assert.equal(Math.max(...tables.map(({ size }) => size)), firstMax);
  assert.ok(tables.slice(1).every(({ size }) => size < 300));
});

test('an iteration meets what stays once, and nothing that has gone', () => {
  const map = filled();
  const met = new Set<number>();
  for (const n of map.values()) {
    assert.ok(map.has(`k${n}`) && !met.has(n));
    met.add(n);
    map.delete(`k${total - 1 - n}`);
  }
  assert.equal(met.size, total / 2);
  const iterator = map.values()[Symbol.iterator]();
  iterator.next();
  map.clear();
  assert.equal(iterator.next().done, true);
});

test('what is taken stays apart from what comes afterwards', () => {
  const map = filled();
  const taken = map.takeAll();
  map.set('new', -1);
  assert.deepEqual([[...taken].length, [...map.values()], map.size], [total, [-1], 1]);
});
