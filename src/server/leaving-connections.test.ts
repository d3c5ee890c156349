import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Connection } from '../connection/connection.ts';
import { simPlatform } from '../platform/sim/sim.ts';
import { LeavingConnections } from './leaving-connections.ts';

const target = { buffer: Buffer.alloc(128), headroom: 0, capacity: 64 };

/** How long a shutdown waits for connections that send their rest after so many milliseconds. */
async function waited(...restMs: number[]): Promise<number> {
  const { time } = simPlatform(1, target);
  const leaving = new LeavingConnections(time, time);
  for (const ms of restMs) {
    const stream = { pendingBytes: ms };
    time.after(ms, () => {
      stream.pendingBytes = 0;
    });
    leaving.add({ stream } as unknown as Connection);
  }
  await time.runUntil(leaving.gone(2000));
  return time.monotonicMs();
}

test('a shutdown waits for the last bytes of connections, and not a moment longer', async () => {
  assert.equal(await waited(), 0);
  assert.equal(await waited(0, 0), 0);
  assert.ok((await waited(0, 42, 17)) <= 50);
  assert.equal(await waited(5, 1e9), 2000);
});
