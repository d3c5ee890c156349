/** What the parts of a stream see of it (local/stream.ts), and what they hear from it. */

import type { PeerId } from '../../raft/words.ts';
import type { Committer } from '../../store/committer.ts';
import type { Lineage } from '../../store/lineage.ts';
import type { Lender } from '../../store/offload/borrowed-reads.ts';
import type { RangeSet } from '../../store/range-set.ts';
import type {
  DamageReport,
  PurgeRequest,
  RemovalReason,
  StreamStore,
} from '../../store/stream-store.ts';
import type { StreamConfig } from '../config/stream-config.ts';
import type { AccountContext } from '../context/account-context.ts';
import type { JetStreamHost } from '../context/jetstream-host.ts';
import type { GroupMembership } from '../context/membership.ts';
import type { Fault, ReplicaRights, ReplicaState } from '../context/replica-state.ts';
import type { ApiError } from '../errors/api-error.ts';
import type { StrongReads } from './direct/strong-reads.ts';
import type { InternalMsg } from './internal-msg.ts';
import type { OffloadBudget, OffloadCapacity } from './offload-pace.ts';

export interface StreamContext {
  readonly account: AccountContext;
  readonly host: JetStreamHost;
  readonly name: string;
  /** For the log. */
  readonly label: string;
  readonly config: StreamConfig;
  /** Nanoseconds since 1970. */
  readonly createdNs: bigint;
  /** Another one when the stream joins or leaves a group: read it each time. */
  readonly store: StreamStore;
  readonly offload?: OffloadBudget | undefined;
  /** What its store writes through. */
  readonly committer: Committer;
  /** While it is a member of a Raft group. */
  readonly replica: StreamMembership | undefined;
  /** It takes messages here: it is alone, or leads its group. */
  readonly leads: boolean;
  readonly strongReads: StrongReads;
  /** Closed or deleted: whoever awaited something looks here before going on. */
  readonly closed: boolean;
  /** Takes a message of the server's own, perhaps later: its inflow hears of it. */
  publishInternal(msg: InternalMsg): void;
  /** Would a consumer get a message on this subject? */
  hasInterest(subject: string): boolean;
  /** The `count` messages that end with `sequence` are removed, because the stream has no consumer. */
  onDiscarded(sequence: number, count: number): void;
  /** Removes messages, durably, and moves consumers over them. Resolves with how many. */
  purge(request: PurgeRequest): Promise<number>;
  add<Part extends StreamPart>(part: Part): Part;
  remove(part: StreamPart): void;
  /** Moves the consumers, as `purge` does, after messages were removed in another way. */
  afterPurge(request: PurgeRequest): Promise<void>;
  /** All messages were purged on purpose: from now on it tells where it begins, also while it is empty. */
  onEmptied(): void;
  onDamage(report: DamageReport): void;
  /** As in StreamMembership. A stream without a Raft group tries once. */
  insistOn<T>(work: () => Promise<T>): Promise<T>;
}

/** The other replicas of an offloaded stream. */
export interface OtherReplicas {
  /** The follower whose disk can take least, if any is short of space. */
  readonly tightest: (OffloadCapacity & { readonly server: string }) | undefined;
  /** The least that the store of a follower can take beyond its budget. */
  readonly roomBytes: number;
  onTaken(bytes: number): void;
  lenders(): readonly Lender[];
}

export interface StreamMembership extends GroupMembership {
  readonly others: OtherReplicas;
  readonly state: ReplicaState;
  readonly fault: { raise(fault: Fault): void };
  /** Ends its fault without a repair, because an operator has chosen this copy. Rejects with the error of the disk. */
  acceptCopy(): Promise<void>;
  /** What it may do in that state. */
  readonly rights: ReplicaRights;
  /** Stands in front of the stream's own, and proposes what is staged. */
  readonly store: StreamStore;
  readonly config: {
    readonly expiresByClock: boolean;
    readonly term: number;
    proposeRemovals(removed: RangeSet): void;
    proposeLineage(lineage: Lineage): void;
  };
  /** For monitoring: the sequences that are still to be fetched, and at least 1 while it may not lead. */
  readonly lag: number;
  /** The same of a follower, as its leader knows it. */
  lagOf(peer: PeerId): number;
  /** A follower's log has more than its store. */
  readonly isBehindLog: boolean;
  /** Resolves with whether the store has come so far in time. A follower applies at once while somebody waits. */
  reach(point: LogPoint, withinMs: number): Promise<boolean>;
  /** Its data may be too old to be read, and the stream does not allow stale reads. */
  readonly isTooStale: boolean;
  /** A follower that is too stale stops taking direct gets until it has caught up. */
  leaveReadsIfStale(): void;
  /** See `StrongReads.pass`. */
  passBarrier(read: (isCurrent: boolean) => void): void;
  /** Calls back when the store has every message that was acknowledged before, or with false if no leader confirms that in time. */
  whenAcknowledgedAreHere(done: (isCurrent: boolean) => void): void;
  /** As a snapshot has it. Undefined: not now. */
  encodeSettledState(): Promise<Buffer | undefined>;
  /** Repeats work that the disk has refused until it succeeds, because the other members make the change too. */
  readonly unreadable: { insistOn<T>(work: () => Promise<T>): Promise<T> };
  /** Gives all members this position of a mirror or source. A follower does nothing. */
  proposePosition(name: string, position: { sequence: number; identity: string }): void;
  /** Limits or the disk have refused a message. */
  onRefused(error: ApiError): void;
}

/** A place in the history of a replicated stream, by the index in its log, by its last message, or by both. */
export interface LogPoint {
  readonly index?: number;
  readonly lastSequence?: number;
}

/** What hangs on a stream hears what its store applied. All optional; never called from inside `stage`. */
export interface StreamPart {
  onStored?(sequence: number, subject: string, size: number): void;
  onRemoved?(sequence: number, subject: string, size: number, reason: RemovalReason): void;
  /** As `StoreListener.onApplying`. */
  onApplying?(isApplying: boolean): void;
  onMarkerDue?(subject: string, reason: 'MaxAge'): void;
  /** Everything of a commit was applied: replies may go out, deliveries may begin. */
  onCommitted?(): void;
  onFailed?(error: Error): void;
  /** The configuration changed; `stream.config` is the new one. */
  onConfig?(old: StreamConfig): void;
  /** It begins to serve on this server, or ends to. */
  onLeader?(leads: boolean): void;
  /** The cluster has set the clock, so timers may be out of date. */
  onClockSet?(): void;
  /** A file of its messages is damaged. */
  onSuspect?(): void;
  /** The stream ends: stop timers and subscriptions. `deleted`: for good. */
  stop?(deleted: boolean): void | Promise<void>;
}
