/**
 * Elections. A member asks in a pre-vote first (pre-vote.ts), and members that hear their leader ignore vote requests.
 *
 * Votes from empty logs count only in a unanimous election, so that members which lost their disks cannot elect one of
 * them while somebody still has the data.
 *
 * An observer whose log is longer than a candidate's must refuse its vote. If nobody else can lead, the group would never
 * have a leader again. So it is elected as a _caretaker_, which passes its log on and hands over. A member that is still joining
 * campaigns for the same reason, and only then.
 */

import { hasCaughtUp, isStalled } from './catch-up.ts';
import { targets } from './effects.ts';
import { becomeLeader } from './lead.ts';
import type { VoteRequest, VoteResponse } from './messages.ts';
import { awaitsSlowLeader } from './patience.ts';
import {
  answerPreVote,
  beginPreVote,
  countPreVote,
  hasLiveLeader,
  isPreVote,
  needsPreVote,
} from './pre-vote.ts';
import type { RaftState } from './raft-state.ts';
import { raftLimits, raftTimes } from './rules.ts';
import { wake } from './sleep.ts';
import type { PeerId } from './words.ts';

function isUpTo(
  { lastTerm, lastIndex }: Pick<VoteRequest, 'lastTerm' | 'lastIndex'>,
  { term, index }: { readonly term: number; readonly index: number },
): boolean {
  return lastTerm > term || (lastTerm === term && lastIndex >= index);
}

export function processVoteRequest(state: RaftState, request: VoteRequest, reply: string): void {
  const { log, self } = state;
  const knowsAsMuch = isUpTo(request, { term: log.lastTerm, index: log.lastIndex });
  const isCurrent = isPreVote(request) || request.term > state.term;
  // A leader that campaigns does not lead any more.
  if (isCurrent && request.candidate === state.leader) {
    wake(state, 0);
    state.leaderLivesUntilMs = 0;
  }
  const isLed = hasLiveLeader(state);
  if (isPreVote(request)) {
    answerPreVote(state, knowsAsMuch && !isLed, reply);
    if (!knowsAsMuch && !isLed && state.role === 'follower') offerLongerLog(state);
    return;
  }
  if (isLed && request.term > state.term) {
    state.ignoredVote = { request, reply, untilMs: state.nowMs + raftTimes.heartbeat };
    return;
  }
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
  const granted = isFree && knowsAsMuch;
  if (granted) {
    state.saveVote(request.candidate);
    state.preVotes = undefined;
    state.awaitLeader();
  }
  // Who knows more than the candidate campaigns at once if the leader is known to be gone.
  else if (isNewTerm && state.hurries && !state.isObserver) waitFor(state, 0);
  else if (isNewTerm) offerLongerLog(state);
  // A first election needs every vote, so two candidates in one term have both lost.
  else if (state.role === 'candidate' && log.lastIndex === 0 && self < request.candidate)
    waitFor(state, raftTimes.split);
  // Of two candidates in one term, the better one tries again alone, so that a split vote does not cost a whole timeout.
  else if (state.role === 'candidate' && isBetter(state, request)) {
    if (state.isObserver) offerLongerLog(state);
    else waitFor(state, raftTimes.split);
  }
  const empty = state.isInDoubt || (log.lastIndex === 0 && !(isFree && state.isNew));
  state.sendOnceStored(reply, {
    kind: 'voteResponse',
    term: state.term,
    voter: self,
    granted,
    empty,
    ...(!granted && !mayCampaign(state) && { abstains: true }),
  });
}

/** It has refused a candidate that knows less, and knows of no leader. */
function offerLongerLog(state: RaftState): void {
  const { electionMs } = state;
  if (!state.isObserver && !state.isJoining) state.campaignSoon();
  else if (!state.isObserver || state.mayBeCaretaker) {
    state.isLogNeeded = true;
    waitFor(state, raftTimes.caretaker);
  }
  state.electionMs = Math.min(state.electionMs, electionMs);
}

