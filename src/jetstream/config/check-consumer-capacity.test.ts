import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isFilterUnique, type Neighbour } from './check-consumer-capacity.ts';

const consumer = (name: string, filter_subjects: string[]): Neighbour => ({
  name,
  config: { name, filter_subjects } as Neighbour['config'],
});

test('the filters of two consumers of a work queue are not compared each with each', (t) => {
  const many = (filter: (i: number) => string) => Array.from({ length: 200 }, (_, i) => filter(i));
  const own = consumer(
    'A',
    many((i) => `t.*.u${i}.x`),
  );
  const others = [
    own,
    consumer(
      'B',
      many((i) => `t.${i}.*`),
    ),
  ];
  const split = t.mock.method(String.prototype, 'split');
  const isUnique = isFilterUnique(own.config, others);
  const splits = split.mock.callCount();
  t.mock.restoreAll();
  assert.ok(isUnique);
  assert.ok(splits < 2000, `${splits} splits`);
  assert.ok(!isFilterUnique(own.config, [...others, consumer('C', ['t.7.u8.x'])]));
  assert.ok(!isFilterUnique(own.config, [...others, consumer('C', [])]));
});
