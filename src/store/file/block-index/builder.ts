/**
 * Hot: makes the index of a block (format.ts) from its records. Budget: one hash of each subject, and no allocation for a
 * message.
 */

import { writeUvarint } from '../../../codec/uvarint.ts';
import { ByteWriter } from '../../format/byte-writer.ts';
import type { Pieces } from '../../format/compressed-pieces.ts';
import {
  floorScopeOf,
  floorScopes,
  isZeroTime,
  kindAt,
  messageSizeAt,
  recordKinds,
  sequenceAt,
  sizeAt,
  subjectOffset,
  subjectSizeAt,
  timeHiAt,
  timeLoAt,
  viewOf,
} from '../record.ts';
import {
  blockFlags,
  emptyFacts,
  encodeHead,
  endingBytes,
  hashSubject,
  makeFilter,
} from './format.ts';

const msgIdName = Buffer.from('Nats-Msg-Id');
/** Rows keep their sequence as a distance of 32 bits from the first one. */
const spanMax = 2 ** 32 - 1;

export interface EncodedIndex {
  readonly head: Buffer;
  readonly body: Buffer;
}

export class IndexBuilder {
  /** The number of records so far. */
  records = 0;
  private readonly facts = emptyFacts();
  private readonly subjects: Dictionary;
  private readonly rows = new ByteWriter(32 << 10);
  private readonly tombstones = new ByteWriter(1024);
  private readonly starts: number[] = [];
  private readonly floors: number[] = [];
  private readonly ending = Buffer.alloc(endingBytes);
  private rowCount = 0;
  private rowEnd = 0;
  private tombstoneCount = 0;
  private lastTombstone = 0;
  private highestTombstone = 0;

  constructor(seed: number) {
    this.facts.seed = seed;
    this.subjects = new Dictionary(seed);
  }

  /** Takes the next segment of the block. All its records are complete and were checked. */
  add(bytes: Buffer): void {
    if (bytes.length === 0) return;
    const { facts } = this;
    const view = viewOf(bytes);
    this.starts.push(facts.plainBytes);
    this.floors.push(facts.lastMessage + 1);
    for (let at = 0; at < bytes.length; at += sizeAt(view, at)) {
      const kind = kindAt(view, at);
      this.records++;
      if (kind === recordKinds.message) at = this.addMessages(bytes, view, at);
      else if (kind === recordKinds.tombstone) this.addTombstone(view, at);
      else if (sequenceAt(view, at) > facts.lastSequence) this.noteLast(view, at);
    }
    facts.plainBytes += bytes.length;
    bytes.copy(this.ending, 0, bytes.length - endingBytes);
  }

  /** Adds a message and the plain ones that follow it. Returns where the last of them begins. */
  private addMessages(bytes: Buffer, view: DataView, first: number): number {
    const { facts } = this;
    this.addMessage(bytes, view, first);
    const hasRow = this.rowEnd === facts.plainBytes + first + sizeAt(view, first);
    if (!hasRow) return first;
    const last = encodeRun(bytes, view, first, this.subjects, facts.firstWithId > 0);
    const count = sequenceAt(view, last) - facts.lastSequence;
    if (count === 0) return first;
    this.rows.copy(run.bytes, 0, run.length);
    this.records += count;
    this.rowCount += count;
    this.rowEnd = facts.plainBytes + last + sizeAt(view, last);
    facts.lastMessage += count;
    this.noteLast(view, last);
    return last;
  }

