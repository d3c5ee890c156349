/** What only a leader knows. It is gone when leading ends: nothing of it holds in another term. */
import { raftTimes } from './rules.ts';
import type { PeerId } from './words.ts';

/** Of a member or learner. */
export interface Progress {
  lastContactMs: number;
  /** What it confirmed last. */
  matchIndex: number;
  /** The highest index of this term that it has confirmed, early or after a sync. */
  writtenIndex: number;
  /** What it must confirm to have caught up. */
  target: number;
  /** The last round that it has answered (read-rounds.ts). */
  round: number;
}

/** A peer that is sent what it lacks. */
export interface PeerCatchUp {
  readonly peer: PeerId;
  readonly to: string;
  readonly inbox: number;
  /** Where the peer's log ended when it asked. */
  readonly askedIndex: number;
  /** What the leader had when it was asked last: the rest comes live. */
  through: number;
  needsSnapshot: boolean;
  next: number;
  /** Sent and not confirmed, by index. */
  readonly sent: Map<number, number>;
  sentBytes: number;
  /** Since when a confirmation is due, while `sent` has something. */
  awaitedMs: number;
  lastContactMs: number;
}

export class Leadership {
  /** Of the first own entry. With it everything before is committed, too. */
  readonly firstIndex: number;
  readonly electedMs: number;
  /** When it began to lead, or last took somebody in. */
  sinceMs: number;
  /** Everything that predecessors committed is applied: the upper layer may act. */
  isComplete = false;
  /** An observer was elected. It never acts as a leader, and hands over to a member that has its whole log. */
  isCaretaker = false;
  /** The own log is durable up to here. */
  storedIndex = 0;
  /** The own log is written up to here, and whether anybody has confirmed early in this term (early-commit.ts). */
  writtenIndex = 0;
  takesEarly = false;
  /** Who confirmed exactly this index. nats-server's leaders count so, and what they count must be sent to them. */
  readonly acks = new Map<number, PeerId[]>();
  ackedMax = 0;
  /** The commit of the last append entry that has left. */
  sentCommitIndex = 0;
  /** The last round that has begun. */
  round = 0;
  readonly progress = new Map<PeerId, Progress>();
  readonly catchUps = new Map<PeerId, PeerCatchUp>();
  heartbeatMs: number;
  quorumCheckMs: number;

  constructor(firstIndex: number, nowMs: number) {
    this.firstIndex = firstIndex;
    this.electedMs = nowMs;
    this.sinceMs = nowMs;
    this.heartbeatMs = nowMs + raftTimes.heartbeat;
    this.quorumCheckMs = nowMs + raftTimes.lostQuorum;
  }

  hadContactWithin(peer: PeerId, ms: number, nowMs: number): boolean {
    const lastContactMs = this.progress.get(peer)?.lastContactMs;
    return lastContactMs !== undefined && nowMs - lastContactMs <= ms;
  }
}
