/**
 * Hot: messages in memory, in order of their sequences. An append costs one copy and no object; 28 bytes beside
 * the record. Guarded by the rows of memory streams in `bench/`.
 *
 * Messages lie in *slabs*: a buffer of records and, beside it, typed arrays with a row per message: sequence,
 * offset of its record, and the sequences before and after it of the same subject. These links make a list of
 * each subject, so that its first and last message are known without a search however messages are removed.
 *
 * Only the last slab is written. One that holds less than half of what it held is rewritten, together with a
 * neighbour that is as empty; one without messages is dropped. So memory follows what is stored, also where one
 * message in a thousand stays.
 *
 * `find`, `next` and `previous` leave the cursor (`slab`, `row`) on what they found; everything that reads a
 * message reads at the cursor. A rewrite makes a new buffer: slices handed out before stay what they were.
 */

import { nanosWithin } from '../../base/nanos.ts';
import { storeSizes } from '../sizes.ts';
import { StoredMsg } from '../stored-msg.ts';

const rowsFirst = 16;
const bytesFirst = 2048;
/** In front of the subject: time, expiry, length of header and payload, length of the subject. */
const recordHead = 22;
const gone = 0xffff_ffff;
const neverExpires = 0xffff_ffff;

class Slab {
  data: Buffer;
  used = 0;
  /** Bytes of records that are there. */
  liveBytes = 0;
  /** The number of rows written, and the number that are still live. */
  rows = 0;
  live = 0;
  sequences: Float64Array;
  offsets: Uint32Array;
  before: Float64Array;
  after: Float64Array;
  /** The latest time of any message in the slab, in 32-bit halves. */
  youngestHi = 0;
  youngestLo = 0;

  constructor(rows: number, bytes: number) {
    this.data = Buffer.allocUnsafeSlow(bytes);
    this.sequences = new Float64Array(rows);
    this.offsets = new Uint32Array(rows);
    this.before = new Float64Array(rows);
    this.after = new Float64Array(rows);
  }

  /** The first row whose sequence is not below; `rows` when there is none. */
  seek(sequence: number): number {
    const { sequences, rows } = this;
    if (rows === 0) return 0;
    const first = sequences[0] as number;
    if (sequence <= first) return 0;
    const distance = sequence - first;
    // Without a gap up to there the row is known.
    if (distance < rows && sequences[distance] === sequence) return distance;
    let low = 0;
    let high = rows;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((sequences[middle] as number) < sequence) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  growRows(): void {
    const rows = Math.min(storeSizes.slabRows, this.sequences.length * 2);
    this.sequences = grown(this.sequences, new Float64Array(rows));
    this.before = grown(this.before, new Float64Array(rows));
    this.after = grown(this.after, new Float64Array(rows));
    this.offsets = grown(this.offsets, new Uint32Array(rows));
  }

  growData(needed: number): void {
    const size = Math.max(needed, Math.min(storeSizes.slabBytes, this.data.length * 2));
    const data = Buffer.allocUnsafeSlow(size);
    this.data.copy(data, 0, 0, this.used);
    this.data = data;
  }

  isYounger(hi: number, lo: number): boolean {
    return hi > this.youngestHi || (hi === this.youngestHi && lo > this.youngestLo);
  }

  noteTime(hi: number, lo: number): void {
    if (!this.isYounger(hi, lo)) return;
    this.youngestHi = hi;
    this.youngestLo = lo;
  }

  recordLength(offset: number): number {
    const { data } = this;
    return (
      recordHead +
      data.readUInt16LE(offset + 20) +
      data.readUInt32LE(offset + 12) +
      data.readUInt32LE(offset + 16)
    );
  }
}

function grown<T extends Float64Array | Uint32Array>(from: T, to: T): T {
  to.set(from);
  return to;
}

export class MessageLog {
  private readonly slabs: Slab[] = [];
  /** The cursor. */
  private slab: Slab = new Slab(0, 0);
  private row = 0;
  private slabIndex = 0;

  /** Memory for messages, in bytes. */
  get bytes(): number {
    let sum = 0;
    for (const slab of this.slabs) sum += slab.data.length + slab.sequences.length * 28;
    return sum;
  }

  // ---- writing ----

