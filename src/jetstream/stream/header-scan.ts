/**
 * Hot: finds the headers that streams act on, as offsets, in one pass over the bytes of a header block.
 * Budget: no allocation. Guarded by the bench rows of JetStream publishing.
 *
 * As nats-server reads them: a name counts letter for letter, right behind a line end and right before a
 * colon; the first occurrence wins; blanks before the value are skipped, nothing behind it.
 */

/** Slots of the headers. */
export const headers = {
  msgId: 0,
  expectedStream: 1,
  expectedLastSeq: 2,
  expectedLastSubjectSeq: 3,
  expectedLastSubjectSeqSubject: 4,
  expectedLastMsgId: 5,
  streamSource: 6,
  rollup: 7,
  ttl: 8,
  incr: 9,
  counterSources: 10,
  batchId: 11,
  batchSequence: 12,
  batchCommit: 13,
  schedule: 14,
  scheduleTimeZone: 15,
  scheduleTtl: 16,
  scheduleRollup: 17,
  scheduleTarget: 18,
  scheduleSource: 19,
  scheduler: 20,
  scheduleNext: 21,
  requestInfo: 22,
  requiredApiLevel: 23,
  markerReason: 24,
  traceDest: 25,
  noAck: 26,
} as const;
export type HeaderSlot = (typeof headers)[keyof typeof headers];

/** The bit of each header in `found`. */
export const headerBits = Object.fromEntries(
  Object.entries(headers).map(([name, slot]) => [name, 1 << slot]),
) as Readonly<Record<keyof typeof headers, number>>;

export const headerNames: readonly string[] = [
  'Nats-Msg-Id',
  'Nats-Expected-Stream',
  'Nats-Expected-Last-Sequence',
  'Nats-Expected-Last-Subject-Sequence',
  'Nats-Expected-Last-Subject-Sequence-Subject',
  'Nats-Expected-Last-Msg-Id',
  'Nats-Stream-Source',
  'Nats-Rollup',
  'Nats-TTL',
  'Nats-Incr',
  'Nats-Counter-Sources',
  'Nats-Batch-Id',
  'Nats-Batch-Sequence',
  'Nats-Batch-Commit',
  'Nats-Schedule',
  'Nats-Schedule-Time-Zone',
  'Nats-Schedule-TTL',
  'Nats-Schedule-Rollup',
  'Nats-Schedule-Target',
  'Nats-Schedule-Source',
  'Nats-Scheduler',
  'Nats-Schedule-Next',
  'Nats-Request-Info',
  'Nats-Required-Api-Level',
  'Nats-Marker-Reason',
  'Nats-Trace-Dest',
  'Nats-Mqtt-No-Ack',
];

/** The first line carries more than `NATS/1.0`: stored without. */
export const statusFound = 1 << 30;

interface Named {
  readonly slot: number;
  readonly bytes: Buffer;
}

/** Candidates by the length of the name. */
const byLength: Named[][] = [];
headerNames.forEach((name, slot) => {
  (byLength[name.length] ??= []).push({ slot, bytes: Buffer.from(name, 'latin1') });
});
const longest = byLength.length - 1;

/** `NATS/1.0` */
const versionLength = 8;

export class HeaderScan {
  /** Bits of the slots that are there, and `statusFound`. */
  found = 0;
  buffer: Buffer = Buffer.alloc(0);
  private readonly starts = new Int32Array(headerNames.length);
  private readonly ends = new Int32Array(headerNames.length);

  /** Forgets the last block. */
  clear(): void {
    this.found = 0;
  }

  /** Scans the complete block in `buffer[start, end)`; the offsets hold as long as the buffer does. */
  scan(buffer: Buffer, start: number, end: number): void {
    this.found = 0;
    this.buffer = buffer;
    let at = lineEnd(buffer, start, end);
    if (at - start > versionLength) this.found = statusFound;
    at += 2;
    // The empty line ends the block.
    while (at < end - 2) {
      // 'N' 'a' 't' 's' '-'
      const ours =
        buffer[at] === 0x4e &&
        buffer[at + 1] === 0x61 &&
        buffer[at + 2] === 0x74 &&
        buffer[at + 3] === 0x73 &&
        buffer[at + 4] === 0x2d;
      at = (ours ? this.poll(buffer, at, end) : lineEnd(buffer, at, end)) + 2;
    }
  }

  /** A line that begins with `Nats-`; returns its end. */
  private poll(buffer: Buffer, at: number, end: number): number {
    const colon = nameEnd(buffer, at + 5, end);
    const lineStop = lineEnd(buffer, Math.min(colon, end), end);
    if (buffer[colon] !== 0x3a || colon >= end) return lineStop;
    const named = byLength[colon - at];
    if (named === undefined) return lineStop;
    for (let i = 0; i < named.length; i++) {
      const { slot, bytes } = named[i]!;
      if (!sameBytes(buffer, at, bytes)) continue;
      if ((this.found & (1 << slot)) === 0) this.note(slot, colon + 1, lineStop);
      break;
    }
    return lineStop;
  }

  private note(slot: number, from: number, to: number): void {
    let start = from;
    while (start < to && this.buffer[start] === 0x20) start++;
    this.found |= 1 << slot;
    this.starts[slot] = start;
    this.ends[slot] = to;
  }

  has(slot: HeaderSlot): boolean {
    return (this.found & (1 << slot)) !== 0;
  }

  /** Bytes of the value; 0 also when it is not there. */
  length(slot: HeaderSlot): number {
    return this.found & (1 << slot) ? this.ends[slot]! - this.starts[slot]! : 0;
  }

  start(slot: HeaderSlot): number {
    return this.starts[slot]!;
  }

  /** The value as latin1 of its bytes; '' when it is not there. */
  text(slot: HeaderSlot): string {
    const { buffer, starts, ends } = this;
    return this.found & (1 << slot) ? buffer.latin1Slice(starts[slot], ends[slot]) : '';
  }

  /**
   * A decimal number of digits only, which begins anew beyond 2^64 as Go's integers do. Undefined: absent or
   * empty. -1: something else (nats-server takes it for the number 2^64 - 1, which nothing equals).
   */
  number(slot: HeaderSlot): number | undefined {
    const length = this.length(slot);
    if (length === 0) return undefined;
    let value = 0;
    for (let i = this.starts[slot]!; i < this.ends[slot]!; i++) {
      const digit = this.buffer[i]! - 0x30;
      if (digit < 0 || digit > 9) return -1;
      value = value * 10 + digit;
    }
    if (value <= Number.MAX_SAFE_INTEGER) return value;
    return Number(BigInt.asUintN(64, BigInt(this.text(slot))));
  }
}

/** Where the line ends that `at` lies in: its CR, or `end`. */
function lineEnd(buffer: Buffer, at: number, end: number): number {
  for (let i = at; i < end; i++) {
    if (buffer[i] === 0x0d && buffer[i + 1] === 0x0a && i + 1 < end) return i;
  }
  return end;
}

/** The colon behind a name, or where it cannot be one of ours any more. */
function nameEnd(buffer: Buffer, at: number, end: number): number {
  const stop = Math.min(end, at + longest);
  for (let i = at; i < stop; i++) {
    const c = buffer[i]!;
    if (c === 0x3a || c === 0x0d) return i;
  }
  return stop;
}

function sameBytes(buffer: Buffer, at: number, bytes: Buffer): boolean {
  for (let i = bytes.length - 1; i >= 5; i--) {
    if (buffer[at + i] !== bytes[i]) return false;
  }
  return true;
}
