/**
 * Hot: how much one turn of the event loop reads. libuv reads a socket that has more up to 32 times, 2 MiB, before it
 * turns to the next: with a few publishers at full speed a turn took 10 ms and more, in which files that were synced, timers
 * and requests waited. So who reads when the turn has had enough rests until the next one. Measured with four publishers of
 * 16 KiB to a stream: a tenth more a second; four publishers to four subscribers, 128 B: 1.22 instead of 1.06 times nats-server.
 */
import { activity } from '../platform/activity.ts';

/** Read in one turn before sockets rest. */
const turnBytesMax = 512 << 10;
/** The same for the time that it takes: some messages, such as rollups, cost far more than their size suggests. */
const turnMsMax = 10;
/** Smaller reads are not timed, because they are frequent and seldom long. */
export const timedBytesMin = 4 << 10;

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