  /** The sequence must be above all others. Leaves the cursor on it. */
  append(
    sequence: number,
    subject: string,
    header: Buffer | undefined,
    payload: Buffer,
    timeHi: number,
    timeLo: number,
    expiresSeconds: number,
  ): void {
    const headerLength = header === undefined ? 0 : header.length;
    const length = recordHead + subject.length + headerLength + payload.length;
    const slab = this.slabFor(length);
    const { data, used, rows } = slab;
    data.writeUInt32LE(timeHi, used);
    data.writeUInt32LE(timeLo, used + 4);
    data.writeUInt32LE(expiresSeconds < 0 ? neverExpires : expiresSeconds, used + 8);
    data.writeUInt32LE(headerLength, used + 12);
    data.writeUInt32LE(payload.length, used + 16);
    data.writeUInt16LE(subject.length, used + 20);
    let at = used + recordHead;
    at += data.latin1Write(subject, at);
    if (header !== undefined) at += header.copy(data, at);
    payload.copy(data, at);
    slab.sequences[rows] = sequence;
    slab.offsets[rows] = used;
    slab.before[rows] = 0;
    slab.after[rows] = 0;
    slab.used = used + length;
    slab.liveBytes += length;
    slab.rows = rows + 1;
    slab.live++;
    slab.noteTime(timeHi, timeLo);
    this.slab = slab;
    this.row = rows;
    this.slabIndex = this.slabs.length - 1;
  }

  /** The last slab, with room for a record. */
  private slabFor(length: number): Slab {
    const last = this.slabs[this.slabs.length - 1];
    if (last !== undefined && last.rows < storeSizes.slabRows) {
      if (
        last.used + length <= Math.max(storeSizes.slabBytes, last.data.length) ||
        last.rows === 0
      ) {
        if (last.rows === last.sequences.length) last.growRows();
        if (last.used + length > last.data.length) last.growData(last.used + length);
        return last;
      }
    }
    if (last !== undefined) this.tidy(this.slabs.length - 1, true);
    // A busy stream gets the whole slab at once.
    const slab =
      last === undefined ? new Slab(rowsFirst, Math.max(bytesFirst, length)) : wholeSlab(length);
    this.slabs.push(slab);
    return slab;
  }

  /** Removes the message at the cursor, whose links are used no more. `erase` overwrites it. */
  remove(erase: boolean): void {
    const { slab, row, slabIndex } = this;
    const offset = slab.offsets[row] as number;
    const length = slab.recordLength(offset);
    if (erase) slab.data.fill(0, offset + recordHead, offset + length);
    slab.offsets[row] = gone;
    slab.live--;
    slab.liveBytes -= length;
    if (slabIndex === this.slabs.length - 1) {
      if (slab.live === 0) restart(slab);
    } else {
      this.tidy(slabIndex, false);
    }
  }

  /** Drops all messages above a sequence; nobody links to them. */
  truncate(sequence: number): void {
    while (this.next(sequence + 1) >= 0) this.remove(false);
  }

  /** Takes out all messages through a sequence, and returns them as another log. Whole slabs are not copied. */
  takeThrough(sequence: number): MessageLog {
    const { slabs } = this;
    const taken = new MessageLog();
    const isOver = ({ rows, sequences }: Slab): boolean =>
      rows > 0 && (sequences[rows - 1] as number) <= sequence;
    const whole = slabs.findIndex((slab) => !isOver(slab));
    for (const slab of slabs.splice(0, whole < 0 ? slabs.length : whole)) taken.slabs.push(slab);
    for (let first = this.next(0); first >= 0 && first <= sequence; first = this.next(first + 1)) {
      this.copyTo(taken);
      this.remove(false);
    }
    return taken;
  }

  /** Appends the message at the cursor to another log. */
  private copyTo(other: MessageLog): void {
    const msg = new StoredMsg();
    this.load(msg);
    other.append(
      msg.sequence,
      msg.subject(),
      msg.header(),
      msg.payload(),
      msg.timeHi,
      msg.timeLo,
      0,
    );
  }

  clear(): void {
    this.slabs.length = 0;
  }

  /**
   * Frees memory that a slab does not need: all of it, half of it, or the unused end of its buffer (`closing`).
   */
  private tidy(index: number, closing: boolean): void {
    const slab = this.slabs[index] as Slab;
    if (slab.live === 0) {
      this.slabs.splice(index, 1);
      return;
    }
    const wasteful = slab.liveBytes * 2 < slab.used || slab.live * 2 < slab.rows;
    const loose = closing && slab.used * 8 < slab.data.length * 7;
    if (!wasteful && !loose) return;
    const before = this.slabs[index - 1];
    const joins = before !== undefined && fitsWith(before, slab);
    const fresh = new Slab(
      slab.live + (joins ? before.live : 0),
      slab.liveBytes + (joins ? before.liveBytes : 0),
    );
    if (joins) copyLive(before, fresh);
    copyLive(slab, fresh);
    this.slabs.splice(joins ? index - 1 : index, joins ? 2 : 1, fresh);
  }

