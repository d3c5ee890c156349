import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ReadSlots, waitingReadsMax } from './read-slots.ts';

const settle = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

test('streams whose reads hang leave slots for another one', async () => {
  const slots = new ReadSlots(64);
  const begun = [0, 0, 0];
  for (const i of begun.keys()) {
    const stream = {};
    for (let n = 0; n < 100; n++) void slots.run(stream, () => new Promise(() => begun[i]!++));
    await settle();
  }
  assert.deepEqual(begun, [32, 16, 8]);
  assert.equal(await slots.run({}, async () => 'read'), 'read');
});

test('more streams than slots all get their turn', async () => {
  const slots = new ReadSlots(4);
  const order: number[] = [];
  const streams = Array.from({ length: 10 }, (_, i) => ({ i }));
  await Promise.all(
    streams.flatMap((stream) =>
      Array.from({ length: 20 }, () =>
        slots.run(stream, () => settle().then(() => order.push(stream.i))),
      ),
    ),
  );
  assert.equal(new Set(order.slice(0, 20)).size, 10);
});

test('a stream has a limit of waiting reads', async () => {
  const [slots, stream] = [new ReadSlots(2), {}];
  for (let n = 0; n <= waitingReadsMax; n++) void slots.run(stream, () => new Promise(() => {}));
  await assert.rejects(slots.run(stream, settle), /too many reads/);
});
