/** The wake-up protocol, on rings that hold two frames, in every order of the threads' steps. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Channel, type ChannelParts } from './channel.ts';
import { Congestion } from './congestion.ts';
import { type Grain, playAllInterleavings } from './test-support/interleavings.ts';
import type { ThreadParts, ThreadProgram } from './test-support/replayed-thread.ts';

const sizes = {
  ringBytes: 32,
  frameBytesMax: 8,
  turnBytesMax: 8,
  ringEarlyBytes: 16,
  timedBytes: 8,
};

/** The lengths of the frames between the main thread and one worker. */
interface Traffic {
  readonly down: readonly number[];
  readonly up: readonly number[];
  /** The main thread sends `down` when it has read the worker's first frame, and not by itself. */
  readonly isResponse?: boolean;
}

const bytesOf = (id: number, length: number): Buffer => Buffer.alloc(length, id + 1);

/** One end of a channel. It writes the ring and rings the bell with the number `own`, and its partner has `own ^ 1`. */
function endOf(
  { rings, scheduler, ring }: ThreadParts,
  own: number,
  lengths: { sent: readonly number[]; expected: readonly number[] },
  more: Pick<ChannelParts, 'congestion'> & { isResponse?: boolean | undefined } = {},
) {
  const sendAll = (): void => {
    for (const [id, length] of lengths.sent.entries()) end.channel.send(2, id, bytesOf(id, length));
  };
  const end = {
    received: 0,
    sendAll,
    isDone: (): boolean => end.received === lengths.expected.length,
    channel: new Channel({
      memory: { outbound: rings[own]!, inbound: rings[own ^ 1]!, sizes },
      scheduler,
      congestion: more.congestion,
      ring: () => ring(own),
      onFrame(_type, id, bytes, start, stop): void {
        assert.equal(id, end.received++);
        assert.ok(bytes.subarray(start, stop).equals(bytesOf(id, lengths.expected[id]!)));
        if (more.isResponse && id === 0) sendAll();
      },
    }),
  };
  if (!more.isResponse && lengths.sent.length > 0) scheduler.yieldThen(sendAll);
  return end;
}

function play(grain: Grain, ...workers: Traffic[]): void {
  const main: ThreadProgram = {
    writes: workers.map((_, i) => 2 * i),
    bells: workers.map((_, i) => 2 * i + 1),
    start(parts) {
      const congestion = new Congestion();
      const ends = workers.map(({ down, up, isResponse }, i) =>
        endOf(parts, 2 * i, { sent: down, expected: up }, { congestion, isResponse }),
      );
      return {
        state: ends,
        onBell: (bell) => ends[bell >> 1]!.channel.wake(),
        isDone: () => ends.every((end) => end.isDone()),
      };
    },
  };
  const others = workers.map(
    ({ down, up }, i): ThreadProgram => ({
      writes: [2 * i + 1],
      bells: [2 * i],
      start(parts) {
        const end = endOf(parts, 2 * i + 1, { sent: up, expected: down });
        return { state: end, onBell: () => end.channel.wake(), isDone: end.isDone };
      },
    }),
  );
  const ringSizes = workers.flatMap(() => [sizes.ringBytes, sizes.ringBytes]);
  const states = playAllInterleavings([main, ...others], ringSizes, grain);
  assert.ok(states > 50, `only ${states} states`);
}

test('a reader that falls asleep misses no frame, and a writer that waits gets space', () => {
  play('access', { down: [8, 8, 8, 8], up: [] });
});

test('frames of different lengths pass the end of the ring', () => {
  play('access', { down: [0, 8, 8, 0, 3, 0], up: [] });
});

test('one bell stands for new frames and for free space', () => {
  play('access', { down: [8, 8, 8], up: [8] });
});

// The congestion lives in the main thread alone, so it is enough to interleave whole tasks from here on.
test('both rings of a channel are full at once', () => {
  play('task', { down: [8, 8, 8], up: [8, 8, 8] });
});

test('the input of one worker is read again when the ring to another has space', () => {
  play('task', { down: [], up: [8] }, { down: [8, 8, 8], up: [] });
});

test('the rings to two workers are full, and get space in either order', () => {
  play('task', { down: [8, 8, 8], up: [8] }, { down: [8, 8, 8], up: [] });
});

test('input that was held back causes the next congestion', () => {
  play(
    'task',
    { down: [8, 8, 8], up: [8], isResponse: true },
    { down: [8, 8, 8], up: [8], isResponse: true },
  );
});
