/**
 * The state that only a leader has. It is discarded when leadership ends, because none of it holds in another term.
 */
import { LazyMap } from '../base/lazy-collections.ts';
import { raftTimes } from './rules.ts';
import type { PeerId } from './words.ts';

/** An unbroken contact with another server, which stands in for the messages of sleeping members (sleep.ts). */
export interface StandIn {
  readonly peer: PeerId;
  readonly lastContactMs: number;
  /** Once it is false, it stays so. */
  readonly isOpen: boolean;
}

/** The leader's view of a member or learner. */
export class Progress {
  /** The last index that it has confirmed. */
  matchIndex = 0;
  /** The highest index of this term that it has confirmed, early or after a sync. */
  writtenIndex = 0;
  /** The same with its receipts (receipts.ts). */
  receivedIndex = 0;
  /** The index that it must confirm to count as caught up. */
  target: number;
  /** The last round that it has answered (read-rounds.ts). */
  round = 0;
  respondedMs = 0;
  /** Set while the member sleeps. */
  standIn: StandIn | undefined = undefined;

  constructor(target: number) {
    this.target = target;
  }

  get lastContactMs(): number {
    return Math.max(this.respondedMs, this.standIn?.lastContactMs ?? 0);
  }

  onAwake(): void {
    this.respondedMs = this.lastContactMs;
    this.standIn = undefined;
  }
}

/** A peer that is being sent the entries that it is missing. */
export interface PeerCatchUp {
  readonly peer: PeerId;
  readonly to: string;
  readonly inbox: number;
  /** Where the peer's log ended when it asked. */
  readonly askedIndex: number;
  /** The leader's last index at the peer's latest request. Later entries arrive live. */
  through: number;
  needsSnapshot: boolean;
  next: number;
  /** Sent and not confirmed, by index. */
  readonly sent: Map<number, number>;
  sentBytes: number;
  /** Since when the leader has been waiting for a confirmation. Only valid while `sent` is not empty. */
  awaitedMs: number;
  lastContactMs: number;
}

export class Leadership {
  /** The index of this leader's first entry. Committing it commits all earlier ones too. */
  readonly firstIndex: number;
  readonly electedMs: number;
  /** When it became the leader, or last admitted a member. */
  sinceMs: number;
  /** Everything that predecessors committed is applied: the upper layer may act. */
  isComplete = false;
  /** An observer was elected. It never acts as a leader, and hands over to a member that has its whole log. */
  isCaretaker = false;
  /** The leader's own log is durable up to this index. */
  storedIndex = 0;
  /**
   * How far the leader's own log is written, and whether any member has confirmed early in this term
   * (early-commit.ts).
   */
  writtenIndex = 0;
  takesEarly = false;
  /** The leader's own receipt. */
  receivedIndex = 0;
  /**
   * The peers that confirmed exactly this index. nats-server's leaders count this way, so they must be sent those
   * confirmations.
   */
  readonly acks = new Map<number, PeerId[]>();
  ackedMax = 0;
  /** The commit index in the last append entry that was sent, or a later one that the members need not learn at once. */
  sentCommitIndex = 0;
  /** The last round that has begun. */
  round = 0;
  readonly progress = new Map<PeerId, Progress>();
  readonly catchUps = new LazyMap<PeerId, PeerCatchUp>();
  /** It has offered its members to sleep, and has sent no append entry since. */
  hasOffered = false;
  heartbeatMs: number;
  /** The heartbeat is due only because of a commit. */
  isNoticeDue = false;
  /** Since the last commit, a peer could not be admitted because another change was under way. */
  hasApplicant = false;
  quorumCheckMs: number;

  constructor(firstIndex: number, nowMs: number) {
    this.firstIndex = firstIndex;
    this.electedMs = nowMs;
    this.sinceMs = nowMs;
    this.heartbeatMs = nowMs + raftTimes.heartbeat;
    this.quorumCheckMs = nowMs + raftTimes.lostQuorum;
  }

  withdrawOffer(): void {
    this.hasOffered = false;
    for (const one of this.progress.values()) one.onAwake();
  }

  /** When it was last in contact with enough of the `others` to form a majority. New members have had no time to respond. */
  majorityContactMs(others: readonly PeerId[], quorum: number): number {
    if (quorum <= 1) return Number.POSITIVE_INFINITY;
    const times = others.map((peer) => this.progress.get(peer)?.lastContactMs ?? 0);
    return Math.max(this.sinceMs, times.sort((a, b) => b - a)[quorum - 2] ?? 0);
  }

  hadContactWithin(peer: PeerId, ms: number, nowMs: number): boolean {
    const lastContactMs = this.progress.get(peer)?.lastContactMs;
    return lastContactMs !== undefined && nowMs - lastContactMs <= ms;
  }
}
