import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from '../../base/test-support/fast-check.ts';
import { Calls, callFrame } from './calls.ts';
import { Channel, type ChannelParts, createChannelMemory } from './channel.ts';

const frameBytesMax = 1000;
const sizes = {
  ringBytes: 8192,
  frameBytesMax,
  turnBytesMax: 4096,
  ringEarlyBytes: 1024,
  timedBytes: 512,
};

/** Two ends whose bells and turns wait in one list, from which a test picks in any order. */
function pair(onFrame: (end: number, ...frame: Parameters<ChannelParts['onFrame']>) => void) {
  const due: (() => void)[] = [];
  const later = (callback: () => void) => void due.push(callback);
  let bells = 0;
  const ends = createChannelMemory(sizes).map(
    (memory, i): Channel =>
      new Channel({
        memory,
        scheduler: { endOfTurn: later, yieldThen: later },
        ring() {
          bells++;
          later(() => ends[1 - i]!.wake());
        },
        onFrame: (...frame) => onFrame(i, ...frame),
      }),
  );
  const step = (choice: number) => due.splice(choice % due.length, 1)[0]?.();
  const settle = () => {
    while (due.length > 0) step(0);
  };
  return { ends: ends as [Channel, Channel], step, settle, bells: () => bells };
}

const pattern = Buffer.from(Array.from({ length: frameBytesMax + 300 }, (_, i) => (i * 7) % 251));

test('frames arrive whole and in order, however the turns of both threads interleave', async () => {
  const length = fc.oneof(fc.nat(100), fc.nat(frameBytesMax), fc.constant(frameBytesMax));
  const action = fc.record({
    from: fc.nat(1),
    length,
    steps: fc.array(fc.nat(), { maxLength: 1 }),
  });
  let wasFull = false;
  await fc.assert(
    fc.property(fc.array(action, { maxLength: 200, size: 'max' }), (actions) => {
      const expected: number[][] = [[], []];
      const { ends, step, settle } = pair((end, type, id, bytes, start, stop) => {
        assert.equal(id, expected[end]!.shift());
        assert.equal(type, 2 + (id % 200));
        assert.ok(
          bytes.subarray(start, stop).equals(pattern.subarray(id, id + actions[id]!.length)),
        );
      });
      actions.forEach(({ from, length, steps }, id) => {
        expected[1 - from]!.push(id);
        ends[from]!.send(2 + (id % 200), id, pattern, id, id + length);
        wasFull ||= ends[from]!.isFull;
        if (id % 3 === 0) steps.forEach(step);
      });
      settle();
      assert.deepEqual(expected, [[], []]);
    }),
  );
  assert.ok(wasFull);
});

test('a turn of small frames rings the bell once', () => {
  let count = 0;
  const { ends, settle, bells } = pair(() => count++);
  for (let i = 0; i < 500; i++) ends[0].send(2, i, pattern, 0, 2);
  settle();
  assert.deepEqual([count, bells()], [500, 1]);
});

test('senders that wait for space take turns', () => {
  const { ends, settle } = pair(() => {});
  const [channel] = ends;
  const served: string[] = [];
  const fill = (name: string, times: number): void => {
    served.push(name);
    while (!channel.isFull) channel.send(2, 0, pattern, 0, frameBytesMax);
    if (times > 1) channel.whenSpace(() => fill(name, times - 1));
  };
  fill('a', 3);
  channel.whenSpace(() => fill('b', 2));
  settle();
  assert.deepEqual(served, ['a', 'a', 'b', 'a', 'b']);
});

test('a call carries values larger than a ring, and errors', async () => {
  const functions = {
    reverse: (bytes: Buffer) => Buffer.from(bytes).reverse(),
    fail: () => Promise.reject(new Error('no')),
  };
  const errors = {
    encode: (error: unknown) => (error as Error).message,
    decode: (text: unknown) => new RangeError(String(text)),
  };
  const { ends, settle } = pair((end, type, ...frame) => {
    assert.equal(type, callFrame);
    calls[end]!.onFrame(...frame);
  });
  const calls = ends.map((end) => new Calls<typeof functions>(end, functions, errors));
  const large = Buffer.concat(Array.from({ length: 20 }, () => pattern));
  const results = Promise.allSettled([calls[0]!.call('reverse', large), calls[0]!.call('fail')]);
  settle();
  await new Promise(setImmediate);
  settle();
  const [reversed, failed] = await results;
  assert.ok(reversed.status === 'fulfilled' && reversed.value.equals(large.reverse()));
  assert.deepEqual(failed, { status: 'rejected', reason: new RangeError('no') });
});
