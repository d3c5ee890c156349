import assert from 'node:assert/strict';
import { test } from 'node:test';
import { busyServiceMs, CalloutWindow, windowMin } from './callout-window.ts';

test('the window grows while responses are quick, and shrinks when they are slow', async () => {
  const window = new CalloutWindow({ nowMs: () => 0, nowNs: () => 0n, monotonicMs: () => 0 });
  let open = 0;
  for (let i = 0; i < 2000; i++) void window.enter('a', () => false).then(() => open++);
  const respond = async (count: number, tookMs: number): Promise<number> => {
    for (let i = 0; i < count; i++) {
      window.onResult(-tookMs, 2000);
      window.leave();
      open--;
    }
    await new Promise(setImmediate);
    return open;
  };
  assert.equal(await respond(0, 0), windowMin);
  assert.equal(await respond(100, 10), windowMin + 100);
  assert.equal(await respond(50, 700), windowMin + 100);
  assert.equal(await respond(300, 1500), windowMin);
});

test('a request waits at the service as long as that answers older ones', () => {
  let nowMs = 1000;
  const window = new CalloutWindow({ nowMs: () => 0, nowNs: () => 0n, monotonicMs: () => nowMs });
  assert.equal(window.isQueuedAtService(500), false);
  window.onResult(400, 2000);
  assert.deepEqual([window.isQueuedAtService(500), window.isQueuedAtService(300)], [true, false]);
  nowMs += busyServiceMs;
  assert.equal(window.isQueuedAtService(500), false);
});
