/** Each list of the fields of a configuration has the same fields, so that none of them drops one that the others know. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { GoShape, GoStructValue, GoType } from '../../base/go-struct-decode.ts';
import { consumerFields } from '../../options/rows/consumer-fields.ts';
import type { Field } from '../../options/rows/definition-fields.ts';
import { streamFields } from '../../options/rows/stream-fields.ts';
import { consumerConfigShape, streamConfigShape } from './config-shapes.ts';
import { consumerConfigOf, streamConfigOf } from './decode-config.ts';

/** Every field is set. Only the structure matters, so all plain values are the same. */
function sampleOf({ fields }: GoShape): GoStructValue {
  return Object.fromEntries(fields.map(({ key, type }) => [key, valueFor(type)]));
}

function valueFor(type: GoType): unknown {
  if (typeof type === 'string') return 'x';
  if ('struct' in type) return sampleOf(type.struct);
  if ('list' in type) return [valueFor(type.list)];
  return 'map' in type ? new Map([['x', 'x']]) : 'x';
}

function pathsOf(value: unknown, prefix = ''): string[] {
  if (typeof value !== 'object' || value === null || value instanceof Map) return [prefix];
  return Object.entries(value)
    .flatMap(([key, member]) => pathsOf(member, `${prefix}/${key}`))
    .sort();
}

const kinds = [
  ['stream', streamConfigShape, streamConfigOf],
  ['consumer', consumerConfigShape, consumerConfigOf],
] as const;

for (const [kind, shape, configOf] of kinds) {
  test(`config-shapes.ts and decode-config.ts list the same fields of a ${kind}, at every depth`, () => {
    const sample = sampleOf(shape);
    assert.deepEqual(pathsOf(configOf(sample)), pathsOf(sample));
  });
}

function undeclarable(shape: GoShape, declarable: readonly Field[]): string[] {
  const keys = declarable.flatMap((one) => one.keys);
  return shape.fields.map(({ key }) => key).filter((key) => !keys.includes(key));
}

test('every field can be declared in the configuration, except those that only a running server sets', () => {
  assert.deepEqual(undeclarable(streamConfigShape, streamFields), ['sealed']);
  assert.deepEqual(undeclarable(consumerConfigShape, consumerFields), ['direct', 'sourcing']);
});
