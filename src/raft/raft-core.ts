/**
 * One member of one Raft group, compatible with nats-server 2.15.2. Messages and times go in, `effects` come out; see
 * effects.ts for what the caller does with them, after every call.
 *
 * - term-runs.ts: which term an index has. membership.ts: who is a member at an index.
 * - elect.ts (with pre-vote.ts), lead.ts, follow.ts: the roles. catch-up.ts: a member that lacks entries.
 *
 * An index is an append entry, whatever number of entries it has. Payloads pass through and are not kept.
 */

import { invariant } from '../base/invariant.ts';
import { checkCatchUps, noteSent, noteSnapshotSent, processProgress, workOf } from './catch-up.ts';
import { mayConfirmEarly, writtenBy } from './early-commit.ts';
import type { CatchUpWork, Effects, Incoming } from './effects.ts';
import {
  countVotes,
  expectMembers,
  onElectionTimeout,
  onLeaderGone,
  processVoteRequest,
  processVoteResponse,
  reconsiderVote,
  requestVotes,
} from './elect.ts';
import { EntryList, entryTypes } from './entry-list.ts';
import { processAppendEntry } from './follow.ts';
import {
  appendOwn,
  canChangeMembers,
  changeMember,
  countOwnLog,
  countOwnWrite,
  processAppendEntryResponse,
  tickLeader,
  transferLeadership,
} from './lead.ts';
import type { Leadership, Progress, StandIn } from './leadership.ts';
import { awaitsSlowLeader } from './patience.ts';
import type { PeerState } from './peer-state.ts';
import { type RaftParts, RaftState, type RestoredGroup, type Role } from './raft-state.ts';
import { beginRound, isRoundConfirmed, noteRound } from './read-rounds.ts';
import { countsReceipts, receivedByMajority } from './receipts.ts';
import { type Eviction, endRescue, evictPeers, rescueQuorum } from './rescue.ts';
import { raftTimes } from './rules.ts';
import {
  acceptSleep,
  hasSleepingQuorum,
  isAsleep,
  isAtRest,
  type LogEnd,
  offerSleep,
  onMemberAwake,
  onSleepAccepted,
  putOffCommitNotice,
  wake,
} from './sleep.ts';
import type { PeerId } from './words.ts';

export class RaftCore {
  private readonly state: RaftState;
  /** When a preferred candidate asks again: its peers may not have the group yet. */
  private askAgainMs = Number.POSITIVE_INFINITY;
  private askAgainAfterMs = 0;

  constructor(self: PeerId, restored: RestoredGroup, parts: RaftParts & { nowMs: number }) {
    this.state = new RaftState(self, restored, parts);
    this.state.nowMs = parts.nowMs;
    this.state.awaitLeader();
  }

  get effects(): Effects {
    return this.state.effects;
  }

  get role(): Role {
    return this.state.role;
  }

  get term(): number {
    return this.state.term;
  }

  /** Empty: unknown. */
  get leader(): PeerId {
    return this.state.leader;
  }

  get commitIndex(): number {
    return this.state.commitIndex;
  }

  get lastIndex(): number {
    return this.state.log.lastIndex;
  }

  get lastTerm(): number {
    return this.state.log.lastTerm;
  }

  /** The index just before the first entry of the log. */
  get baseIndex(): number {
    return this.state.log.baseIndex;
  }

  /** False for a learner, which only stores entries. */
  get applies(): boolean {
    return this.state.applies;
  }

  get isCatchingUp(): boolean {
    return this.state.catchUp !== undefined;
  }

  get isServingCatchUp(): boolean {
    return (this.state.leadership?.catchUps.size ?? 0) > 0;
  }

  /** Whether a follower has its leader's whole log, and has applied all that was committed when it got there. */
  get isLevel(): boolean {
    const { catchUp, conflict, applied, levelIndex } = this.state;
    return catchUp === undefined && conflict === undefined && applied >= levelIndex;
  }

