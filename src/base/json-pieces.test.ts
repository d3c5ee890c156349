import assert from 'node:assert/strict';
import test from 'node:test';
import { goJson } from './go-json.ts';
import { JsonLater, jsonBody, jsonList, jsonPieces } from './json-pieces.ts';
import * as fc from './test-support/fast-check.ts';

test('pieces together are the text of the whole document', async () => {
  const members = fc.dictionary(fc.string(), fc.jsonValue());
  const property = fc.property(
    ...[fc.nat(300), fc.nat(2), members, fc.jsonValue(), fc.constantFrom(0, 2)],
    (count, inside, before, value, indent) => {
      const { list: _, ...head } = before as Record<string, unknown>;
      const entries = Array.from({ length: count }, (_unused, i) => i);
      const own = entries.slice(0, inside);
      const itemOf = (entry: number) => ({ entry, value, none: undefined, text: '\n<]}' });
      const plain = entries.map((entry) => ({ ...itemOf(entry), own: own.map(itemOf) }));
      const long = jsonList(entries, (entry) => ({
        ...itemOf(entry),
        own: jsonList(own, itemOf) ?? [],
      }));
      const whole = goJson({ ...head, more: { list: plain }, end: 1 }, indent);
      const document = { ...head, more: { list: long ?? [] }, end: 1 };
      const body = jsonBody(document, indent);
      assert.equal(typeof body === 'string' ? body : [...body].join(''), whole);
      assert.equal(typeof body === 'string', count * (1 + Math.min(count, inside)) < 128);
      assert.equal(goJson(document, indent), whole);
    },
  );
  await fc.assert(property, { numRuns: 30 });
});

test('items with and without lists may follow each other in any order', async () => {
  const property = fc.property(fc.array(fc.nat(2)), fc.constantFrom(0, 2), (kinds, indent) => {
    const itemOf = (kind: number) => [undefined, { a: 1n }, { b: jsonList([1], String) }][kind];
    const document = { list: jsonList([...kinds, ...kinds, 0], itemOf) };
    assert.equal([...jsonPieces(document, indent)].join(''), goJson(document, indent));
  });
  await fc.assert(property);
});

test('an item is made when its piece is asked for', () => {
  let made = 0;
  const body = jsonBody({ list: jsonList(new Array(1000).fill(0), () => ++made) });
  assert.ok(made > 0 && made <= 256);
  const before = made;
  const pieces = (body as Iterable<string>)[Symbol.iterator]();
  for (let i = 0; i < 3; i++) pieces.next();
  assert.ok(made > before && made <= before + 128);
});

test('what has to be gathered first is gathered in steps', () => {
  const later = new JsonLater(function* () {
    yield;
    yield;
    return { list: jsonList([1, 2], (one) => one) };
  });
  assert.deepEqual([...jsonPieces({ a: later, b: 1 })], ['', '', '{"a":{"list":[1,2]},"b":1}']);
});

test('an empty list is left out', () => {
  assert.equal(
    jsonList([], () => 1),
    undefined,
  );
});
