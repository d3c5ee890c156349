/**
 * Hot: limits how much one turn of the event loop reads. libuv reads a busy socket up to 32 times, 2 MiB, before it turns to the
 * next. Without a limit, a few publishers at full speed make a turn last 10 ms and more, while completed syncs, timers and
 * requests wait. So a socket that reads after the turn's budget is spent is paused until the next turn. With four publishers of
 * 16 KiB to a stream, the limit is worth a tenth more messages a second. Four publishers to four subscribers at 128 B reach 1.22
 * times nats-server's rate with it, and 1.06 times without.
 */

import { activity } from '../platform/activity.ts';
import { setImmediate } from '../platform/node/real-time.ts';
import { turnBudgetsMs } from '../platform/turn-budgets.ts';
import { readArea } from './read-area.ts';

/** The most bytes that are read in one turn before the sockets are paused. */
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

/** Records a read. Small turns add up, so there is one needless pause for every 512 KiB. */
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