  /** An index that is committed here, where the leader has something else, or nothing. */
  get conflict(): number | undefined {
    return this.state.conflict;
  }

  /** The work that may be sent now to a peer that is catching up. */
  catchUpWork(peer: PeerId): CatchUpWork | undefined {
    const run = this.state.leadership?.catchUps.get(peer);
    return run && workOf(run);
  }

  /** The bytes sent to a peer that is catching up, and not confirmed yet. */
  unconfirmedBytes(peer: PeerId): number {
    return this.state.leadership?.catchUps.get(peer)?.sentBytes ?? 0;
  }

  /** The state of the term in which it leads. */
  get leadership(): Pick<Leadership, 'majorityContactMs'> | undefined {
    return this.state.leadership;
  }

  /** The leader's view of a member or learner; undefined if there was no contact in this term. */
  progressOf(peer: PeerId): Readonly<Progress> | undefined {
    return this.state.leadership?.progress.get(peer);
  }

  get members(): PeerState {
    return this.state.members.current;
  }

  /** A change of the members is in the log, and not committed. */
  get isChangingMembers(): boolean {
    return this.state.members.changing(this.state.commitIndex) !== '';
  }

  get quorum(): number {
    return this.state.members.quorum;
  }

  get isRescued(): boolean {
    return this.state.members.rescue !== undefined;
  }

  /** It leads, and no change of the members is under way. */
  get canChangeMembers(): boolean {
    return canChangeMembers(this.state);
  }

  /** Undefined: it does not lead. */
  get electedMs(): number | undefined {
    return this.state.leadership?.electedMs;
  }

  get votedFor(): PeerId {
    return this.state.votedFor;
  }

  get isObserver(): boolean {
    return this.state.isObserver;
  }

  /** Rough size of the log behind the snapshot. */
  get logBytes(): number {
    return Math.round(this.state.logBytes);
  }

  /** This and the next one are to survive a restart; see `RestoredGroup`. */
  get isJoining(): boolean {
    return this.state.isJoining;
  }

  get isInDoubt(): boolean {
    return this.state.isInDoubt;
  }

  /** When to call `tick`. Changes with every call. */
  get dueMs(): number {
    const { leadership, electionMs } = this.state;
    if (leadership === undefined) return Math.min(electionMs, this.askAgainMs);
    if (leadership.hasOffered) return leadership.heartbeatMs;
    return Math.min(leadership.heartbeatMs, leadership.quorumCheckMs);
  }

  tick(nowMs: number): void {
    const { state } = this;
    this.advance(nowMs);
    checkCatchUps(state);
    if (state.leadership !== undefined) tickLeader(state);
    else if (state.electionMs <= nowMs) onElectionTimeout(state);
    if (this.askAgainMs <= nowMs) this.askAgain();
  }

  awaitsSlowLeader(nowMs: number): boolean {
    this.advance(nowMs);
    return awaitsSlowLeader(this.state);
  }

  private askAgain(): void {
    const { state } = this;
    this.askAgainMs = Number.POSITIVE_INFINITY;
    if (!state.isPreferred || state.role !== 'candidate') return;
    requestVotes(state);
    this.awaitVotes();
  }

  private awaitVotes(): void {
    const { campaignMin, campaignMax } = raftTimes;
    this.askAgainAfterMs = Math.min(this.askAgainAfterMs + campaignMin, campaignMax);
    this.askAgainMs = this.state.nowMs + this.askAgainAfterMs;
  }

  private advance(nowMs: number): void {
    const { state } = this;
    state.nowMs = nowMs;
    endRescue(state);
    if (state.leaderStandIn === undefined) return;
    if (!isAsleep(state)) state.leaderStandIn = undefined;
    else state.leaderLivesUntilMs = state.leaderStandIn.lastContactMs + raftTimes.live;
  }

