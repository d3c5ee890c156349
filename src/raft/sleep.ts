/**
 * A member _sleeps_ while it has no timer. The contact between two servers stands in for the heartbeats of their sleeping groups,
 * and for the responses. Every step that sets a timer wakes the member, so the rest of Raft need not know about sleep.
 *
 * Sleep affects only timing. What a leader offers is the content of a heartbeat, and an acceptance counts for no commit and no read.
 */
import { EntryList } from './entry-list.ts';
import { processAppendEntry } from './follow.ts';
import { Progress, type StandIn } from './leadership.ts';
import type { RaftState } from './raft-state.ts';
import { raftTimes } from './rules.ts';
import type { PeerId } from './words.ts';

const never = Number.POSITIVE_INFINITY;

/** The end of a leader's log, which is committed. */
export interface LogEnd {
  readonly term: number;
  readonly index: number;
}

export function isAsleep({ leadership, electionMs }: RaftState): boolean {
  return (leadership?.heartbeatMs ?? electionMs) === never;
}

/** Whether a leader hears a majority, and a heartbeat would tell none of those that it hears anything new. */
export function isAtRest(state: RaftState): boolean {
  const { leadership, log, commitIndex, members, self, nowMs } = state;
  if (leadership?.isComplete !== true || leadership.catchUps.size > 0) return false;
  if (commitIndex !== log.lastIndex || leadership.sentCommitIndex !== commitIndex) return false;
  let level = 0;
  for (const peer of members.current.peers) {
    if (peer !== self && !leadership.hadContactWithin(peer, raftTimes.live, nowMs)) continue;
    if (peer !== self && leadership.progress.get(peer)!.matchIndex !== commitIndex) return false;
    level++;
  }
  return level >= members.quorum && members.rescue === undefined;
}

/** Leaves the news of a commit to the next entry, heartbeat or offer. */
export function putOffCommitNotice({ leadership, commitIndex, nowMs }: RaftState): void {
  if (leadership === undefined || leadership.sentCommitIndex === commitIndex) return;
  leadership.sentCommitIndex = commitIndex;
  leadership.heartbeatMs = nowMs + raftTimes.heartbeat;
}

/** An offer takes the place of the next heartbeat. It holds until the leader sends an append entry. */
export function offerSleep(state: RaftState): void {
  const leadership = state.leadership!;
  leadership.hasOffered = true;
  leadership.heartbeatMs = hasSleepingQuorum(state) ? never : state.nowMs + raftTimes.heartbeat;
}

/** Returns false if the follower needs a real heartbeat. */
export function acceptSleep(state: RaftState, standIn: StandIn, { term, index }: LogEnd): boolean {
  const { log, members } = state;
  const leader = standIn.peer;
  const isLevel = state.term === term && log.lastTerm === term && log.lastIndex === index;
  const isBusy = state.isInDoubt || state.isJoining || state.isSuccessor || state.isResting;
  if (state.role !== 'follower' || !isLevel || isBusy || !members.has(leader)) return false;
  if ((state.catchUp ?? state.conflict ?? members.rescue) !== undefined) return false;
  const message = {
    kind: 'appendEntry',
    leader,
    term,
    commit: index,
    previousTerm: term,
    previousIndex: index,
    entries: EntryList.none,
    leaderTerm: 0,
  } as const;
  processAppendEntry(state, { message, reply: '', inbox: 0 });
  state.effects.onceStored.length = 0;
  state.electionMs = never;
  state.leaderStandIn = standIn;
  return true;
}

/** The leader sleeps once a majority does. */
export function onSleepAccepted(state: RaftState, standIn: StandIn, end: LogEnd): void {
  const { leadership, log, members } = state;
  if (leadership?.hasOffered !== true || !members.has(standIn.peer)) return;
  if (end.term !== state.term || end.index !== log.lastIndex) return;
  const progress = leadership.progress.get(standIn.peer) ?? new Progress(end.index);
  leadership.progress.set(standIn.peer, progress);
  progress.matchIndex = end.index;
  progress.standIn = standIn;
  if (hasSleepingQuorum(state)) leadership.heartbeatMs = never;
}

export function onMemberAwake(state: RaftState, peer: PeerId): void {
  state.leadership?.progress.get(peer)?.onAwake();
  if (state.leadership !== undefined && isAsleep(state)) offerSleep(state);
}

export function hasSleepingQuorum({ leadership, members }: RaftState): boolean {
  let count = 1;
  for (const { standIn } of leadership?.progress.values() ?? []) if (standIn?.isOpen) count++;
  return count >= members.quorum;
}

/**
 * A follower that has not heard of its leader for `silentMs` has waited for that long already. It still waits a random time, which
 * spreads the elections of many groups. That time is short if it `hasWork` and has waited for about the longest election timeout.
 */
export function wake(state: RaftState, silentMs: number, hasWork = false): void {
  const { leadership } = state;
  if (leadership?.hasOffered) {
    leadership.withdrawOffer();
    leadership.heartbeatMs = state.nowMs;
  } else if (isAsleep(state)) {
    state.awaitLeader();
    state.electionMs -= Math.min(silentMs, raftTimes.electionMin - raftTimes.turn);
    if (hasWork && silentMs >= raftTimes.electionMax - raftTimes.heartbeat) state.awaitSuccessor();
  }
}
