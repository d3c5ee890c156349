import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseDuration } from './duration.ts';
import { parseFreeDuration } from './free-duration.ts';
import * as fc from './test-support/fast-check.ts';

test("each of Go's durations means the same", async () => {
  const texts = fc.stringMatching(
    /^[+-]?((\d{1,4}|\d{0,3}\.\d{1,12}|\d\.)(ns|us|µs|μs|ms|s|m|h)){1,4}$/,
  );
  await fc.assert(fc.property(texts, (text) => parseFreeDuration(text) === parseDuration(text)));
  for (const text of ['0', '-0', '+0', '-9223372036854775808ns'])
    assert.equal(parseFreeDuration(text), parseDuration(text));
});

test('longer units and spaces are read, and unclear texts are not', () => {
  for (const text of ['1w', '7d', ' 7 Days ', '6d 24h', '6.5d12h', '167 hrs 60 min'])
    assert.equal(parseFreeDuration(text), parseDuration('168h'), text);
  for (const text of ['', '30', '1h 30', '3M', '1 month', '1d-1h', '- 1s', '1,5h', '.s', '300y'])
    assert.equal(parseFreeDuration(text), undefined, text);
});
