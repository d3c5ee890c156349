/**
 * The append entry: what a leader sends to all, what a log keeps, and what a member gets that catches up.
 *
 *     8 B leader, u64 term, u64 commit, u64 previous term, u64 previous index, u16 number of entries,
 *     entries (u32 length of what follows, u8 type, data), uvarint leader term
 *
 * One of them is one index, whatever number of entries it has. Without entries it is a heartbeat, which has no
 * index and is not stored. A log keeps the bytes as they came: a member serves them when it leads, with the leader,
 * term and commit of their first sending. Only the leader term behind them is then another (`withLeaderTerm`).
 */
import { writeUvarint } from '../codec/uvarint.ts';
import {
  type PeerId,
  RaftFormatError,
  readCount,
  readPeer,
  writeCount,
  writePeer,
} from './words.ts';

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
} as const;

export interface Entry {
  /** One of `entryTypes`; others come from later versions and are kept as they are. */
  readonly type: number;
  /** For `addPeer`, `removePeer` and `leaderTransfer` a peer's id. */
  readonly data: Buffer;
}

export interface AppendEntry {
  readonly kind: 'appendEntry';
  readonly leader: PeerId;
  /** Of the leader when it sent this for the first time. */
  readonly term: number;
  /** The leader's at that moment, so always below the own index. */
  readonly commit: number;
  readonly previousTerm: number;
  /** The own index is the next one. */
  readonly previousIndex: number;
  readonly entries: readonly Entry[];
  /** While catching up, the term of who sends it now; else 0, and `term` counts. */
  readonly leaderTerm: number;
  /** As it came from a peer or the log, or goes there. */
  readonly encoded?: Buffer;
}

const termAt = 8;
const commitAt = 16;
const previousTermAt = 24;
const previousIndexAt = 32;
const countAt = 40;
const entriesAt = 42;
/** The length word and the type. */
const entryHeadBytes = 5;

export const appendEntryLimits = { entries: 0xffff, entryBytes: 2 ** 31 - 1 } as const;

function uvarintBytes(value: number): number {
  let bytes = 1;
  for (let rest = value; rest >= 0x80; rest = Math.floor(rest / 0x80)) bytes++;
  return bytes;
}

/** As many as a 64-bit number needs. */
const uvarintBytesMax = 10;

/** Older servers send none: 0. Bytes behind it are for later versions. */
function readLeaderTerm(from: Buffer, start: number): number {
  if (start === from.length) return 0;
  let value = 0;
  let unit = 1;
  for (let at = start; at < Math.min(from.length, start + uvarintBytesMax); at++) {
    const byte = from[at]!;
    value += (byte & 0x7f) * unit;
    if (value > Number.MAX_SAFE_INTEGER) break;
    if (byte < 0x80) return value;
    unit *= 0x80;
  }
  throw new RaftFormatError(
    `an append entry's leader term at byte ${start} is cut off or too large`,
  );
}

/** Where the entry that begins at `at` ends. */
function entryEnd(from: Buffer, at: number, number: number): number {
  if (from.length - at < entryHeadBytes) {
    throw new RaftFormatError(`an append entry ends in the head of its entry ${number}`);
  }
  const length = from.readUInt32LE(at);
  const end = at + 4 + length;
  if (length === 0 || end > from.length) {
    const left = from.length - at - 4;
    throw new RaftFormatError(`entry ${number} says it has ${length} bytes, ${left} are there`);
  }
  return end;
}

function checkHead(from: Buffer): void {
  if (from.length >= entriesAt) return;
  throw new RaftFormatError(`an append entry has at least ${entriesAt} bytes, not ${from.length}`);
}

/** The entries' data are views of `from`, which the caller leaves alone from now on. */
export function decodeAppendEntry(from: Buffer): AppendEntry {
  checkHead(from);
  const entries: Entry[] = [];
  let at = entriesAt;
  for (let left = from.readUInt16LE(countAt); left > 0; left--) {
    const end = entryEnd(from, at, entries.length);
    entries.push({ type: from[at + 4]!, data: from.subarray(at + entryHeadBytes, end) });
    at = end;
  }
  return {
    kind: 'appendEntry',
    leader: readPeer(from, 0),
    term: readCount(from, termAt, 'the term'),
    commit: readCount(from, commitAt, 'the commit'),
    previousTerm: readCount(from, previousTermAt, 'the previous term'),
    previousIndex: readCount(from, previousIndexAt, 'the previous index'),
    entries,
    leaderTerm: readLeaderTerm(from, at),
    encoded: from,
  };
}

/** Throws RangeError for more or longer entries than the format can hold. */
export function encodeAppendEntry(entry: AppendEntry): Buffer {
  const { entries, leaderTerm } = entry;
  if (entries.length > appendEntryLimits.entries) {
    throw new RangeError(`${entries.length} entries in one append entry`);
  }
  let length = entriesAt + uvarintBytes(leaderTerm);
  for (const { data } of entries) {
    if (data.length > appendEntryLimits.entryBytes) {
      throw new RangeError(`an entry of ${data.length} bytes`);
    }
    length += entryHeadBytes + data.length;
  }
  const to = Buffer.allocUnsafe(length);
  writePeer(to, 0, entry.leader);
  writeCount(to, termAt, entry.term);
  writeCount(to, commitAt, entry.commit);
  writeCount(to, previousTermAt, entry.previousTerm);
  writeCount(to, previousIndexAt, entry.previousIndex);
  to.writeUInt16LE(entries.length, countAt);
  let at = entriesAt;
  for (const { type, data } of entries) {
    to.writeUInt32LE(data.length + 1, at);
    to[at + 4] = type;
    to.set(data, at + entryHeadBytes);
    at += entryHeadBytes + data.length;
  }
  writeUvarint(to, at, leaderTerm);
  return to;
}

/** A stored append entry for a member that catches up: unchanged but for the term of who leads now. */
export function withLeaderTerm(stored: Buffer, leaderTerm: number): Buffer {
  checkHead(stored);
  let end = entriesAt;
  const count = stored.readUInt16LE(countAt);
  for (let number = 0; number < count; number++) end = entryEnd(stored, end, number);
  const to = Buffer.allocUnsafe(end + uvarintBytes(leaderTerm));
  stored.copy(to, 0, 0, end);
  writeUvarint(to, end, leaderTerm);
  return to;
}