  receive(incoming: Incoming, nowMs: number): void {
    this.advance(nowMs);
    const { state } = this;
    const { message, reply, inbox, round } = incoming;
    if (message.kind === 'appendEntry') {
      processAppendEntry(state, { message, reply, inbox });
      reconsiderVote(state);
    } else if (message.kind === 'voteRequest') processVoteRequest(state, message, reply);
    else if (message.kind === 'voteResponse') processVoteResponse(state, message);
    else if (inbox !== 0) processProgress(state, message, inbox);
    else {
      processAppendEntryResponse(state, message, reply);
      if (round !== undefined) noteRound(state, message, round);
    }
  }

  /**
   * Proposes normal entries and snapshots as one append entry, and copies them. Returns its index, or 0 if this member
   * does not lead, or has just stepped down because too much is uncommitted or unapplied. Throws RangeError if there are
   * no entries.
   */
  propose(entries: EntryList, nowMs: number): number {
    if (entries.length === 0)
      throw new RangeError('an append entry without entries is a heartbeat');
    const { state } = this;
    this.advance(nowMs);
    if (!state.leadership?.isComplete) return 0;
    const { log, commitIndex, applied } = state;
    const pending = Math.max(log.lastIndex - commitIndex, commitIndex - applied);
    if (state.isTooMuch(pending, { rested: false })) {
      // Step down without a successor, which gives all members a pause until the election.
      state.becomeFollower('');
      return 0;
    }
    appendOwn(state, entries);
    return log.lastIndex;
  }

  /** False: it does not lead, another change is under way, or there is nothing to change. */
  changeMember(change: 'add' | 'remove', peer: PeerId, nowMs: number): boolean {
    const type = change === 'add' ? entryTypes.addPeer : entryTypes.removePeer;
    this.advance(nowMs);
    return changeMember(this.state, type, peer);
  }

  /** Whether a learner may be made a member, or a member counted on. Only leaders know. */
  isCaughtUp(peer: PeerId, nowMs: number): boolean {
    const { leadership, self } = this.state;
    if (leadership === undefined) return false;
    const progress = leadership.progress.get(peer);
    if (peer === self) return true;
    if (progress === undefined || leadership.catchUps.has(peer)) return false;
    const isLive = leadership.hadContactWithin(peer, raftTimes.live, nowMs);
    return isLive && progress.matchIndex > 0 && progress.matchIndex >= progress.target;
  }

  isBeingCaughtUp(peer: PeerId): boolean {
    return this.state.leadership?.catchUps.has(peer) === true;
  }

  hurryHeartbeat(nowMs: number): void {
    this.wake(nowMs);
    const { leadership } = this.state;
    if (leadership === undefined) return;
    leadership.heartbeatMs = nowMs;
    leadership.isNoticeDue = false;
  }

  /** Its next heartbeat only announces a commit. Members have responded a moment ago, so they need not do so again. */
  get isNoticeDue(): boolean {
    return this.state.leadership?.isNoticeDue === true;
  }

  /** Stops leading. `preferred` takes over if it was heard lately, else another one. */
  stepDown(preferred: PeerId, nowMs: number, mayLead?: (peer: PeerId) => boolean): void {
    this.advance(nowMs);
    if (this.state.role === 'leader') transferLeadership(this.state, preferred, mayLead);
  }

  /** Called if the creator of a new group wants this member to be its first leader. */
  campaignFirst(nowMs: number): void {
    this.advance(nowMs);
    if (this.state.role !== 'follower') return;
    this.state.isPreferred = true;
    this.state.trustsEmptyUntilMs = nowMs + raftTimes.electionMin;
    this.state.electionMs = nowMs + raftTimes.preferred;
    this.askAgainMs = this.state.electionMs;
  }

  /** All peers have the new group, so its preferred leader need not give them more time. */
  onPeersReady(nowMs: number): void {
    const { state } = this;
    this.advance(nowMs);
    if (state.isPreferred && state.term === 0) onElectionTimeout(state);
  }

