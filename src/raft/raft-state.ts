/**
 * One member of a group, as far as all of its roles share it, and the steps that all of them take. What it tells the
 * outside goes through `effects`; nothing here waits, reads a clock or holds a payload.
 */

import { invariant } from '../base/invariant.ts';
import { LazyMap, LazySet } from '../base/lazy-collections.ts';
import type { AppendEntry } from './append-entry.ts';
import { Effects, type Outgoing } from './effects.ts';
import type { Leadership, StandIn } from './leadership.ts';
import { Membership } from './membership.ts';
import type { VoteRequest } from './messages.ts';
import type { Patience } from './patience.ts';
import type { PeerState } from './peer-state.ts';
import { type RaftRules, raftLimits, raftTimes } from './rules.ts';
import { TermRuns } from './term-runs.ts';
import type { PeerId } from './words.ts';

export type Role = 'follower' | 'candidate' | 'leader';

export interface Randomness {
  below(n: number): number;
}

export interface RaftParts {
  readonly rules: RaftRules;
  readonly random: Randomness;
  readonly patience?: Patience | undefined;
}

/** What the disk has. */
export interface RestoredGroup {
  readonly term: number;
  readonly vote: PeerId;
  /** Of the last entry that the snapshot covers; without one 0 and 0. `isExact`: see `RaftState.isBaseExact`. */
  readonly snapshot: { readonly term: number; readonly index: number; readonly isExact?: boolean };
  /** The snapshot's, or that of `peers.idx`. */
  readonly peers: PeerState;
  /** What follows the snapshot. */
  readonly log: Iterable<AppendEntry>;
  /** Known to be committed from elsewhere, or 0. */
  readonly commit: number;
  /** The group was never seen before: everybody's log is empty. */
  readonly isNew: boolean;
  /**
   * Chosen as a member, but not known to be one. While it catches up its log may name it, if it was one before: that
   * says nothing until it has everything.
   */
  readonly isJoining: boolean;
  /** The log may lack entries that this member confirmed: its disk was lost, or it was taken out of the group before. */
  readonly isInDoubt: boolean;
}

/** A follower that is sent what it lacks. */
export interface FollowerCatchUp {
  readonly inbox: number;
  /** The append entry that could not follow: who is as far has caught up. */
  readonly term: number;
  readonly index: number;
  /** Own last index, and since when. */
  seenIndex: number;
  seenMs: number;
}

export class RaftState {
  readonly self: PeerId;
  readonly rules: RaftRules;
  readonly random: Randomness;
  readonly patience: Patience | undefined;
  readonly effects = new Effects();
  readonly log = new TermRuns();
  readonly members: Membership;
  role: Role = 'follower';
  term: number;
  votedFor: PeerId;
  /** In which `vote` was given. */
  private voteTerm: number;
  /** Empty: unknown. */
  leader: PeerId = '';
  commitIndex = 0;
  applied = 0;
  /** Rough size of the log behind the snapshot. */
  logBytes = 0;
  nowMs = 0;
  /** When to campaign, unless a leader is heard. */
  electionMs = 0;
  /** Votes in this term, and whether they come with an empty log. */
  readonly votes = new LazyMap<PeerId, boolean>();
  /** The servers that do not object to its election in this term, but are not members according to its log or their own. */
  readonly outsiders = new LazySet<PeerId>();
  /** Who has consented to its pre-vote. Undefined: none is under way. */
  preVotes: Set<PeerId> | undefined;
  /** Until then a follower takes its leader for alive, and does not help to elect another. */
  leaderLivesUntilMs = 0;
  /** It counts only while the follower sleeps. */
  leaderStandIn: StandIn | undefined;
  /** The last request that was ignored for that reason. It may have overtaken the news that the leader is gone. */
  ignoredVote:
    | { readonly request: VoteRequest; readonly reply: string; readonly untilMs: number }
    | undefined;
  leadership: Leadership | undefined;
  catchUp: FollowerCatchUp | undefined;
  /** What was committed when this follower's log came level with its leader's. Infinity while it is not level. */
  levelIndex = Number.POSITIVE_INFINITY;
  /** An index that is committed here, where the leader has something else, or nothing. */
  conflict: number | undefined;
  /** The snapshot has the term of its index. One of nats-server may have that of an entry nearby. */
  isBaseExact: boolean;
  /** Number of the last inbox for a catch-up. */
  inboxes = 0;
  isObserver = false;
  /** Of an observer: it may be elected as a caretaker, which only passes its log on (elect.ts). */
  mayBeCaretaker = false;
  /** Others need its log, so it campaigns at its next election timeout even as an observer or while joining. */
  isLogNeeded = false;
  /** Who last handed over to it as a caretaker, and when. */
  predecessor: PeerId = '';
  caretakerMs = Number.NEGATIVE_INFINITY;
  isNew: boolean;
  isJoining: boolean;
  isInDoubt: boolean;
  /** Since the start, it has led or has had the whole log of a leader. */
  wasComplete = false;
  /** First leader of a new group, as its creator wishes. */
  isPreferred = false;
  /** So long it counts votes of empty logs. Later the others may have elected, and one of them lost its disk since. */
  trustsEmptyUntilMs = 0;
  /** The leader handed over to this member, which does not wait for another one now. */
  isSuccessor = false;
  /** The leader is known to be gone: until then, or until another is heard, nobody waits for it. */
  hurriesUntilMs = 0;
  /** Too much is not applied; see `raftLimits`. */
  isResting = false;
  /** Who was taken out of an open group, and when. */
  readonly removed = new LazyMap<PeerId, number>();

