import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { goJsonProblem, scanGoJsonValue } from './go-json-problem.ts';
import * as fc from './test-support/fast-check.ts';

describe('goJsonProblem', () => {
  // Each pair as Go 1.27 answers it.
  const cases: [string, string | undefined][] = [
    ['{}', undefined],
    ['', 'unexpected end of JSON input'],
    ['{', 'unexpected end of JSON input'],
    ['x', "invalid character 'x' looking for beginning of value"],
    ["'", "invalid character '\\'' looking for beginning of value"],
    ['{x', "invalid character 'x' looking for beginning of object key string"],
    ['{"a"x', "invalid character 'x' after object key"],
    ['{"a":1"', "invalid character '\"' after object key:value pair"],
    ['{"a":1,}', "invalid character '}' looking for beginning of object key string"],
    ['[1 2]', "invalid character '2' after array element"],
    ['[1,]', "invalid character ']' looking for beginning of value"],
    ['"\n"', "invalid character '\\n' in string literal"],
    ['"\\q"', "invalid character 'q' in string escape code"],
    ['"\\u00g0"', "invalid character 'g' in \\u hexadecimal character escape"],
    ['-x', "invalid character 'x' in numeric literal"],
    ['1.x', "invalid character 'x' after decimal point in numeric literal"],
    ['1ex', "invalid character 'x' in exponent of numeric literal"],
    ['01', "invalid character '1' after top-level value"],
    ['trux', "invalid character 'x' in literal true (expecting 'e')"],
    ['\xce', "invalid character '\\xce' looking for beginning of value"],
    ['\xc3\x8e', "invalid character '\u00ce' looking for beginning of value"],
  ];
  for (const [text, problem] of cases) {
    test(JSON.stringify(text), () => assert.equal(goJsonProblem(text), problem));
  }
  test('deep nesting ends', () => {
    assert.equal(goJsonProblem('['.repeat(100_000)), 'exceeded max depth');
    const nested = (depth: number) => '['.repeat(depth) + ']'.repeat(depth);
    assert.equal(goJsonProblem(nested(10_000)), undefined);
    assert.equal(goJsonProblem(nested(10_001)), 'exceeded max depth');
  });
  test('accepts exactly what JSON.parse accepts', async () => {
    const pieces = [
      '{',
      '}',
      '[',
      ']',
      ',',
      ':',
      '"a"',
      '"\\n"',
      '1',
      '-0.5e1',
      'true',
      'null',
      ' ',
    ];
    const text = fc.oneof(
      fc.array(fc.constantFrom(...pieces), { maxLength: 12 }).map((parts) => parts.join('')),
      fc.json(),
    );
    await fc.assert(
      fc.property(text, (json) => {
        // Behind another value, only the scanner looks at it.
        const scanned = scanGoJsonValue(`0 ${json}`, 1);
        const isWhole = typeof scanned === 'object' && scanned.end === json.trimEnd().length + 2;
        assert.equal(isWhole, parses(json), json);
        assert.equal(goJsonProblem(json) === undefined, parses(json), json);
        if (isWhole)
          assert.deepEqual(scanGoJsonValue(json, 0), {
            start: scanned.start - 2,
            end: scanned.end - 2,
          });
      }),
      { numRuns: 3000 },
    );
  });
});

function parses(json: string): boolean {
  try {
    JSON.parse(json);
    return true;
  } catch {
    return false;
  }
}