  /** Shortens the wait for an election to less than a second, unless a leader is known. */
  campaignSoon(nowMs: number): void {
    this.advance(nowMs);
    if (this.state.leader === '') this.state.campaignSoon();
  }

  /**
   * A quorum has lost contact with the leader. The leader may still be alive, so this only stops waiting for it. See
   * elect.ts.
   */
  onLeaderGone(turn: number, nowMs: number): void {
    this.advance(nowMs);
    onLeaderGone(this.state, turn);
  }

  /** See elect.ts. */
  expectMembers(size: number, nowMs: number): boolean {
    this.advance(nowMs);
    return expectMembers(this.state, size);
  }

  /** A leader asks everybody how far they are, without waiting for the next heartbeat. */
  heartbeat(nowMs: number): void {
    this.advance(nowMs);
    if (this.state.leadership !== undefined) appendOwn(this.state, EntryList.none);
  }

  /** This and the next one: see read-rounds.ts. */
  beginRound(nowMs: number): number {
    this.advance(nowMs);
    return beginRound(this.state);
  }

  isRoundConfirmed(round: number): boolean {
    return isRoundConfirmed(this.state, round);
  }

  // ---- see sleep.ts ----

  get isAsleep(): boolean {
    return isAsleep(this.state);
  }

  get hasOfferedSleep(): boolean {
    return this.state.leadership?.hasOffered === true;
  }

  get hasSleepingQuorum(): boolean {
    return hasSleepingQuorum(this.state);
  }

  isAtRest(nowMs: number): boolean {
    this.advance(nowMs);
    return isAtRest(this.state);
  }

  putOffCommitNotice(): void {
    putOffCommitNotice(this.state);
  }

  /** Call it only at rest. It has no effects. */
  offerSleep(): void {
    offerSleep(this.state);
  }

  acceptSleep(standIn: StandIn, end: LogEnd, nowMs: number): boolean {
    this.advance(nowMs);
    return acceptSleep(this.state, standIn, end);
  }

  onSleepAccepted(standIn: StandIn, end: LogEnd): void {
    onSleepAccepted(this.state, standIn, end);
  }

  onMemberAwake(peer: PeerId, nowMs: number): void {
    this.advance(nowMs);
    onMemberAwake(this.state, peer);
  }

  wake(nowMs: number, silentMs = 0, hasWork = false): void {
    this.advance(nowMs);
    wake(this.state, silentMs, hasWork);
  }

  /** Its election is overdue, as is that of the other members. They campaign in turns, beginning with 0. */
  campaignInTurn(turn: number, nowMs: number): void {
    this.state.electionMs = nowMs + turn * raftTimes.turn;
  }

  /** Whether its leader was known to be gone at its last step. */
  get hurries(): boolean {
    return this.state.hurries;
  }

  get isSuccessor(): boolean {
    return this.state.isSuccessor;
  }

  /** A peer has applied this entry. Without a leader nobody else says that it is committed. */
  learnCommit(index: number, term: number): void {
    if (term > 0 && this.leader === '' && this.state.log.termAt(index) === term)
      this.state.commitTo(index);
  }

  /** Resets a follower with a `conflict` as if it had lost its disk. The caller empties the log and the state. */
  forgetLog(): void {
    invariant(
      this.state.conflict !== undefined,
      'only a log that contradicts its leader is given up',
    );
    this.state.forgetLog();
  }

  /** `RaftRules.servers` may have changed since the last vote arrived. */
  recountVotes(nowMs: number): void {
    this.advance(nowMs);
    countVotes(this.state);
  }

  /** Returns the peers that were removed. See rescue.ts. */
  evict(eviction: Eviction, nowMs: number): PeerId[] {
    this.advance(nowMs);
    return evictPeers(this.state, eviction);
  }

  /** Returns an error if it is not possible. See rescue.ts. */
  rescue(quorum: number, nowMs: number): string | undefined {
    this.advance(nowMs);
    return rescueQuorum(this.state, quorum);
  }

