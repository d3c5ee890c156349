import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { GCProfiler } from 'node:v8';
import { collectGarbage, nodeRuntime } from './node-memory.ts';

test('100 MiB of new buffers do not make V8 collect a large heap', async () => {
  const heap = Array.from({ length: 64 }, () => new Array(2 ** 20).fill(0.5));
  nodeRuntime.limitHeapGrowth!();
  collectGarbage();
  const profiler = new GCProfiler();
  profiler.start();
  const buffers = [];
  for (let i = 0; i < 1600; i++) {
    buffers.push(Buffer.allocUnsafeSlow(65_536));
    await nextTurn();
  }
  const kinds = profiler.stop().statistics.map(({ gcType }) => gcType);
  assert.deepEqual(
    kinds.filter((kind) => /Mark/.test(kind)),
    [],
    `with ${heap.length} arrays and ${buffers.length} buffers`,
  );
});
