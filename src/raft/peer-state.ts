/**
 * Who is a member: in a new leader's first entry, in front of a snapshot, and in `peers.idx`.
 *
 *     u32 cluster size, u32 number of peers, 8 B for each, u16 extension
 *
 * Every server ignores what follows. In its snapshots tnatsd has an _annex_ there: what the data has no place for, or a zero.
 */
import { type PeerId, peerIdBytes, RaftFormatError, readPeer, writePeer } from './words.ts';

export interface PeerState {
  /** Half of it and one more are a quorum. Above the number of peers while a new group still gathers. */
  readonly size: number;
  readonly peers: readonly PeerId[];
  /** Whether the domain of a leaf node goes on in the hub: 0 unknown, 1 yes, 2 no. */
  readonly extension: number;
}

const headBytes = 8;

export function encodePeerState({ size, peers, extension }: PeerState): Buffer {
  const end = headBytes + peers.length * peerIdBytes;
  const to = Buffer.allocUnsafe(end + 2);
  to.writeUInt32LE(size, 0);
  to.writeUInt32LE(peers.length, 4);
  peers.forEach((peer, i) => {
    writePeer(to, headBytes + i * peerIdBytes, peer);
  });
  to.writeUInt16LE(extension, end);
  return to;
}

export function annexOf(peerState: Buffer): Buffer {
  return peerState.subarray(headBytes + peerState.readUInt32LE(4) * peerIdBytes + 2);
}

/** Older servers write no extension: 0. */
export function decodePeerState(from: Buffer): PeerState {
  if (from.length < headBytes) {
    throw new RaftFormatError(`a peer state has at least ${headBytes} bytes, not ${from.length}`);
  }
  const count = from.readUInt32LE(4);
  const end = headBytes + count * peerIdBytes;
  if (end > from.length) {
    throw new RaftFormatError(`a peer state of ${from.length} bytes says it has ${count} peers`);
  }
  const peers: PeerId[] = [];
  for (let at = headBytes; at < end; at += peerIdBytes) peers.push(readPeer(from, at));
  const extension = from.length - end >= 2 ? from.readUInt16LE(end) : 0;
  return { size: from.readUInt32LE(0), peers, extension };
}
