/**
 * The pre-vote. Before a member raises the term, it asks whether a majority would elect it. Members that still hear their
 * leader say no, so one member with a bad link cannot depose a leader that works. Nothing is stored for a pre-vote.
 *
 * The question is an ordinary vote request with term 0, which no election has. nats-server and older versions of tnatsd
 * refuse it as outdated and change nothing. Their refusal shows that they are reachable, and counts as consent. So mixed
 * groups need no negotiation.
 */
import { targets } from './effects.ts';
import type { VoteRequest, VoteResponse } from './messages.ts';
import { awaitsSlowLeader, hearsMajority } from './patience.ts';
import type { RaftState } from './raft-state.ts';
import { raftTimes } from './rules.ts';

export const preVoteTerm = 0;

/** It leads and hears a majority, or follows a leader that it has heard lately and that has not announced its end. */
export function hasLiveLeader(state: RaftState): boolean {
  const { leadership, leader, leaderLivesUntilMs, nowMs } = state;
  if (leadership !== undefined)
    return hearsMajority(state, raftTimes.live) || nowMs - leadership.electedMs < raftTimes.live;
  return (leader !== '' && nowMs < leaderLivesUntilMs && !state.hurries) || awaitsSlowLeader(state);
}

/** There is nobody to disturb in a first election, after a handover, or when a majority has seen the leader crash. */
export function needsPreVote(state: RaftState): boolean {
  const { term, isPreferred, isSuccessor, hurries, members } = state;
  return term > 0 && !isPreferred && !isSuccessor && !hurries && members.quorum > 1;
}

export function beginPreVote(state: RaftState): void {
  const { self, log } = state;
  state.becomeFollower('');
  state.preVotes = new Set([self]);
  const { lastTerm, lastIndex } = log;
  const request = { term: preVoteTerm, lastTerm, lastIndex, candidate: self };
  state.send(targets.everyone, { kind: 'voteRequest', ...request });
}

export function answerPreVote(state: RaftState, granted: boolean, reply: string): void {
  const { term, self } = state;
  state.send(reply, {
    kind: 'voteResponse',
    term,
    voter: self,
    granted,
    empty: false,
    isPreVote: true,
  });
}

/** Returns whether a majority has consented now. */
export function countPreVote(state: RaftState, vote: VoteResponse): boolean {
  const { preVotes, members } = state;
  if (preVotes === undefined) return false;
  // The election must have a term that is new to the voters.
  if (vote.term > state.term) state.enterTerm(vote.term);
  state.preVotes = preVotes;
  const consents = vote.granted || vote.isPreVote !== true;
  if (consents && (members.has(vote.voter) || members.isGathering)) preVotes.add(vote.voter);
  return preVotes.size >= members.quorum;
}

export function isPreVote({ term }: VoteRequest): boolean {
  return term === preVoteTerm;
}
