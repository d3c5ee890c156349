import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GCProfiler } from 'node:v8';
import { availableBytesOf, nodeMachine } from './machine.ts';

const bytes = 64 << 20;

test('memory that nobody uses any more is given back at once, and nobody else gets the means', () => {
  const { arrayBuffers } = process.memoryUsage();
  let held: ArrayBuffer | undefined = new ArrayBuffer(bytes);
  assert.ok(process.memoryUsage().arrayBuffers - arrayBuffers > held.byteLength / 2);
  held = undefined;
  const { gc } = globalThis;
  nodeMachine.releaseMemory();
  assert.ok(process.memoryUsage().arrayBuffers - arrayBuffers < bytes / 2);
  assert.equal(globalThis.gc, gc);
});

test('free blocks are counted in fragments, which are smaller than blocks on the bind mounts of Docker Desktop', () => {
  const stats = { bavail: 10, bsize: 1 << 20, frsize: 4096 };
  assert.equal(availableBytesOf(stats), 40_960);
});

test('a large heap is not collected at once, because that would stall the server', () => {
  const heap = Array.from({ length: 24 }, () => new Array(2 ** 20).fill(0.5));
  const profiler = new GCProfiler();
  profiler.start();
  nodeMachine.releaseMemory();
  const kinds = profiler.stop().statistics.map(({ gcType }) => gcType);
  assert.ok(!kinds.includes('MarkSweepCompact'), `with ${heap.length} arrays: ${kinds}`);
});
