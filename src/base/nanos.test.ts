import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  decimalOf,
  millisOf,
  nanosToBigInt,
  nanosWithin,
  secondsOf,
  setNanos,
  setNanosFromBigInt,
} from './nanos.ts';
import * as fc from './test-support/fast-check.ts';

const times = fc.oneof(
  fc.bigInt({ min: 0n, max: 2n ** 63n - 1n }),
  fc
    .tuple(fc.integer({ min: 0, max: 9_223_372_035 }), fc.constantFrom(0, 1, 127, 999_999_999))
    .map(([s, n]) => BigInt(s) * 1_000_000_000n + BigInt(n)),
);

test('halves, seconds, nanoseconds and decimals agree with BigInt', async () => {
  await fc.assert(
    fc.property(times, (ns) => {
      const at = { hi: 0, lo: 0 };
      setNanosFromBigInt(at, ns);
      assert.equal(nanosToBigInt(at.hi, at.lo), ns);
      const seconds = secondsOf(at.hi, at.lo);
      const nanos = nanosWithin(at.hi, at.lo);
      assert.equal(BigInt(seconds), ns / 1_000_000_000n);
      assert.equal(BigInt(nanos), ns % 1_000_000_000n);
      assert.equal(decimalOf(at.hi, at.lo), String(ns));
      assert.ok(Math.abs(millisOf(at.hi, at.lo) - Number(ns) / 1e6) < 0.002);
      const again = { hi: 0, lo: 0 };
      setNanos(again, seconds, nanos);
      assert.deepEqual(again, at);
    }),
    { numRuns: 5000 },
  );
});