  constructor(self: PeerId, restored: RestoredGroup, { rules, random, patience }: RaftParts) {
    this.self = self;
    this.rules = rules;
    this.random = random;
    this.patience = patience;
    this.term = restored.term;
    this.votedFor = restored.vote;
    this.voteTerm = restored.term;
    this.isJoining = restored.isJoining;
    this.isInDoubt = restored.isInDoubt;
    const { snapshot } = restored;
    this.members = new Membership(restored.peers, snapshot.index);
    this.log.restart(snapshot.index, snapshot.term);
    this.isBaseExact = snapshot.isExact === true;
    let commit = Math.max(restored.commit, snapshot.index);
    for (const entry of restored.log) {
      this.append(entry);
      commit = Math.max(commit, entry.commit);
    }
    this.isNew = restored.isNew && this.log.lastIndex === 0;
    this.commitTo(commit);
  }

  /** Keeps the place of an append entry that follows the last one. */
  append(entry: AppendEntry): void {
    const { current } = this.members;
    invariant(entry.previousIndex === this.log.lastIndex, 'an entry follows the last one');
    this.log.append(entry.term);
    // Only in the first election do votes of empty logs count for it.
    this.isPreferred = false;
    this.members.store(this.log.lastIndex, entry);
    this.logBytes += entry.entries.dataBytes;
    if (this.members.current !== current && !this.rules.isManaged) this.noteRemoved(current.peers);
  }

  private noteRemoved(before: readonly PeerId[]): void {
    const { members } = this;
    if (members.isGathering) return;
    for (const peer of before) if (!members.has(peer)) this.removed.set(peer, this.nowMs);
    for (const peer of members.current.peers) this.removed.delete(peer);
  }

  /** Learners store and confirm, but what they store is not applied. */
  get applies(): boolean {
    if (!this.rules.isManaged || this.members.has(this.self)) return true;
    return this.members.changing(this.commitIndex) === this.self;
  }

  /** Whatever the log has up to `index` is committed. A snapshot is, whoever sent it. */
  commitTo(index: number): void {
    if (!this.applies) return;
    const next = Math.max(Math.min(index, this.log.lastIndex), this.log.baseIndex);
    if (next <= this.commitIndex) return;
    this.commitIndex = next;
    this.effects.applyThrough = next;
  }

  /** Gives up the log with all that was committed in it. Term and vote stay. */
  forgetLog(): void {
    this.members.restart(this.members.current, 0);
    this.log.restart(0, 0);
    this.commitIndex = 0;
    this.applied = 0;
    this.logBytes = 0;
    this.catchUp = undefined;
    this.conflict = undefined;
    this.levelIndex = Number.POSITIVE_INFINITY;
    this.isInDoubt = true;
  }

  saveVote(vote: PeerId): void {
    invariant(
      this.votedFor === '' || this.votedFor === vote || this.voteTerm < this.term,
      'a term has one vote',
    );
    this.voteTerm = this.term;
    this.votedFor = vote;
    this.effects.hardState = { term: this.term, vote };
  }

  /** A newer term, in which this member did not vote yet and knows no leader. */
  enterTerm(term: number): void {
    invariant(term > this.term, 'terms grow');
    this.becomeFollower('');
    this.term = term;
    this.conflict = undefined;
    this.saveVote('');
  }

  becomeFollower(leader: PeerId): void {
    if (this.leadership?.isComplete) this.effects.leads = false;
    this.leadership = undefined;
    this.role = 'follower';
    this.isSuccessor = false;
    this.preVotes = undefined;
    this.leader = leader;
    this.awaitLeader();
  }

  /** The leader of this term has spoken. */
  hearLeader(): void {
    this.leaderLivesUntilMs = this.nowMs + raftTimes.live;
    this.preVotes = undefined;
    if (this.isSuccessor) return;
    this.isLogNeeded = false;
    this.awaitLeader();
  }

  /** Uniform, drawn anew each time. */
  private between(minMs: number, maxMs: number): number {
    return minMs + this.random.below(maxMs - minMs);
  }

  awaitLeader(): void {
    this.electionMs = this.nowMs + this.between(raftTimes.electionMin, raftTimes.electionMax);
  }

  /** Call it after `awaitLeader`. A successor may have missed the transfer, and clients wait for only a few seconds. */
  awaitSuccessor(): void {
    this.electionMs = this.nowMs + Math.ceil((this.electionMs - this.nowMs) / 4);
  }

  get hurries(): boolean {
    return this.nowMs < this.hurriesUntilMs;
  }

  campaignSoon(): void {
    this.electionMs = this.nowMs + this.between(raftTimes.campaignMin, raftTimes.campaignMax);
  }

  /** Estimated size of so many entries of the log. */
  bytesOf(entries: number): number {
    const stored = this.log.lastIndex - this.log.baseIndex;
    return stored === 0 ? 0 : (entries * this.logBytes) / stored;
  }

  /** Whether so many entries are more than a member should have pending; their size is estimated. */
  isTooMuch(entries: number, { rested }: { rested: boolean }): boolean {
    const bytes = this.bytesOf(entries);
    return rested
      ? entries > raftLimits.restedEntries || bytes > raftLimits.restedBytes
      : entries > raftLimits.pendingEntries || bytes > raftLimits.pendingBytes;
  }

  send(to: string, message: Outgoing['message'], inbox = 0): void {
    this.effects.atOnce.push({ to, message, inbox });
  }

  sendOnceStored(to: string, message: Outgoing['message']): void {
    this.effects.onceStored.push({ to, message, inbox: 0 });
  }
}
