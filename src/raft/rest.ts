/**
 * A group is _at rest_ when all members have the whole log, and know that it is committed. A heartbeat and its answer
 * then only move timers, and say no more than term and index. The driver may carry that for many groups in one message;
 * these steps are what the heartbeat would have done. Nothing is stored, confirmed or committed by them.
 */
import type { RaftState } from './raft-state.ts';
import { raftTimes } from './rules.ts';
import type { PeerId } from './words.ts';

/** What a leader at rest says. */
export interface Rest {
  readonly leader: PeerId;
  readonly term: number;
  readonly index: number;
}

/** Of a leader: a heartbeat is due, and would tell nobody anything new. */
export function isDueAtRest({
  leadership,
  log,
  commitIndex,
  members,
  self,
  nowMs,
}: RaftState): boolean {
  if (leadership === undefined || leadership.heartbeatMs > nowMs || leadership.catchUps.size > 0)
    return false;
  if (
    !leadership.isComplete ||
    commitIndex !== log.lastIndex ||
    leadership.sentCommitIndex !== commitIndex
  )
    return false;
  return members.current.peers.every(
    (peer) => peer === self || leadership.progress.get(peer)?.matchIndex === commitIndex,
  );
}

export function skipHeartbeat({ leadership, nowMs }: RaftState): void {
  if (leadership !== undefined) leadership.heartbeatMs = nowMs + raftTimes.heartbeat;
}

/** Of a follower. False: it needs a real heartbeat. */
export function followAtRest(state: RaftState, { leader, term, index }: Rest): boolean {
  const isSame = state.role === 'follower' && state.leader === leader && state.term === term;
  const isLevel =
    state.log.lastIndex === index &&
    state.commitIndex === index &&
    state.levelIndex <= state.applied;
  const isBusy =
    state.isInDoubt || state.isJoining || state.isSuccessor || state.isResting || state.hurries;
  if (!isSame || !isLevel || isBusy || (state.catchUp ?? state.conflict) !== undefined)
    return false;
  state.hearLeader();
  return true;
}

/** Of a leader: `followAtRest` of that peer was true in that term. */
export function hearAtRest(state: RaftState, peer: PeerId, term: number): void {
  const progress = state.term === term ? state.leadership?.progress.get(peer) : undefined;
  if (progress !== undefined) progress.lastContactMs = state.nowMs;
}
