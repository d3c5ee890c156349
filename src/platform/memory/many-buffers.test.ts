/** This has a process of its own, because the flag is set only once. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodeRuntime } from './node-memory.ts';

test('buffers are counted with a small heap too, once there are many', (t) => {
  const { mock } = t.mock.method(process.getBuiltinModule('node:v8'), 'setFlagsFromString');
  nodeRuntime.limitHeapGrowth!();
  assert.equal(mock.callCount(), 0);
  const buffers = Array.from({ length: 64 }, () => Buffer.allocUnsafeSlow(1 << 20));
  nodeRuntime.limitHeapGrowth!();
  nodeRuntime.limitHeapGrowth!();
  assert.deepEqual(
    mock.calls.map((call) => call.arguments),
    [['--external-memory-accounted-in-global-limit']],
    `with ${buffers.length} buffers`,
  );
});
