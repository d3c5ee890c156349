/**
 * A _receipt_ says that a member has an entry where it survives the end of its process, but perhaps not a power failure. It counts for
 * no commit. Once a majority has received an entry, every later leader has it unless a machine loses power, so a leader may act on
 * it where that is enough.
 */
import type { RaftState } from './raft-state.ts';
import type { PeerId } from './words.ts';

/** Every other kind of confirmation includes a receipt. */
function receivedIndexOf({ leadership, self }: RaftState, peer: PeerId): number {
  const { receivedIndex, writtenIndex, storedIndex, progress } = leadership!;
  if (peer === self) return Math.max(receivedIndex, writtenIndex, storedIndex);
  return progress.get(peer)?.receivedIndex ?? 0;
}

/** Whether it is certain which members make a majority. */
export function countsReceipts({ leadership, members, commitIndex }: RaftState): boolean {
  if (leadership?.isComplete !== true) return false;
  return members.rescue === undefined && members.changing(commitIndex) === '';
}

/** Hot. The highest index that is committed, or that a majority has received from this leader. */
export function receivedByMajority(state: RaftState): number {
  let highest = state.commitIndex;
  if (!countsReceipts(state)) return highest;
  const { current, quorum } = state.members;
  for (const peer of current.peers) {
    const index = receivedIndexOf(state, peer);
    if (index <= highest) continue;
    let having = 0;
    for (const other of current.peers) if (receivedIndexOf(state, other) >= index) having++;
    if (having >= quorum) highest = index;
  }
  return highest;
}
