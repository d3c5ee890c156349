import assert from 'node:assert/strict';
import { Buffer } from 'node:buffer';
import { test } from 'node:test';
import { simPlatform } from '../../platform/sim/sim.ts';
import { StartGate } from './start-gate.ts';

const target = { buffer: Buffer.alloc(128), headroom: 0, capacity: 64 };

/** How long the first answers wait; `startMs`: how long the start takes. */
function waited(startMs: number): Promise<number> {
  const { time, timers, clock } = simPlatform(1, target);
  const gate = new StartGate();
  gate.openSoon(timers);
  timers.after(startMs, () => gate.open());
  const before = clock.nowMs();
  return time.runUntil(
    gate.opened.then(() => clock.nowMs() - before),
    1e5,
  );
}

test('monitoring answers when clients can connect, and soon in a start that lasts', async () => {
  assert.equal(await waited(50), 50);
  assert.equal(await waited(60_000), 1000);
});
