import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FairQueue } from './fair-queue.ts';

function queueOf(items: string): FairQueue<string, string> {
  const queue = new FairQueue<string, string>();
  for (const item of items.split(' ')) queue.push(item[0]!, item);
  return queue;
}

const drain = (queue: FairQueue<string, string>) =>
  Array.from({ length: queue.size }, () => queue.shift()).join(' ');

test('owners take turns, and the items of one owner keep their order', () => {
  const queue = queueOf('a1 a2 a3 b1 c1 b2');
  assert.equal(drain(queue), 'a1 b1 c1 a2 b2 a3');
  assert.deepEqual([queue.size, queue.shift(), queue.has('a')], [0, undefined, false]);
});

test('retain removes items from the middle of the lines', () => {
  const queue = queueOf('a1 a2 a3 b2 c1');
  assert.deepEqual(
    queue.retain((item) => !item.endsWith('2')),
    ['a2', 'b2'],
  );
  assert.equal(drain(queue), 'a1 c1 a3');
});
