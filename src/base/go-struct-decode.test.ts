import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  decodeLeniently,
  decodeRequest,
  decodeStrictly,
  embedded,
  field,
  type GoShape,
  goEnum,
  goTime,
} from './go-struct-decode.ts';

const inner: GoShape = { name: 'Inner', fields: [field('name', 'string'), field('size', 'int')] };
const shape: GoShape = {
  name: 'Outer',
  fields: [
    ...embedded({
      name: 'Base',
      fields: [field('max', 'int64'), field('subjects', { list: 'string' })],
    }),
    field('wait', 'time.Duration'),
    field('seq', 'uint64'),
    field('kind', goEnum({ a: 'a', b: 'b' })),
    field('at', goTime),
    field('inner', { struct: inner, pointer: true }),
    field('more', { list: { struct: inner, pointer: true } }),
    field('metadata', { map: 'string' }),
    field('on', 'bool'),
  ],
};

const strictly = (text: string) => decodeStrictly(Buffer.from(text), shape);

test('values keep all their digits, and keys match in any case', () => {
  assert.deepEqual(
    strictly(
      '{"MAX":9223372036854775807,"seq":18446744073709551615,"wait":-1,"subjects":["a",null],' +
        '"inner":{"Name":"x\\u00e9"},"more":[{"size":7},null],"metadata":{"k":"v"},"on":true}',
    ),
    {
      max: 9223372036854775807n,
      seq: 18446744073709551615n,
      wait: -1n,
      subjects: ['a', ''],
      inner: { name: 'xé' },
      more: [{ size: 7 }, undefined],
      metadata: new Map([['k', 'v']]),
      on: true,
    },
  );
});

test('nothing, null and several values are taken as Go takes them', () => {
  assert.deepEqual(strictly(''), {});
  assert.deepEqual(strictly(' \n'), {});
  assert.deepEqual(strictly('{"on":true,"max":1,"inner":null}'), {
    on: true,
    max: 1n,
    inner: undefined,
  });
  assert.deepEqual(strictly('{"max":1} {"max":2}'), { max: 2n });
  assert.deepEqual(decodeLeniently(Buffer.from('{"bogus":[1,{"x":"]"}],"max":3}'), shape), {
    max: 3n,
  });
  assert.deepEqual(decodeRequest(Buffer.from('{"bogus":1,"max":3}'), shape, false), { max: 3n });
});

/** Recorded from nats-server with structs of the same make. */
const errors: [json: string, error: string][] = [
  ['{', 'unexpected EOF'],
  ['}', "invalid character '}' looking for beginning of value at offset 1"],
  ['{"max":1}x', "invalid character 'x' looking for beginning of value at offset 10"],
  ['[]', 'json: cannot unmarshal array into Go value of type server.Outer'],
  ['{"bogus":1}', 'json: unknown field "bogus"'],
  ['{"inner":{"bogus":1}}', 'json: unknown field "bogus"'],
  ['{"max":1.5}', 'json: cannot unmarshal number 1.5 into Go struct field Outer.max of type int64'],
  ['{"seq":-1}', 'json: cannot unmarshal number -1 into Go struct field Outer.seq of type uint64'],
  ['{"on":1}', 'json: cannot unmarshal number into Go struct field Outer.on of type bool'],
  [
    '{"subjects":"a"}',
    'json: cannot unmarshal string into Go struct field Outer.subjects of type []string',
  ],
  ['{"subjects":[1]}', 'json: cannot unmarshal number into Outer.subjects.0 of type string'],
  [
    '{"inner":1}',
    'json: cannot unmarshal number into Go struct field Outer.inner of type server.Inner',
  ],
  [
    '{"inner":{"size":""}}',
    'json: cannot unmarshal string into Go struct field Outer.inner.size of type int',
  ],
  [
    '{"more":{}}',
    'json: cannot unmarshal object into Go struct field Outer.more of type []*server.Inner',
  ],
  ['{"more":[1]}', 'json: cannot unmarshal number into Outer.more.0 of type server.Inner'],
  [
    '{"metadata":[]}',
    'json: cannot unmarshal array into Go struct field Outer.metadata of type map[string]string',
  ],
  [
    '{"metadata":{"a":1}}',
    'json: cannot unmarshal number into Go struct field Outer.metadata.a of type string',
  ],
  ['{"kind":"c"}', 'can not unmarshal "\\"c\\""'],
  ['{"kind":null}', 'can not unmarshal "null"'],
  ['{"max":"","kind":"c"}', 'can not unmarshal "\\"c\\""'],
  [
    '{"max":"","bogus":1}',
    'json: cannot unmarshal string into Go struct field Outer.max of type int64',
  ],
  ['{"at":1}', 'json: cannot unmarshal number into Go struct field Outer.at of type time.Time'],
  ['{"at":"x"}', 'parsing time "x" as "2006-01-02T15:04:05Z07:00": cannot parse "x" as "2006"'],
  [
    '{"at":"2020-01-01"}',
    'parsing time "2020-01-01" as "2006-01-02T15:04:05Z07:00": cannot parse "" as "T"',
  ],
  ['{"at":"2020-13-01T00:00:00Z"}', 'parsing time "2020-13-01T00:00:00Z": month out of range'],
  ['{"at":"2020-02-30T00:00:00Z"}', 'parsing time "2020-02-30T00:00:00Z": day out of range'],
];

test('what is wrong is told as Go tells it', () => {
  for (const [json, message] of errors) assert.throws(() => strictly(json), { message }, json);
});

test('times are printed as Go prints them again', () => {
  const at = (text: string) => strictly(`{"at":"${text}"}`).at;
  assert.equal(at('2020-01-02T03:04:05Z'), '2020-01-02T03:04:05Z');
  assert.equal(at('2020-01-02T03:04:05.1200+00:00'), '2020-01-02T03:04:05.12Z');
  assert.equal(at('2020-01-02T03:04:05.1234567891+02:00'), '2020-01-02T03:04:05.123456789+02:00');
});
