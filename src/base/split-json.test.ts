import assert from 'node:assert/strict';
import { test } from 'node:test';
import { splitJson } from './split-json.ts';
import * as fc from './test-support/fast-check.ts';

function split(text: string) {
  const pieces = splitJson(text);
  for (let count = 1; ; count++) {
    const step = pieces.next();
    if (step.done) return { parts: step.value, count };
  }
}

test('gives the elements of a list and the members of an object', async () => {
  await fc.assert(
    fc.property(fc.array(fc.json()), fc.string(), (values, key) => {
      assert.deepEqual(split(` [${values.join()}]\n`).parts, values);
      const members = values.map((value) => `${JSON.stringify(key)}: ${value}`);
      assert.deepEqual(split(`{${members.join()}}`).parts, members);
    }),
  );
});

test('refuses a text whose brackets or quotes do not match', () => {
  for (const text of ['', '1', '[', '[1}', '[1]]', '[1],[2]', '["a]', '["a\\"]', '[[1]', 'x[1]'])
    assert.throws(() => split(text), /not one JSON list/, text);
});

test('takes many pieces for one large element', () => {
  assert.ok(split(`[[${'"a",'.repeat(100_000)}1]]`).count > 20);
});
