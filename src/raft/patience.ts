/**
 * An overloaded server sends and reads its Raft messages late. If its groups elected because of that, they would add to the load. So
 * a member waits longer for a peer whose server is known to be running. Like sleep, this affects only timing.
 */
import type { RaftState } from './raft-state.ts';
import { raftTimes } from './rules.ts';
import type { PeerId } from './words.ts';

export interface Patience {
  /** How much longer to wait for a peer that was last heard at this time. It is 0 unless its server has been running since. */
  extraMsFor(peer: PeerId, lastContactMs: number): number;
}

/** Whether a follower still waits for its leader, although its election timeout may have passed. */
export function awaitsSlowLeader(state: RaftState): boolean {
  const { leader, leaderLivesUntilMs, patience, nowMs } = state;
  if (state.role !== 'follower' || leader === '' || state.hurries || state.isSuccessor)
    return false;
  const extraMs = patience?.extraMsFor(leader, leaderLivesUntilMs - raftTimes.live) ?? 0;
  return extraMs > 0 && nowMs < leaderLivesUntilMs + extraMs;
}

/** The other members that a leader has heard within this time, or within the longer one if their servers are running. */
export function heardMembers(state: RaftState, withinMs: number): PeerId[] {
  const { leadership, members, self, patience, nowMs } = state;
  return members.current.peers.filter((peer) => {
    const lastContactMs = leadership!.progress.get(peer)?.lastContactMs;
    if (peer === self || lastContactMs === undefined) return false;
    return nowMs - lastContactMs <= withinMs + (patience?.extraMsFor(peer, lastContactMs) ?? 0);
  });
}

export function hearsMajority(state: RaftState, withinMs: number): boolean {
  const { members, self } = state;
  return heardMembers(state, withinMs).length + (members.has(self) ? 1 : 0) >= members.quorum;
}