  // ---- the cursor ----

  /** False: no such message. */
  find(sequence: number): boolean {
    const { slab } = this;
    // Most often it is near the last one.
    if (slab.rows === 0 || sequence < (slab.sequences[0] as number) || !this.holds(sequence)) {
      this.slabIndex = this.slabBefore(sequence);
      const found = this.slabs[this.slabIndex];
      if (found === undefined) return false;
      this.slab = found;
    }
    const row = this.slab.seek(sequence);
    this.row = row;
    if (row === this.slab.rows || this.slab.sequences[row] !== sequence) return false;
    return this.slab.offsets[row] !== gone;
  }

  /** Whether the cursor's slab is still there and would have the sequence. */
  private holds(sequence: number): boolean {
    const { slab, slabs, slabIndex } = this;
    if (slabs[slabIndex] !== slab) return false;
    const after = slabs[slabIndex + 1];
    return after === undefined || after.rows === 0 || sequence < (after.sequences[0] as number);
  }

  /** Index of the last slab that does not begin above the sequence; -1: none. */
  private slabBefore(sequence: number): number {
    const { slabs } = this;
    let low = 0;
    let high = slabs.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const slab = slabs[middle] as Slab;
      if (slab.rows > 0 && (slab.sequences[0] as number) <= sequence) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }

  /** The lowest sequence from `from` on that is there; -1: none. */
  next(from: number): number {
    if (this.find(from)) return from;
    let index = Math.max(0, this.slabIndex);
    for (; index < this.slabs.length; index++) {
      const slab = this.slabs[index] as Slab;
      for (let row = slab.seek(from); row < slab.rows; row++) {
        if (slab.offsets[row] !== gone) return this.moveTo(index, row);
      }
    }
    return -1;
  }

  /** The highest sequence up to `from` that is there; -1: none. */
  previous(from: number): number {
    if (this.find(from)) return from;
    for (let index = this.slabIndex; index >= 0; index--) {
      const slab = this.slabs[index] as Slab;
      for (let row = slab.seek(from + 1) - 1; row >= 0; row--) {
        if (slab.offsets[row] !== gone) return this.moveTo(index, row);
      }
    }
    return -1;
  }

  private moveTo(index: number, row: number): number {
    this.slabIndex = index;
    this.slab = this.slabs[index] as Slab;
    this.row = row;
    return this.slab.sequences[row] as number;
  }

  // ---- the message at the cursor ----

  get sequence(): number {
    return this.slab.sequences[this.row] as number;
  }

  /** The message of the same subject before this one; 0: none. */
  get before(): number {
    return this.slab.before[this.row] as number;
  }

  set before(sequence: number) {
    this.slab.before[this.row] = sequence;
  }

  get after(): number {
    return this.slab.after[this.row] as number;
  }

  set after(sequence: number) {
    this.slab.after[this.row] = sequence;
  }

  private get offset(): number {
    return this.slab.offsets[this.row] as number;
  }

  get timeHi(): number {
    return this.slab.data.readUInt32LE(this.offset);
  }

  get timeLo(): number {
    return this.slab.data.readUInt32LE(this.offset + 4);
  }

  /** As in NewMsg. */
  get expiresSeconds(): number {
    const value = this.slab.data.readUInt32LE(this.offset + 8);
    return value === neverExpires ? -1 : value;
  }

  /** The same with its fraction, good to a microsecond. */
  get expiresAt(): number {
    const { expiresSeconds } = this;
    if (expiresSeconds <= 0) return expiresSeconds;
    return expiresSeconds + nanosWithin(this.timeHi, this.timeLo) / 1e9;
  }

  get subject(): string {
    const { offset } = this;
    const start = offset + recordHead;
    return this.slab.data.latin1Slice(start, start + this.slab.data.readUInt16LE(offset + 20));
  }

  /** Bytes as nats-server counts them for a message in memory. */
  get size(): number {
    return this.slab.recordLength(this.offset) - recordHead + messageOverhead;
  }

