import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RateLimit } from '../../auth/rate-limit.ts';
import { simPlatform } from '../../platform/sim/sim.ts';
import { TokenBucket, type Waiter } from './token-bucket.ts';

function setUp(limit: Partial<RateLimit>) {
  const { time } = simPlatform(1, { buffer: Buffer.alloc(0), headroom: 0, capacity: 0 });
  const whole = { msgsPerSecond: 0, bytesPerSecond: 0, burstMs: 1000, ...limit };
  return { time, bucket: new TokenBucket(whole, { clock: time, timers: time }) };
}

const stranger: Waiter = { onTurn() {} };

/** Sends messages for as long as the bucket admits them, and returns their number. */
function drain(bucket: TokenBucket, bytes: number, nowMs: number, waiter = stranger): number {
  let count = 0;
  for (; count < 1000 && bucket.admits(waiter, nowMs); count++) bucket.charge(bytes, nowMs);
  return count;
}

/** A full bucket admits `atOnce` messages, then asks for `waitMs`, and admits `later` more after half a second. */
const cases: [
  string,
  Partial<RateLimit>,
  bytes: number,
  atOnce: number,
  waitMs: number,
  later: number,
][] = [
  ['a second of messages', { msgsPerSecond: 10 }, 1, 10, 100, 5],
  ['a longer burst', { msgsPerSecond: 10, burstMs: 3000 }, 1, 30, 100, 5],
  ['a burst shorter than the pause', { msgsPerSecond: 10, burstMs: 200 }, 1, 2, 100, 2],
  ['a burst shorter than one message', { msgsPerSecond: 1, burstMs: 10 }, 1, 1, 1000, 0],
  ['the last bytes admit a whole message', { bytesPerSecond: 1000 }, 300, 4, 200, 2],
  ['a message larger than the burst leaves a debt', { bytesPerSecond: 1000 }, 5000, 1, 4000, 0],
  ['the messages run out first', { msgsPerSecond: 2, bytesPerSecond: 1000 }, 1, 2, 500, 1],
  ['the bytes run out first', { msgsPerSecond: 100, bytesPerSecond: 1000 }, 600, 2, 200, 1],
];

for (const [name, limit, bytes, atOnce, waitMs, later] of cases) {
  test(`allowance: ${name}`, () => {
    const { bucket } = setUp(limit);
    assert.equal(drain(bucket, bytes, 0), atOnce);
    assert.equal(bucket.waitMs(0), waitMs);
    assert.equal(bucket.refillMs(0), waitMs + bucket.limit.burstMs);
    assert.equal(drain(bucket, bytes, 500), later);
    assert.equal(drain(bucket, bytes, 3_600_000), atOnce, 'an hour saves no more than the burst');
  });
}

test('waiters take turns in order, nobody passes them, and one that has left gets no turn', () => {
  const { bucket, time } = setUp({ msgsPerSecond: 10 });
  drain(bucket, 1, time.monotonicMs());
  let order = '';
  const waiters = ['a', 'b', 'c'].map((name) => {
    const waiter: Waiter = {
      onTurn() {
        order += name.repeat(drain(bucket, 1, time.monotonicMs(), waiter));
        bucket.enqueue(waiter);
      },
    };
    bucket.enqueue(waiter);
    return waiter;
  });
  assert.equal(bucket.admits(stranger, time.monotonicMs() + 5000), false);
  bucket.dequeue(waiters[1]!);
  time.runSync(1050);
  assert.match(order, /^(ac){4,5}a?$|^(ca){4,5}c?$/);
  for (const waiter of waiters) bucket.dequeue(waiter);
  order = '';
  time.runSync(1000);
  assert.equal(order, '');
  assert.equal(bucket.admits(stranger, time.monotonicMs()), true);
});
