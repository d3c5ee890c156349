import assert from 'node:assert/strict';
import { test } from 'node:test';
import { goJson, utf8FromLatin1 } from '../../base/go-json.ts';
import * as fc from '../../base/test-support/fast-check.ts';
import { SubjectsJson } from './subjects-json.ts';

test('subjects are printed as goJson prints a Map of them', async () => {
  const char = fc.oneof(
    fc.constantFrom('a', '.', '"', '\\', '<', '>', '&', '\x7f', '\x01', '\xc3\xa4', '\xe2\x80\xa8'),
    fc.integer({ min: 1, max: 255 }).map((code) => String.fromCharCode(code)),
  );
  const subject = fc.array(char, { minLength: 1, maxLength: 300 }).map((chars) => chars.join(''));
  const property = fc.property(
    fc.uniqueArray(fc.tuple(subject, fc.nat()), { selector: ([one]) => one, maxLength: 60 }),
    (subjects) => {
      const json = new SubjectsJson();
      let expected = '';
      for (const [one, msgs] of subjects) {
        const bytes = Buffer.from(`x${one}`, 'latin1');
        json.add(bytes, 1, bytes.length, msgs);
        expected += `${expected === '' ? '' : ','}${goJson(utf8FromLatin1(one))}:${msgs}`;
      }
      assert.equal(json.size, subjects.length);
      assert.equal(goJson({ all: json.end() }), `{"all":{${expected}}}`);
    },
  );
  await fc.assert(property, { numRuns: 300 });
});