  /** An observer stores and votes, and does not lead. For caretakers see elect.ts. */
  observe(isObserver: boolean, nowMs: number, mayBeCaretaker = false): void {
    const { state } = this;
    state.mayBeCaretaker = mayBeCaretaker;
    this.advance(nowMs);
    if (isObserver === state.isObserver) return;
    state.isObserver = isObserver;
    if (isObserver) {
      state.preVotes = undefined;
      return;
    }
    if (!state.isSuccessor) state.awaitLeader();
    if (state.leadership === undefined) return;
    state.leadership.isCaretaker = false;
    this.onApplied(state.applied, nowMs);
  }

  /**
   * Reports that the log is durable up to `index`, which was its end when the write began. Call it in the order of the
   * writes. A leader's vote was stored after all its earlier writes, so for a leader this is about its own entries.
   */
  onStored(index: number, nowMs: number): void {
    this.advance(nowMs);
    if (this.state.leadership !== undefined) countOwnLog(this.state, index);
  }

  /** Like `onStored`, but the log is only written. This and the next two: see early-commit.ts. */
  onWritten(index: number, nowMs: number): void {
    this.advance(nowMs);
    if (this.state.leadership !== undefined) countOwnWrite(this.state, index);
  }

  get mayConfirmEarly(): boolean {
    return mayConfirmEarly(this.state);
  }

  writtenBy(count: number): number {
    return writtenBy(this.state, count);
  }

  /** The leader's own receipt for its log up to `index`. This and the next two: see receipts.ts. */
  onReceived(index: number): void {
    const { leadership } = this.state;
    if (leadership !== undefined)
      leadership.receivedIndex = Math.max(leadership.receivedIndex, index);
  }

  get countsReceipts(): boolean {
    return countsReceipts(this.state);
  }

  get receivedIndex(): number {
    return receivedByMajority(this.state);
  }

  /** It leads, and a majority of the members could not vouch for their logs when they elected it. */
  get isElectedInDoubt(): boolean {
    const { role, votes, members } = this.state;
    return role === 'leader' && [...votes.values()].filter(Boolean).length >= members.majority;
  }

  /** Its files have turned out to be an older copy. That does not matter if it has caught up since the start. */
  doubt(): void {
    if (!this.state.wasComplete && !this.state.isNew) this.state.isInDoubt = true;
  }

  onApplied(index: number, nowMs: number): void {
    const { state } = this;
    this.advance(nowMs);
    const { leadership, members } = state;
    state.applied = Math.max(state.applied, Math.min(index, state.commitIndex));
    members.forgetBefore(state.applied);
    if (state.isSuccessor && state.applied === state.commitIndex) state.electionMs = nowMs;
    if (leadership === undefined || leadership.isComplete || leadership.isCaretaker) return;
    if (state.applied < leadership.firstIndex) return;
    leadership.isComplete = true;
    state.effects.leads = true;
  }

  /** A stored append entry of `bytes` has left for a peer that catches up; see `CatchUpWork`. */
  onSent(inbox: number, index: number, bytes: number): void {
    noteSent(this.state, inbox, index, bytes);
  }

  onSnapshotSent(inbox: number): void {
    noteSnapshotSent(this.state, inbox);
  }

  /** A snapshot covers what was applied up to `index`; the log begins behind it. */
  onCompacted(index: number): void {
    const { state } = this;
    const { log } = state;
    if (index <= log.baseIndex || index > state.applied) return;
    state.logBytes = state.bytesOf(log.lastIndex - index);
    log.compact(index);
    state.isBaseExact = true;
    checkCatchUps(state);
  }

  /** Returns the members and the term at `index`, for a snapshot. */
  describe(index: number): { term: number; peers: PeerState } {
    return { term: this.state.log.termAt(index), peers: this.state.members.at(index) };
  }
}
