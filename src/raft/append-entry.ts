/**
 * The append entry: what a leader sends to all, what a log keeps, and what a member gets that catches up.
 *
 *     8 B leader, u64 term, u64 commit, u64 previous term, u64 previous index, u16 number of entries,
 *     entries (entry-list.ts), uvarint leader term
 *
 * One of them is one index, whatever number of entries it has. Without entries it is a heartbeat, which has no
 * index and is not stored. A log keeps the bytes as they came: a member serves them when it leads, with the leader,
 * term and commit of their first sending. Only the leader term behind them is then another (`withLeaderTerm`).
 */
import { takeMemory } from '../base/reused-memory.ts';
import { writeUvarint } from '../codec/uvarint.ts';
import { EntryList } from './entry-list.ts';
import {
  type PeerId,
  RaftFormatError,
  readCount,
  readPeer,
  writeCount,
  writePeer,
} from './words.ts';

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
  readonly entries: EntryList;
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
const entriesMax = 0xffff;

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

function checkHead(from: Buffer): void {
  if (from.length >= entriesAt) return;
  throw new RaftFormatError(`an append entry has at least ${entriesAt} bytes, not ${from.length}`);
}

/** The entries stay in `from`, which the caller leaves alone from now on. */
export function decodeAppendEntry(from: Buffer): AppendEntry {
  checkHead(from);
  const entries = EntryList.read(from, entriesAt, from.readUInt16LE(countAt));
  return {
    kind: 'appendEntry',
    leader: readPeer(from, 0),
    term: readCount(from, termAt, 'the term'),
    commit: readCount(from, commitAt, 'the commit'),
    previousTerm: readCount(from, previousTermAt, 'the previous term'),
    previousIndex: readCount(from, previousIndexAt, 'the previous index'),
    entries,
    leaderTerm: readLeaderTerm(from, entries.end),
    encoded: from,
  };
}

/** Throws RangeError for more entries than the format can hold. */
export function encodeAppendEntry(entry: AppendEntry): Buffer {
  return withEncoded(entry).encoded;
}

/** The same append entry with its bytes, in which its entries lie from now on. */
export function withEncoded(entry: AppendEntry): Required<AppendEntry> {
  const { kind, leader, term, commit, previousTerm, previousIndex, leaderTerm } = entry;
  const { start, end, length } = entry.entries;
  if (length > entriesMax) throw new RangeError(`${length} entries in one append entry`);
  const encoded = takeMemory(entriesAt + end - start + uvarintBytes(leaderTerm));
  writePeer(encoded, 0, leader);
  writeCount(encoded, termAt, term);
  writeCount(encoded, commitAt, commit);
  writeCount(encoded, previousTermAt, previousTerm);
  writeCount(encoded, previousIndexAt, previousIndex);
  encoded.writeUInt16LE(length, countAt);
  const entries = entry.entries.copyTo(encoded, entriesAt);
  writeUvarint(encoded, entries.end, leaderTerm);
  return { kind, leader, term, commit, previousTerm, previousIndex, entries, leaderTerm, encoded };
}

/** A stored append entry for a member that catches up: unchanged but for the term of who leads now. */
export function withLeaderTerm(stored: Buffer, leaderTerm: number): Buffer {
  checkHead(stored);
  const { end } = EntryList.read(stored, entriesAt, stored.readUInt16LE(countAt));
  const to = Buffer.allocUnsafe(end + uvarintBytes(leaderTerm));
  stored.copy(to, 0, 0, end);
  writeUvarint(to, end, leaderTerm);
  return to;
}
