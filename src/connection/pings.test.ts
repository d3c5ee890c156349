import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRandom } from '../platform/sim/sim-random.ts';
import { SimTime } from '../platform/sim/sim-time.ts';
import { SimTrace } from '../platform/sim/sim-trace.ts';
import type { Connection } from './connection.ts';
import { connectionKinds } from './kinds.ts';
import { Pings } from './pings.ts';

/** A client that was heard of a moment ago, and how often it was pinged. */
function silentClient() {
  const random = new SimRandom(1);
  const time = new SimTime(random, new SimTrace());
  const sent: number[] = [];
  const connection = {
    closed: false,
    kind: connectionKinds.client,
    kindName: 'Client',
    link: null,
    rttMs: 1,
    host: { clock: time, timers: time, random },
    timing: { pingIntervalMs: 1000, firstPingMs: 100, maxPingsOut: 2 },
    lastInMs: time.nowMs(),
    after: (ms: number, callback: () => void) => time.after(ms, callback),
    logDebug() {},
    send() {},
    sendPing: () => {
      pings.onSent();
      sent.push(time.monotonicMs());
    },
    close() {
      connection.closed = true;
    },
  };
  const pings = new Pings(connection as unknown as Connection);
  return { time, connection, pings, sent };
}

test('a client that left is noticed in time, though the wall clock was set back', () => {
  const { time, connection, pings, sent } = silentClient();
  pings.onSent();
  pings.onPong();
  pings.start();
  time.jumpWallClock(-3_600_000);
  time.runSync(5000);
  assert.deepEqual(sent, [1000, 2000]);
  assert.equal(connection.closed, true);
});
