import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseRfc3339, rfc3339, zeroTimeText } from './rfc3339.ts';
import * as fc from './test-support/fast-check.ts';

test('what is printed is read back', async () => {
  const times = fc.bigInt({ min: -62_135_596_800_000_000_000n, max: 2n ** 63n - 1n });
  await fc.assert(fc.property(times, (ns) => assert.equal(parseRfc3339(rfc3339(ns)), ns)));
  assert.equal(rfc3339(-62_135_596_800_000_000_000n), zeroTimeText);
});

test('zones and decimals count', () => {
  assert.equal(parseRfc3339('1970-01-01T01:00:00.5+01:00'), 500_000_000n);
  assert.equal(parseRfc3339('1969-12-31T23:59:59.000000001Z'), -999_999_999n);
  assert.equal(rfc3339(1_000_000_010n), '1970-01-01T00:00:01.00000001Z');
});

test('what is no time is refused', () => {
  for (const text of [
    '',
    '2024-02-30T00:00:00Z',
    '2024-01-01 00:00:00Z',
    '2024-01-01T25:00:00Z',
    '2024-01-01T00:60:00Z',
    '2024-01-01T00:00:60Z',
    '2024-01-01T00:00:00',
    '2024-01-01T00:00:00+24:00',
  ]) {
    assert.equal(parseRfc3339(text), undefined, text);
  }
});
