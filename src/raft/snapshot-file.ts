/**
 * A group's state at an index, as `snapshots/snap.<term>.<index>` has it:
 *
 *     u64 last term, u64 last index, u32 length of the peer state, peer state, data, 8 B HighwayHash-64
 *
 * On the wire the same is an append entry behind that index with two entries: data and peer state.
 */
import { checksumBytes, type HighwayKey, hashedContent, withHash } from '../codec/highway-hash.ts';
import type { AppendEntry } from './append-entry.ts';
import { EntryList, entryTypes } from './entry-list.ts';
import { type PeerId, RaftFormatError, readCount, writeCount } from './words.ts';

export interface Snapshot {
  /** Of the last entry that it covers. */
  readonly term: number;
  readonly index: number;
  /** See peer-state.ts. */
  readonly peerState: Buffer;
  /** What the state machine made of all entries so far. */
  readonly data: Buffer;
}

const headBytes = 20;

/** `key`: of the group's name. */
export function encodeSnapshot(key: HighwayKey, snapshot: Snapshot): Buffer {
  const { peerState, data } = snapshot;
  const head = Buffer.allocUnsafe(headBytes);
  writeCount(head, 0, snapshot.term);
  writeCount(head, 8, snapshot.index);
  head.writeUInt32LE(peerState.length, 16);
  return Buffer.concat(withHash(key, [head, peerState, data]));
}

/** `peerState` and `data` are views of `from`. */
export function decodeSnapshot(key: HighwayKey, from: Buffer): Snapshot {
  const end = from.length - checksumBytes;
  if (end < headBytes) throw new RaftFormatError(`a snapshot of only ${from.length} bytes`);
  if (hashedContent(key, from) === undefined) {
    throw new RaftFormatError("a snapshot's checksum is wrong");
  }
  const dataAt = headBytes + from.readUInt32LE(16);
  if (dataAt > end) throw new RaftFormatError("a snapshot's peer state goes beyond its end");
  return {
    term: readCount(from, 0, "the snapshot's term"),
    index: readCount(from, 8, "the snapshot's index"),
    peerState: from.subarray(headBytes, dataAt),
    data: from.subarray(dataAt, end),
  };
}

/** For a member that lacks entries which the leader's log no longer has. */
export function snapshotEntry(
  { term, index, peerState, data }: Snapshot,
  leader: { id: PeerId; term: number; commit: number },
): AppendEntry {
  return {
    kind: 'appendEntry',
    leader: leader.id,
    term: leader.term,
    commit: leader.commit,
    previousTerm: term,
    previousIndex: index,
    entries: EntryList.of([
      { type: entryTypes.snapshot, data },
      { type: entryTypes.peerState, data: peerState },
    ]),
    leaderTerm: 0,
  };
}
