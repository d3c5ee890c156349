/**
 * Hot: the entries of one index, as they lie in an append entry: u32 length of what follows, u8 type, data. Budget: no
 * object per entry for who walks them by position; the iterator makes copies. Guarded by the bench rows `js-r3`.
 */
import { putUint32, uint32At } from '../base/little-endian.ts';
import { RaftFormatError } from './words.ts';

/** Types of entries on the wire. */
export const entryTypes = {
  normal: 0,
  oldSnapshot: 1,
  peerState: 2,
  addPeer: 3,
  removePeer: 4,
  leaderTransfer: 5,
  snapshot: 6,
  // Only tnatsd proposes these. Other members store them, pass them on and apply nothing.
  config: 0xc0,
  expire: 0xc1,
  check: 0xc2,
  repair: 0xc3,
  position: 0xc4,
  handover: 0xc5,
  puller: 0xc6,
} as const;

/** Positions and pullers are frequent, and must not make anybody look through the ops of an append entry. */
export const countsAsNormal = (type: number): boolean =>
  type === entryTypes.normal || type === entryTypes.position || type === entryTypes.puller;

export interface Entry {
  /** One of `entryTypes`; others come from later versions and are kept as they are. */
  readonly type: number;
  /** For `addPeer`, `removePeer` and `leaderTransfer` a peer's id. */
  readonly data: Buffer;
}

/** The length word and the type: the data of an entry begins so far behind its position. */
export const entryHeadBytes = 5;

const dataBytesMax = 2 ** 31 - 1;

/** Returns where the data belongs. */
export function writeEntryHead(to: Buffer, at: number, type: number, dataBytes: number): number {
  to[putUint32(to, at, dataBytes + 1)] = type;
  return at + entryHeadBytes;
}

export class EntryList implements Iterable<Entry> {
  static readonly none = EntryList.of([]);
  readonly bytes: Buffer;
  /** The position of the first entry, and the one behind the last. */
  readonly start: number;
  readonly end: number;
  readonly length: number;
  /** All count as normal: none is about the group itself. */
  readonly areNormal: boolean;

  constructor(bytes: Buffer, start: number, end: number, length: number, areNormal: boolean) {
    this.bytes = bytes;
    this.start = start;
    this.end = end;
    this.length = length;
    this.areNormal = areNormal;
  }

  /** Copies them. Throws RangeError for longer entries than the format can hold. */
  static of(entries: readonly Entry[]): EntryList {
    let size = 0;
    for (const { data } of entries) {
      if (data.length > dataBytesMax) throw new RangeError(`an entry of ${data.length} bytes`);
      size += entryHeadBytes + data.length;
    }
    const bytes = Buffer.allocUnsafe(size);
    let at = 0;
    for (const { type, data } of entries) {
      at = writeEntryHead(bytes, at, type, data.length);
      at += data.copy(bytes, at);
    }
    const areNormal = entries.every(({ type }) => countsAsNormal(type));
    return new EntryList(bytes, 0, size, entries.length, areNormal);
  }

  /** `length` entries from `start` on, which stay where they are. Throws RaftFormatError when they are not all there. */
  static read(from: Buffer, start: number, length: number): EntryList {
    let areNormal = true;
    let at = start;
    for (let number = 0; number < length; number++) {
      const end = checkedEnd(from, at, number);
      areNormal &&= countsAsNormal(from[at + 4]!);
      at = end;
    }
    return new EntryList(from, start, at, length, areNormal);
  }

  /** Without their heads. */
  get dataBytes(): number {
    return this.end - this.start - this.length * entryHeadBytes;
  }

  typeAt(at: number): number {
    return this.bytes[at + 4]!;
  }

  /** Where the data of the entry at `at` ends, which is the position of the next. */
  endAt(at: number): number {
    return at + 4 + uint32At(this.bytes, at);
  }

  /** Its data is a copy: `bytes` is used again when a snapshot covers the entry. */
  entryAt(at: number): Entry {
    return {
      type: this.typeAt(at),
      data: Buffer.from(this.bytes.subarray(at + entryHeadBytes, this.endAt(at))),
    };
  }

  *[Symbol.iterator](): Iterator<Entry> {
    for (let at = this.start; at < this.end; at = this.endAt(at)) yield this.entryAt(at);
  }

  /** Returns the copy. */
  copyTo(to: Buffer, start: number): EntryList {
    const end = start + this.bytes.copy(to, start, this.start, this.end);
    return new EntryList(to, start, end, this.length, this.areNormal);
  }
}

function checkedEnd(from: Buffer, at: number, number: number): number {
  if (from.length - at < entryHeadBytes) {
    throw new RaftFormatError(`an append entry ends in the head of its entry ${number}`);
  }
  const length = uint32At(from, at);
  const end = at + 4 + length;
  if (length === 0 || end > from.length) {
    const left = from.length - at - 4;
    throw new RaftFormatError(`entry ${number} says it has ${length} bytes, ${left} are there`);
  }
  return end;
}