  load(into: StoredMsg): void {
    const { data } = this.slab;
    const { offset } = this;
    into.buffer = data;
    into.sequence = this.sequence;
    into.timeHi = data.readUInt32LE(offset);
    into.timeLo = data.readUInt32LE(offset + 4);
    into.subjectStart = offset + recordHead;
    into.subjectEnd = into.subjectStart + data.readUInt16LE(offset + 20);
    into.headerStart = into.subjectEnd;
    into.headerEnd = into.headerStart + data.readUInt32LE(offset + 12);
    into.payloadStart = into.headerEnd;
    into.payloadEnd = into.payloadStart + data.readUInt32LE(offset + 16);
  }

  // ---- over many ----

  /** The lowest sequence from `from` on that is not there. */
  nextMissing(from: number): number {
    let at = from;
    while (this.find(at)) {
      const { slab } = this;
      const first = slab.sequences[0] as number;
      const last = slab.sequences[slab.rows - 1] as number;
      at = slab.live === slab.rows && last - first === slab.rows - 1 ? last + 1 : at + 1;
    }
    return at;
  }

  /** How many messages are there from `from` to `through`. */
  count(from: number, through: number): number {
    let sum = 0;
    for (let i = Math.max(0, this.slabBefore(from)); i < this.slabs.length; i++) {
      const slab = this.slabs[i] as Slab;
      if (slab.rows === 0) continue;
      const first = slab.sequences[0] as number;
      if (first > through) break;
      if (first >= from && (slab.sequences[slab.rows - 1] as number) <= through) sum += slab.live;
      else sum += countRows(slab, from, through);
    }
    return sum;
  }

  /** The first message not older than a time; -1: none. Times need not be in order. */
  firstSince(timeHi: number, timeLo: number): number {
    for (let index = 0; index < this.slabs.length; index++) {
      const slab = this.slabs[index] as Slab;
      if (slab.youngestHi < timeHi) continue;
      if (slab.youngestHi === timeHi && slab.youngestLo < timeLo) continue;
      for (let row = 0; row < slab.rows; row++) {
        if (slab.offsets[row] === gone) continue;
        const sequence = this.moveTo(index, row);
        const hi = this.timeHi;
        if (hi > timeHi || (hi === timeHi && this.timeLo >= timeLo)) return sequence;
      }
    }
    return -1;
  }
}

/** nats-server adds this many bytes to subject, header and payload, for the sequence and the time. */
export const messageOverhead = 16;

/** For large records it has no room to spare, because a slab with an unused end is copied when it is closed. */
function wholeSlab(length: number): Slab {
  const { slabRows, slabBytes } = storeSizes;
  const fitting = Math.max(1, Math.floor(slabBytes / length));
  if (fitting >= rowsFirst) return new Slab(slabRows, slabBytes);
  const bytes = Math.min(slabBytes, fitting * (length + (length >> 6)));
  return new Slab(Math.min(fitting, slabRows), Math.max(length, bytes));
}

function restart(slab: Slab): void {
  slab.rows = 0;
  slab.used = 0;
  slab.liveBytes = 0;
  slab.youngestHi = 0;
  slab.youngestLo = 0;
  if (slab.data.length > storeSizes.slabBytes)
    slab.data = Buffer.allocUnsafeSlow(storeSizes.slabBytes);
}

function fitsWith(a: Slab, b: Slab): boolean {
  return (
    a.live + b.live <= storeSizes.slabRows / 2 &&
    a.liveBytes + b.liveBytes <= storeSizes.slabBytes / 2
  );
}

function copyLive(from: Slab, to: Slab): void {
  for (let row = 0; row < from.rows; row++) {
    const offset = from.offsets[row] as number;
    if (offset === gone) continue;
    const length = from.recordLength(offset);
    from.data.copy(to.data, to.used, offset, offset + length);
    to.sequences[to.rows] = from.sequences[row] as number;
    to.before[to.rows] = from.before[row] as number;
    to.after[to.rows] = from.after[row] as number;
    to.offsets[to.rows] = to.used;
    to.used += length;
    to.rows++;
  }
  to.live = to.rows;
  to.liveBytes = to.used;
  to.noteTime(from.youngestHi, from.youngestLo);
}

function countRows(slab: Slab, from: number, through: number): number {
  let sum = 0;
  const end = slab.seek(through + 1);
  for (let row = slab.seek(from); row < end; row++) if (slab.offsets[row] !== gone) sum++;
  return sum;
}