  private addMessage(bytes: Buffer, view: DataView, at: number): void {
    const { facts, rows } = this;
    const sequence = sequenceAt(view, at);
    if (sequence <= facts.lastSequence) facts.flags |= blockFlags.mustBeRead;
    if (sequence <= facts.lastMessage) return;
    if (this.rowCount++ === 0) {
      facts.firstSequence = sequence;
      facts.firstHi = timeHiAt(view, at);
      facts.firstLo = timeLoAt(view, at);
      facts.lastMessage = sequence;
    }
    const position = facts.plainBytes + at;
    const size = sizeAt(view, at);
    const subjectEnd = at + subjectOffset + subjectSizeAt(view, at);
    rows.uvarint(sequence - facts.lastMessage);
    rows.uvarint(position - this.rowEnd);
    rows.uvarint(messageSizeAt(view, at));
    rows.uvarint(this.subjects.numberOf(bytes, at + subjectOffset, subjectEnd));
    this.rowEnd = position + size;
    facts.lastMessage = sequence;
    this.noteLast(view, at);
    const hasHeader = view.getInt32(at, true) < 0;
    if (!hasHeader) return;
    facts.flags |= blockFlags.hasHeaders;
    if (facts.firstWithId > 0) return;
    const headerEnd = subjectEnd + 4 + view.getUint32(subjectEnd, true);
    if (namesMsgId(bytes, subjectEnd + 4, headerEnd)) facts.firstWithId = sequence;
  }

  private noteLast(view: DataView, at: number): void {
    const { facts } = this;
    facts.lastSequence = sequenceAt(view, at);
    if (isZeroTime(timeHiAt(view, at), timeLoAt(view, at))) return;
    facts.lastHi = timeHiAt(view, at);
    facts.lastLo = timeLoAt(view, at);
  }

  private addTombstone(view: DataView, at: number): void {
    const { facts } = this;
    const sequence = sequenceAt(view, at);
    const hi = timeHiAt(view, at);
    const lo = timeLoAt(view, at);
    if (floorScopeOf(hi, lo) !== floorScopes.none) facts.flags |= blockFlags.mustBeRead;
    this.tombstones.varint(sequence - this.lastTombstone);
    this.tombstoneCount++;
    this.lastTombstone = sequence;
    if (sequence <= this.highestTombstone) return;
    this.highestTombstone = sequence;
    facts.tombstoneHi = hi;
    facts.tombstoneLo = lo;
  }

  /** Undefined: the block has no message, or its sequences are too far apart for an index. */
  finish(block: {
    fileBytes: number;
    ttls: number;
    isSynced: boolean;
    pieces: Pieces | undefined;
  }): EncodedIndex | undefined {
    const { facts, subjects, ending, starts, floors } = this;
    if (this.rowCount === 0 || facts.lastMessage - facts.firstSequence > spanMax) return undefined;
    facts.fileBytes = block.fileBytes;
    facts.ttls = block.ttls;
    if (!block.isSynced) facts.flags |= blockFlags.mustBeRead;
    const head = new ByteWriter();
    encodeHead(head, {
      facts,
      ending,
      starts,
      floors,
      pieces: block.pieces,
      filter: subjects.filter(),
    });
    const counts = new ByteWriter(subjects.count + 64);
    counts.uvarint(this.rowCount);
    counts.uvarint(this.tombstoneCount);
    const texts = subjects.encode(counts);
    const body = [...counts.chunks(), texts, ...this.rows.chunks(), ...this.tombstones.chunks()];
    return { head: head.finish(), body: Buffer.concat(body) };
  }
}

const run = { bytes: Buffer.alloc(16 << 10), length: 0 };

/**
 * Encodes into `run` the rows of the messages behind the one at `previous`, as long as they change no other fact of the block. Returns
 * where the last of them begins. It touches little else, so V8 compiles it once and early.
 */
