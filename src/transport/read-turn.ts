/**
 * Hot: how much one turn of the event loop reads. libuv reads a socket that has more up to 32 times, 2 MiB, before it
 * turns to the next: with a few publishers at full speed a turn took 10 ms and more, in which files that were synced, timers
 * and requests waited. So who reads when the turn has had enough rests until the next one. Measured with four publishers of
 * 16 KiB to a stream: a tenth more a second; four publishers to four subscribers, 128 B: 1.22 instead of 1.06 times nats-server.
 */

import { activity } from '../platform/activity.ts';
import { setImmediate } from '../platform/node/real-time.ts';
import { turnBudgetsMs } from '../platform/turn-budgets.ts';
import { readArea } from './read-area.ts';

/** Read in one turn before sockets rest. */
const turnBytesMax = 512 << 10;
/** The same for the time that it takes: some messages, such as rollups, cost far more than their size suggests. */
const turnMsMax = turnBudgetsMs.socketReads;
/** Smaller reads are not timed, because they are frequent and seldom long. */
export const timedBytesMin = 4 << 10;

/** A read that takes longer makes the next one half as large. A full one that takes less makes it twice as large. */
const readMs = { slow: 4, fast: 1 } as const;
/** The parts of the read area that a socket may read into, from the smallest to all of it. */
const targets = [16, 8, 4, 2, 1].map((part) =>
  readArea.target.subarray(0, readArea.capacity / part),
);

/** How much one socket reads at once. What is not read yet waits in the kernel. */
export class ReadSize {
  private step = 1;

  get target(): Buffer {
    return targets[this.step]!;
  }

  note(count: number, tookMs: number): void {
    if (tookMs > readMs.slow) this.step = Math.max(0, this.step - 1);
    else if (tookMs < readMs.fast && count === this.target.length)
      this.step = Math.min(this.step + 1, targets.length - 1);
  }
}

interface Reader {
  rest(): void;
  wake(): void;
}

let bytes = 0;
let ms = 0;
let resting: Reader[] = [];

/** Somebody has read so much. Turns that read little add up: then one rest is in vain, for every 512 KiB. */
export function noteRead(count: number, tookMs: number, reader: Reader): void {
  activity.reads++;
  bytes += count;
  ms += tookMs;
  if (bytes > turnBytesMax || ms > turnMsMax) restUntilNextTurn(reader);
}

function restUntilNextTurn(reader: Reader): void {
  reader.rest();
  if (resting.length === 0) setImmediate(wakeAll);
  resting.push(reader);
}

function wakeAll(): void {
  const readers = resting;
  resting = [];
  bytes = 0;
  ms = 0;
  for (const reader of readers) reader.wake();
}
