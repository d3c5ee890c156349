import assert from 'node:assert/strict';
import { test } from 'node:test';
import { giveBackMemory, sweepReusedMemory, takeMemory } from './reused-memory.ts';

function forgetAll(): number {
  return sweepReusedMemory() + sweepReusedMemory();
}

test('what is given back is taken again, once, and only when its lease is over', () => {
  forgetAll();
  const first = takeMemory(10_000);
  const lease = { isOver: false };
  giveBackMemory(first.subarray(5), lease);
  giveBackMemory(first);
  assert.notEqual(takeMemory(10_000).buffer, first.buffer);
  lease.isOver = true;
  const again = takeMemory(9500);
  assert.equal(again.buffer, first.buffer);
  assert.equal(again.length, 9500);
  assert.notEqual(takeMemory(9500).buffer, first.buffer);
});

test('buffers of others are passed over', () => {
  forgetAll();
  for (const one of [Buffer.allocUnsafeSlow(8192), takeMemory(100), takeMemory(13 << 20)])
    giveBackMemory(one);
  assert.equal(forgetAll(), 0);
});

test('in tests, a late use of memory that was given back finds other bytes', () => {
  const bytes = takeMemory(900_000).fill(1);
  giveBackMemory(bytes);
  assert.equal(bytes.indexOf(1), -1);
});

test('no more than 64 MiB are kept, and nothing after a rest', () => {
  for (let i = 0; i < 1000; i++) giveBackMemory(takeMemory(96 << 10), { isOver: false });
  assert.equal(sweepReusedMemory(), 0);
  const kept = sweepReusedMemory();
  assert.ok(kept > 63 << 20 && kept <= 64 << 20, `${kept} bytes`);
  assert.equal(sweepReusedMemory(), 0);
});