function encodeRun(
  bytes: Buffer,
  view: DataView,
  previous: number,
  subjects: Dictionary,
  takesHeaders: boolean,
): number {
  const to = run.bytes;
  let last = previous;
  let length = 0;
  for (
    let at = last + sizeAt(view, last);
    at < bytes.length && length < to.length - 16;
    at += sizeAt(view, at)
  ) {
    const isNext =
      kindAt(view, at) === recordKinds.message &&
      sequenceAt(view, at) === sequenceAt(view, last) + 1;
    if (
      !isNext ||
      view.getInt32(at + 16, true) <= 0 ||
      (view.getInt32(at, true) < 0 && !takesHeaders)
    )
      break;
    const subject = at + subjectOffset;
    to[length++] = 1;
    to[length++] = 0;
    length = writeUvarint(to, length, messageSizeAt(view, at));
    length = writeUvarint(
      to,
      length,
      subjects.numberOf(bytes, subject, subject + subjectSizeAt(view, at)),
    );
    last = at;
  }
  run.length = length;
  return last;
}

function namesMsgId(bytes: Buffer, start: number, end: number): boolean {
  for (let at = start; at + msgIdName.length <= end; at++) {
    let same = 0;
    while (same < msgIdName.length && bytes[at + same] === msgIdName[same]) same++;
    if (same === msgIdName.length) return true;
  }
  return false;
}

/** Numbers the distinct subjects in the order in which they appear. */
class Dictionary {
  count = 0;
  private readonly seed: number;
  private texts = Buffer.allocUnsafeSlow(4096);
  /** Subject `n` is `texts[starts[n], starts[n + 1])`. */
  private starts = new Int32Array(257);
  private hashes = new Int32Array(256);
  /** A hash table with open addressing, at most half full. A slot has the number of a subject plus 1. */
  private slots = new Int32Array(512);

  constructor(seed: number) {
    this.seed = seed;
  }

  numberOf(bytes: Buffer, start: number, end: number): number {
    if (this.count === this.hashes.length) this.grow();
    const { slots, hashes } = this;
    const hash = hashSubject(this.seed, bytes, start, end);
    const mask = slots.length - 1;
    let slot = hash & mask;
    for (; slots[slot] !== 0; slot = (slot + 1) & mask) {
      const number = slots[slot]! - 1;
      if (hashes[number] === hash && this.equals(number, bytes, start, end)) return number;
    }
    hashes[this.count] = hash;
    this.append(bytes, start, end);
    slots[slot] = ++this.count;
    return this.count - 1;
  }

  private equals(number: number, bytes: Buffer, start: number, end: number): boolean {
    const { texts, starts } = this;
    let at = starts[number]!;
    if (starts[number + 1]! - at !== end - start) return false;
    for (let i = start; i < end; i++) if (texts[at++] !== bytes[i]) return false;
    return true;
  }

  private append(bytes: Buffer, start: number, end: number): void {
    let at = this.starts[this.count]!;
    if (at + end - start > this.texts.length) {
      const grown = Buffer.allocUnsafeSlow(4 * (at + end - start));
      this.texts.copy(grown, 0, 0, at);
      this.texts = grown;
    }
    const { texts } = this;
    for (let i = start; i < end; i++) texts[at++] = bytes[i]!;
    this.starts[this.count + 1] = at;
  }

  private grow(): void {
    const hashes = new Int32Array(this.count * 4);
    const starts = new Int32Array(hashes.length + 1);
    const slots = new Int32Array(hashes.length * 2);
    hashes.set(this.hashes);
    starts.set(this.starts);
    const mask = slots.length - 1;
    for (let number = 0; number < this.count; number++) {
      let slot = hashes[number]! & mask;
      while (slots[slot] !== 0) slot = (slot + 1) & mask;
      slots[slot] = number + 1;
    }
    this.hashes = hashes;
    this.starts = starts;
    this.slots = slots;
  }

  filter(): Buffer {
    return makeFilter(this.hashes.subarray(0, this.count));
  }

  /** Writes the number of subjects and their lengths, and returns their texts. */
  encode(to: ByteWriter): Buffer {
    const { starts, count } = this;
    to.uvarint(count);
    for (let number = 0; number < count; number++)
      to.uvarint(starts[number + 1]! - starts[number]!);
    return this.texts.subarray(0, starts[count]);
  }
}