/** Answers the request that was ignored, if the leader has handed over or crashed since. */
export function reconsiderVote(state: RaftState): void {
  const { ignoredVote } = state;
  if (ignoredVote === undefined || hasLiveLeader(state)) return;
  state.ignoredVote = undefined;
  if (ignoredVote.request.term > state.term && state.nowMs < ignoredVote.untilMs)
    processVoteRequest(state, ignoredVote.request, ignoredVote.reply);
}

/** The members campaign in turns, beginning with 0. */
export function onLeaderGone(state: RaftState, turn: number): void {
  if (state.role !== 'follower' || state.leader === '' || state.hurries) return;
  state.hurriesUntilMs = state.nowMs + raftTimes.electionMin;
  state.leaderLivesUntilMs = 0;
  state.electionMs = Math.min(state.electionMs, state.nowMs + turn * raftTimes.turn);
  reconsiderVote(state);
}

function isBetter({ log, self }: RaftState, request: VoteRequest): boolean {
  const isLevel = request.lastTerm === log.lastTerm && request.lastIndex === log.lastIndex;
  return isLevel
    ? self < request.candidate
    : !isUpTo(request, { term: log.lastTerm, index: log.lastIndex });
}

export function processVoteResponse(state: RaftState, vote: VoteResponse): void {
  if (state.preVotes !== undefined || vote.isPreVote) {
    if (countPreVote(state, vote)) campaign(state);
    return;
  }
  if (vote.term > state.term) {
    state.enterTerm(vote.term);
    return;
  }
  const { members, votes, outsiders } = state;
  if (state.role !== 'candidate' || vote.term < state.term) return;
  if (vote.granted && (members.has(vote.voter) || members.isGathering))
    votes.set(vote.voter, vote.empty && !trustsEmptyLogs(state));
  else if ((vote.granted || vote.abstains) && outsiders.size < raftLimits.outsiders)
    outsiders.add(vote.voter);
  countVotes(state);
}

export function countVotes(state: RaftState): void {
  if (state.role !== 'candidate') return;
  const grantedWithLog = [...state.votes.values()].filter((isEmpty) => !isEmpty).length;
  if (grantedWithLog >= state.members.quorum || isUnanimous(state)) becomeLeader(state);
}

/**
 * The entries that a voter has lost may include a change of membership, so the candidate's list of members does not say who
 * else has them. Every server that runs the group has to agree. A member of a managed group that no longer runs it has nothing to add.
 */
function isUnanimous({ members, rules, votes, outsiders, self }: RaftState): boolean {
  const { size, peers } = members.current;
  if (votes.size < (members.isGathering ? size : members.majority)) return false;
  const agrees = (peer: PeerId): boolean => peer === self || votes.has(peer) || outsiders.has(peer);
  const servers = rules.servers === undefined ? peers : rules.servers();
  return servers?.every(agrees) === true && (rules.isManaged || peers.every(agrees));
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
  if (awaitsSlowLeader(state)) {
    waitFor(state, raftTimes.heartbeat);
    return;
  }
  const { commitIndex, applied, isLogNeeded } = state;
  const isCaretaker = state.isObserver && state.mayBeCaretaker && isLogNeeded;
  state.isLogNeeded = false;
  // Two caretakers may have split the vote. Only a follower offers its log again.
  if (state.isObserver && state.role === 'candidate') state.becomeFollower('');
  if ((state.isObserver && !isCaretaker) || (state.isJoining && !isLogNeeded))
    waitFor(state, raftTimes.observer);
  else if (state.catchUp !== undefined && !hasCaughtUp(state)) {
    if (isStalled(state)) state.catchUp = undefined;
    state.awaitLeader();
  } else if (applied < commitIndex && !isCaretaker)
    waitFor(state, state.hurries || state.isSuccessor ? raftTimes.transfer : raftTimes.applying);
  else if (!mayCampaign(state)) {
    state.leader = '';
    waitFor(state, raftTimes.electionMin);
  } else if (needsPreVote(state)) beginPreVote(state);
  else campaign(state);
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
  // Another member may see the old leader end, and campaign in the same term. That split must not last a whole timeout.
  if (state.isSuccessor) state.hurriesUntilMs = state.nowMs + raftTimes.electionMin;
  state.becomeFollower('');
  state.role = 'candidate';
  state.term++;
  state.votes.clear();
  state.outsiders.clear();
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
