/** What the cache keeps and lets go of, with segments of one size. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { storeSizes } from '../sizes.ts';
import { BlockCache } from './block-cache.ts';
import { Segment, segmentMemory } from './segment.ts';

const size = 100;

function segments(count: number): Segment[] {
  const file = {
    unwrittenFrom: Infinity,
    isWritten: (_: number, end: number) => end <= file.unwrittenFrom,
  };
  const block = { segments: [] as unknown[], file, learnSums: () => {} };
  for (let i = 0; i < count; i++) {
    const links = { newer: undefined, older: undefined, cachedBytes: 0 };
    const buffer = segmentMemory(storeSizes.segmentBytes);
    const place = { start: i * size, end: (i + 1) * size };
    const fields = { block, buffer, memoryBytes: size, pinned: false, ...place, ...links };
    block.segments.push(Object.setPrototypeOf(fields, Segment.prototype));
  }
  return block.segments as Segment[];
}

test('what was read longest ago goes first', () => {
  const cache = new BlockCache(3 * size);
  const all = segments(4);
  const [a, b, c, d] = all as [Segment, Segment, Segment, Segment];
  for (const one of [a, b, c]) cache.add(one);
  cache.touch(a);
  cache.add(d);
  assert.deepEqual(all, [a, undefined, c, d]);
});

test('a sweep lets go of what nobody read since the last one, and of nothing that is written to', () => {
  const cache = new BlockCache();
  const all = segments(5);
  const [a, b, c, d, e] = all as [Segment, Segment, Segment, Segment, Segment];
  for (const one of [a, b, c, d]) cache.add(one);
  assert.equal(cache.sweep(), 0);
  b.pinned = true;
  cache.touch(d);
  cache.touch(a);
  cache.add(e);
  assert.equal(cache.sweep(), size);
  assert.deepEqual(all, [a, b, undefined, d, e]);
  assert.equal(cache.sweep(), 2 * size);
  assert.deepEqual(all, [undefined, b, undefined, undefined, e]);
  assert.equal(cache.bytes, 2 * size);
});

test('memory of what went is used again, once the turn is over and only if its file has its bytes', () => {
  const cache = new BlockCache(size);
  const [a, b, c] = segments(3) as [Segment, Segment, Segment];
  const [first, second] = [a.buffer.buffer, b.buffer.buffer];
  (b.block.file as { unwrittenFrom?: number }).unwrittenFrom = b.start;
  cache.add(a);
  cache.add(b);
  assert.notEqual(cache.allocate(storeSizes.segmentBytes).buffer, first);
  cache.add(c);
  cache.endTurn();
  assert.equal(cache.allocate(storeSizes.segmentBytes).buffer, first);
  assert.notEqual(cache.allocate(storeSizes.segmentBytes).buffer, second);
});

test('a file that refuses its bytes does not keep the memory of others', () => {
  const cache = new BlockCache(size);
  const [stuck, ...others] = segments(700) as [Segment, ...Segment[]];
  Object.assign(stuck, { block: { segments: [], file: { isWritten: () => false } } });
  for (const one of [stuck, ...others]) {
    cache.add(one);
    cache.endTurn();
  }
  const reused = cache.allocate(storeSizes.segmentBytes).buffer;
  assert.ok(others.some(({ buffer }) => buffer.buffer === reused));
});

test('a segment counts all the memory that the pool has given it', () => {
  const bytes = segmentMemory(140_000);
  assert.ok(bytes.buffer.byteLength > 190_000);
  assert.ok(new Segment(undefined as never, 0, bytes, 0).memoryBytes >= bytes.buffer.byteLength);
});
