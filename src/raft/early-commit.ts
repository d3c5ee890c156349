/**
 * The second way to commit, for `durability: replicated`: an entry is committed when all members have written it, even if
 * none has synced it. A member that confirms early is in doubt after a power failure, so its vote counts only together with
 * those of all others (elect.ts). Whoever wins then has the longest log, and with it every entry that any member still has.
 */
import type { RaftState } from './raft-state.ts';
import type { PeerId } from './words.ts';

/** A smaller group cannot lose a member and still elect without that member's vote. */
const membersMin = 3;

function writtenIndexOf({ leadership, self }: RaftState, peer: PeerId): number {
  if (peer !== self) return leadership!.progress.get(peer)?.writtenIndex ?? 0;
  return Math.max(leadership!.writtenIndex, leadership!.storedIndex);
}

/** The highest index that at least `count` members have written in this term. Only leaders know it. */
export function writtenBy(state: RaftState, count: number): number {
  if (state.leadership === undefined) return 0;
  const { peers } = state.members.current;
  let highest = 0;
  for (const peer of peers) {
    const index = writtenIndexOf(state, peer);
    if (index <= highest) continue;
    let having = 0;
    for (const other of peers) if (writtenIndexOf(state, other) >= index) having++;
    if (having >= count) highest = index;
  }
  return highest;
}

/** Whether this member may confirm what it has not synced. */
export function mayConfirmEarly({ members, self, isInDoubt, isJoining }: RaftState): boolean {
  if (isInDoubt || isJoining || members.rescue !== undefined) return false;
  return members.current.peers.length >= membersMin && members.has(self);
}

/** The index that a leader may commit because all members have written it; 0 if there is none. */
export function writtenByAll(state: RaftState): number {
  const { members, commitIndex, leadership } = state;
  if (leadership?.takesEarly !== true || !mayConfirmEarly(state)) return 0;
  return members.changing(commitIndex) === '' ? writtenBy(state, members.current.peers.length) : 0;
}
