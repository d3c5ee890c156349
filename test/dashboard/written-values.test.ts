import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from '../../src/base/test-support/fast-check.ts';
import { formattedJson } from '../../src/dashboard/client/json-text.ts';
import {
  durationText,
  parseCount,
  parseDuration,
  parseSize,
  parseTime,
  sizeText,
} from '../../src/dashboard/client/quantities.ts';

const seed = { seed: 1 };

function check(parse: (text: string) => number, good: Record<string, number>, bad: string[]): void {
  for (const [text, value] of Object.entries(good)) assert.equal(parse(text), value, text);
  for (const text of bad) assert.throws(() => parse(text), /write it as/, text);
}

test('durations, sizes and counts are read as people write them, or refused', () => {
  check(
    parseDuration,
    {
      '30s': 30e9,
      '1h30m': 5400e9,
      ' 1.5 Hours ': 5400e9,
      '2 days 1min': 172_860e9,
      '250ms': 25e7,
      0: 0,
    },
    ['', '30', '1h 30', '-1s', '1,5h', '3M', '1 month', '0.1ns', '300y', '1e3s'],
  );
  check(
    parseSize,
    { '10GiB': 10 * 2 ** 30, '1.5 mb': 1.5 * 2 ** 20, '2K': 2000, '64 Ki': 65_536, 512: 512 },
    ['', 'GB', '-1', '1,5 GB', '0.2', '1 GB 2 MB', '9999999 TB'],
  );
  check(parseCount, { 5: 5, '5k': 5000, '1.5M': 1_500_000, '10,000': 10_000 }, [
    '1.000',
    '1,5',
    '-1',
    'x',
  ]);
});

test('what a form shows is read back as the same number', async () => {
  assert.deepEqual(
    [durationText(129_600e9), sizeText(2 ** 26), sizeText(5e9)],
    ['1d 12h', '64 MiB', '5 G'],
  );
  const isKept = (n: number) =>
    parseDuration(durationText(n)) === n && parseSize(sizeText(n)) === n;
  await fc.assert(fc.property(fc.maxSafeNat(), isKept), seed);
});

test('a time is a span before now, a time of today, or a date', () => {
  const now = new Date(2026, 4, 17, 12, 0);
  const at = (...parts: [number, number, number, number]) => new Date(2026, ...parts).getTime();
  check(
    (text) => parseTime(text, now).getTime(),
    {
      '15m ago': at(4, 17, 11, 45),
      '1h': at(4, 17, 11, 0),
      '9:05': at(4, 17, 9, 5),
      '2026-01-02': at(0, 2, 0, 0),
      '2026-01-02 14:30:00': at(0, 2, 14, 30),
      '2026-01-02T14:30:00.5+02:00': Date.UTC(2026, 0, 2, 12, 30, 0, 500),
    },
    ['', '15', '25:00', '2026-02-31', '01/02/2026', 'yesterday'],
  );
});

test('JSON is laid out, and nothing but its white space changes', async () => {
  assert.equal(
    formattedJson('{"b":12345678901234567890,"1":[ ],"b":"\\" {,"}'),
    '{\n  "b": 12345678901234567890,\n  "1": [],\n  "b": "\\" {,"\n}',
  );
  for (const text of ['{"a":', '12', 'plain', '']) assert.equal(formattedJson(text), undefined);
  const isAsUsual = (value: unknown) =>
    formattedJson(JSON.stringify([value])) === JSON.stringify([value], null, 2);
  await fc.assert(fc.property(fc.jsonValue({ maxDepth: 5 }), isAsUsual), seed);
  assert.ok(formattedJson('['.repeat(3000) + ']'.repeat(3000))!.length < 6000 * 40);
});
