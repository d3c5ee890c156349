import assert from 'node:assert/strict';
import test from 'node:test';
import { goJson, utf8FromLatin1 } from './go-json.ts';
import * as fc from './test-support/fast-check.ts';

test('escapes what Go escapes and nothing else', () => {
  assert.equal(
    goJson('<a>&\u2028\u2029"\\\n\u0001\u007fé'),
    '"\\u003ca\\u003e\\u0026\\u2028\\u2029\\"\\\\\\n\\u0001\u007fé"',
  );
  assert.equal(goJson('\\ud800 as text'), '"\\\\ud800 as text"');
});

test('prints 64-bit integers, leaves undefined out, sorts maps', () => {
  const map = new Map([
    ['b', 1],
    ['10', 2],
    ['9', 3],
    ['__proto__', 4],
  ]);
  const value = { big: 9223372036854775807n, none: undefined, list: [], empty: new Map(), map };
  assert.equal(
    goJson(value),
    '{"big":9223372036854775807,"list":[],"empty":{},"map":{"10":2,"9":3,"__proto__":4,"b":1}}',
  );
});

test('maps of texts are sorted, and a value with bigints or maps is not changed', () => {
  const mapOf = (...keys: string[]) => new Map(keys.map((key) => [key, '<']));
  const make = () => ({ n: [2n ** 53n + 1n], m: [-5n, mapOf('b', '__proto__'), mapOf('9', '10')] });
  const value = make();
  assert.equal(
    goJson(value).replaceAll('\\u003c', ''),
    '{"n":[9007199254740993],"m":[-5,{"__proto__":"","b":""},{"10":"","9":""}]}',
  );
  const small = { list: [7n], map: mapOf() };
  assert.equal(goJson(small), '{"list":[7],"map":{}}');
  assert.deepEqual([value, small], [make(), { list: [7n], map: mapOf() }]);
});

test('a text that looks like a marked number stays a text', () => {
  assert.equal(goJson({ name: '\u0000n:5' }), '{"name":"\\u0000n:5"}');
});

test('indents as JSON.stringify does', async () => {
  await fc.assert(
    fc.property(fc.jsonValue(), fc.constantFrom(0, 2, 3), (value, indent) => {
      assert.deepEqual(JSON.parse(goJson(value, indent)), JSON.parse(JSON.stringify(value)));
    }),
  );
  const value = { a: [1, { b: [] }], c: {} };
  assert.equal(goJson(value, 2), JSON.stringify(value, null, 2));
});

test('an ordinary value is printed as the same one with 64-bit integers, at any depth', async () => {
  const widened = (value: unknown): unknown =>
    JSON.parse(JSON.stringify(value), (_key, one) =>
      Number.isSafeInteger(one) ? BigInt(one) : one,
    );
  const texts = fc.string({ unit: fc.constantFrom(...'a<&\n"\\ud8\u2028é', '\udc80') });
  const values = fc.array(fc.tuple(fc.integer(), fc.dictionary(texts, fc.oneof(texts, fc.nat()))));
  await fc.assert(
    fc.property(values, fc.constantFrom(0, 2), (value, indent) => {
      assert.equal(goJson([1n, { value }], indent), goJson(widened([1, { value }]), indent));
      // An integer that no number holds makes its containers be printed member by member.
      const large = goJson([{ n: 2n ** 53n, value }], indent);
      assert.equal(large, goJson([{ n: 2 ** 53, value }], indent));
    }),
  );
});

test('bytes that are no UTF-8 print as one U+FFFD each', () => {
  assert.equal(goJson(utf8FromLatin1('a\xff\xc3\xa9\xe2\x82')), '"a\ufffdé\ufffd\ufffd"');
  assert.equal(goJson(utf8FromLatin1('\xef\xbf\xbd')), '"\ufffd"');
  assert.equal(goJson(utf8FromLatin1('\xed\xa0\x80')), '"\ufffd\ufffd\ufffd"');
});

test('what an application adds to all objects is not printed', (t) => {
  Object.assign(Object.prototype, { added: 1 });
  t.after(() => Reflect.deleteProperty(Object.prototype, 'added'));
  assert.equal(goJson({ own: {} }), '{"own":{}}');
});
