/**
 * Elections, without a round before the real one: who comes back from a partition raises the term and ends the rule of
 * a leader that everybody else hears. Votes from empty logs count only if all members give theirs, so that members
 * which lost their disks cannot elect one of them while somebody still has the data.
 */
import { hasCaughtUp, isStalled } from './catch-up.ts';
import { targets } from './effects.ts';
import { becomeLeader } from './lead.ts';
import type { VoteRequest, VoteResponse } from './messages.ts';
import type { RaftState } from './raft-state.ts';
import { raftTimes } from './rules.ts';

function isUpTo(
  { lastTerm, lastIndex }: Pick<VoteRequest, 'lastTerm' | 'lastIndex'>,
  { term, index }: { readonly term: number; readonly index: number },
): boolean {
  return lastTerm > term || (lastTerm === term && lastIndex >= index);
}

export function processVoteRequest(state: RaftState, request: VoteRequest, reply: string): void {
  const { log, self } = state;
  if (request.term < state.term) {
    const refusal = { term: state.term, voter: self, granted: false, empty: log.lastIndex === 0 };
    state.send(reply, { kind: 'voteResponse', ...refusal });
    return;
  }
  const isNewTerm = request.term > state.term;
  if (isNewTerm) {
    state.catchUp = undefined;
    state.enterTerm(request.term);
  }
  const isFree = state.votedFor === '' || state.votedFor === request.candidate;
  const knowsAsMuch = isUpTo(request, { term: log.lastTerm, index: log.lastIndex });
  const granted = isFree && knowsAsMuch;
  if (granted) {
    state.saveVote(request.candidate);
    state.awaitLeader();
  } else if (state.hurries) hurryAfterRefusal(state, request, isNewTerm);
  else if (isNewTerm) state.campaignSoon();
  const empty = state.isInDoubt || (log.lastIndex === 0 && !(isFree && state.isNew));
  state.sendOnceStored(reply, {
    kind: 'voteResponse',
    term: state.term,
    voter: self,
    granted,
    empty,
  });
}

/** The members campaign in turns, beginning with 0. */
export function onLeaderGone(state: RaftState, turn: number): void {
  if (state.role !== 'follower' || state.leader === '' || state.hurries) return;
  state.hurriesUntilMs = state.nowMs + raftTimes.electionMin;
  state.electionMs = Math.min(state.electionMs, state.nowMs + turn * raftTimes.turn);
}

/** Who knows more than the candidate campaigns at once. Of two candidates in a term, the better one does so again. */
function hurryAfterRefusal(state: RaftState, request: VoteRequest, isNewTerm: boolean): void {
  const { log, self } = state;
  const isLevel = request.lastTerm === log.lastTerm && request.lastIndex === log.lastIndex;
  const isBetter = isLevel
    ? self < request.candidate
    : !isUpTo(request, { term: log.lastTerm, index: log.lastIndex });
  if (isNewTerm) waitFor(state, 0);
  else if (state.role === 'candidate' && isBetter) waitFor(state, raftTimes.split);
}

export function processVoteResponse(state: RaftState, vote: VoteResponse): void {
  if (vote.term > state.term) {
    state.enterTerm(vote.term);
    return;
  }
  const { members, votes } = state;
  if (state.role !== 'candidate' || vote.term < state.term || !vote.granted) return;
  if (!members.has(vote.voter) && !members.isGathering) return;
  votes.set(vote.voter, vote.empty && !trustsEmptyLogs(state));
  const grantedWithLog = [...votes.values()].filter((isEmpty) => !isEmpty).length;
  // A voter with an empty log may have lost committed entries: it counts only in a unanimous vote.
  const isUnanimous = votes.size === members.current.size;
  if (grantedWithLog >= members.quorum || isUnanimous) becomeLeader(state);
}

/**
 * In the first election of a new group nothing can be lost. In a rescue the operator has given up what only the lost
 * members had; but empty logs never elect one of them.
 */
function trustsEmptyLogs(state: RaftState): boolean {
  if (state.members.rescue !== undefined && state.log.lastIndex > 0) return true;
  return state.isPreferred && state.nowMs < state.trustsEmptyUntilMs;
}

/** How many votes the first election of an open group needs. False: it knows its members, or has had a leader. */
export function expectMembers(state: RaftState, size: number): boolean {
  const { members, rules, log, leader } = state;
  const isBlank = log.lastIndex === 0 && members.current.peers.length === 1;
  if (rules.isManaged || !isBlank || leader !== '') return false;
  members.expect(size);
  state.campaignSoon();
  return true;
}

/** Looks again later; the leader is unknown. */
function waitFor(state: RaftState, ms: number): void {
  state.electionMs = state.nowMs + ms;
}

/** No leader was heard for too long. */
export function onElectionTimeout(state: RaftState): void {
  const { commitIndex, applied } = state;
  if (state.isObserver || state.isJoining) waitFor(state, raftTimes.observer);
  else if (state.catchUp !== undefined && !hasCaughtUp(state)) {
    if (isStalled(state)) state.catchUp = undefined;
    state.awaitLeader();
  } else if (applied < commitIndex)
    waitFor(state, state.hurries ? raftTimes.transfer : raftTimes.applying);
  else if (!mayCampaign(state)) {
    state.leader = '';
    waitFor(state, raftTimes.electionMin);
  } else campaign(state);
}

/**
 * Members may, and who is coming or going while nobody knows whether that is committed: its log can be the only one
 * that all others accept. nats-server keeps these two from campaigning, and such a group never has a leader again.
 */
function mayCampaign({ members, rules, self, commitIndex }: RaftState): boolean {
  if (members.has(self) || members.changing(commitIndex) === self) return true;
  return !rules.isManaged && members.isGathering;
}

function campaign(state: RaftState): void {
  const { log, self } = state;
  state.becomeFollower('');
  state.role = 'candidate';
  state.term++;
  state.votes.clear();
  state.saveVote(self);
  requestVotes(state);
  // Who is in doubt wins by the others alone, or by all. If it kept still, a group of such members would never elect.
  const empty = state.isInDoubt || (log.lastIndex === 0 && !state.isNew);
  const vote = { term: state.term, voter: self, granted: true, empty };
  state.sendOnceStored(targets.oneself, { kind: 'voteResponse', ...vote });
}

export function requestVotes(state: RaftState): void {
  const { term, self, log } = state;
  const { lastTerm, lastIndex } = log;
  const request = { term, lastTerm, lastIndex, candidate: self };
  state.sendOnceStored(targets.everyone, { kind: 'voteRequest', ...request });
}
