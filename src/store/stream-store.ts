/**
 * The interface of a stream's message storage, which the file store and the memory store implement.
 *
 * **Stage, commit, apply.** A mutation is *staged*: it gets its sequence and its bytes, and nothing else changes. The committer
 * (committer.ts) takes what was staged at the end of the turn and makes it durable. Then the store *applies* it, in the order of staging:
 * indexes and counts change, limits are enforced, and the listener is notified of each. All reads (`read`, `state`, `numPending`…) see
 * applied mutations only, so everything visible is durable. Checks that must see the tail (`stagedLastSequence`, `stagedSubjectSequence`,
 * `refusal`) see staged ones as well. When a commit fails, everything staged is dropped, the sequences of the lost messages are not reused,
 * and the listener is notified once.
 *
 * **Removals** are staged too, also those by max_msgs, max_bytes and max_msgs_per_subject. They take effect in the order in which they were
 * asked for, even if one needs the disk or several batches (changes/stream-changes.ts). Age and TTL are staged by `expire`, which the owner
 * calls when `nextExpiryMs` says so.
 *
 * **Cold reads.** A read that would have to wait for the disk or a bucket returns `cold`; await `warm` and ask again. Anything that was read before
 * that await must be checked again after it.
 *
 * Subjects are latin1 strings of their bytes. Filters are subjects, wildcards allowed; `>` or '' is everything.
 */
import { firstAtLeast } from '../base/first-at-least.ts';
import type { CommitBatch } from './committer.ts';
import type { StoredMsg } from './stored-msg.ts';
import type { SubjectPage } from './subject-pages.ts';

/** The part of a stream's configuration that its store acts on. -1 is unlimited. */
export interface StoreConfig {
  readonly name: string;
  /** Literal stream subjects count for the size of blocks. */
  readonly subjects: readonly string[];
  readonly retention: 'limits' | 'interest' | 'workqueue';
  readonly discard: 'old' | 'new';
  readonly discardNewPerSubject: boolean;
  readonly maxMsgs: number;
  readonly maxBytes: number;
  readonly maxMsgsPerSubject: number;
  readonly maxMsgSize: number;
  /** 0: messages do not age. */
  readonly maxAgeNs: bigint;
  readonly compression: 'none' | 's2';
  /** The first sequence of an empty new stream; 0 or 1 for the usual one. */
  readonly firstSequence: number;
  readonly allowMsgTtl: boolean;
  readonly allowMsgSchedules: boolean;
  /** 0: no delete markers. */
  readonly subjectDeleteMarkerTtlNs: bigint;
  /** It is offloaded, or on its way back. */
  readonly mayHaveStubs?: boolean;
}

/** Other changes that are committed atomically with a store's configuration. */
export interface ConfigChange {
  /** Adds to the batch that makes the configuration durable; not called where there is no disk. */
  collect(batch: CommitBatch): void;
  /**
   * Called when the configuration is durable and in effect, in order with the mutations: all that was staged before it has been applied.
   * Must not throw.
   */
  apply(): void;
}

/** A message to stage. The buffers are copied before `stage` returns. */
export interface NewMsg {
  readonly subject: string;
  /** The complete header, from `NATS/1.0` to the empty line; undefined if there is none. */
  readonly header: Buffer | undefined;
  readonly payload: Buffer;
  readonly timeHi: number;
  readonly timeLo: number;
  /**
   * When its own TTL (Nats-TTL) ends, in seconds since 1970; the nanoseconds of its timestamp are added. 0: it has no TTL. -1: it never
   * expires, not even by age.
   */
  readonly expiresSeconds: number;
  /** When the message is due, if it is a schedule. Otherwise both are 0. */
  readonly scheduleHi: number;
  readonly scheduleLo: number;
  /** The sequence it must get (mirrors): at least `tailSequence + 1`; 0: the next. */
  readonly sequence: number;
  /** The message need not be in the same commit batch as the changes staged before or after it. */
  readonly apart?: boolean;
  /** It is a stub that another replica has made (file/stub.ts). Only a store that may have stubs takes one. */
  readonly isStub?: boolean;
  // The rest is for the log of a replicated stream.
  /** The subject before the stream's transform; empty: the same. */
  readonly sentAs?: string;
  /** The message was copied from the origin of a mirror. */
  readonly sourced?: boolean;
  readonly expectsMsgId?: boolean;
  readonly batch?: BatchPlace | undefined;
}

/** The position of a message in an atomic batch, counted from 1. */
export interface BatchPlace {
  readonly id: string;
  readonly place: number;
  readonly isLast: boolean;
}

/** Why a message may not be stored. Each maps to one of nats-server's texts for error 10077. */
export type StoreRefusal = 'maxMsgs' | 'maxBytes' | 'maxMsgsPerSubject' | 'tooLarge';

export type ReadResult = 'ok' | 'none' | 'cold' | 'damaged';

export type RemovalReason =
  'limit' | 'age' | 'ttl' | 'delete' | 'ack' | 'purge' | 'rollup' | 'schedule';

/** Notifies the owner of a store while mutations are applied. Calls come in order, and never from inside `stage…`. */
export interface StoreListener {
  /** A message is durable and visible. `subject` is the one it was staged with. */
  onStored(sequence: number, subject: string, size: number): void;
  /** A message is gone. `size` as in StoreState.bytes. */
  onRemoved(sequence: number, subject: string, size: number, reason: RemovalReason): void;
  /**
   * All messages through this sequence are gone at once by a purge of everything. Without it, `onRemoved` is called
   * for each, which has to read them all.
   */
  onPurged?(through: number, msgs: number, bytes: number): void;
  /** The same for many messages at the front of the stream, while later ones stay. */
  onCut?(through: number, reason: RemovalReason): void;
  /**
   * True: a series of `onStored` and `onRemoved` follows, and no other code runs until the call with false. So the listener may
   * collect them until then.
   */
  onApplying?(isApplying: boolean): void;
  /** The last message of a subject has expired by age or TTL, and the stream wants a marker for it. */
  onMarkerDue(subject: string, reason: 'MaxAge'): void;
  /**
   * The same before that removal is committed. A marker that is staged during this call is committed together with it, so no crash
   * can come between the two. Otherwise `onMarkerDue` follows.
   */
  stageMarker?(subject: string): void;
  /** All of a commit's mutations were applied (or there were none of ours). Replies may go out now. */
  onCommitted(): void;
  /** The staged changes could not be made durable and were dropped. Every response that waited for them is an error. */
  onFailed(error: Error): void;
  /** This file looks damaged, but no read has reached the damage yet. `onDamage` will give the details. */
  onSuspect?(file: string): void;
  /** Damage was found; the message or range is not served any more. */
  onDamage(report: DamageReport): void;
  /** Some time after `onDamage`: the counts of subjects no longer include the lost messages. */
  onRecounted?(): void;
  /** Runs disk operations that limits, expiry, a delete or a purge depend on. The owner may repeat them if they fail. */
  insistOn?<T>(work: () => Promise<T>): Promise<T>;
  /** The content of an erased message is still in this file. The store will try again. */
  onNotErased?(file: string, error: Error): void;
  /** Limits or age have to remove messages from a file that cannot be read. They will try again. */
  onLimitsStalled?(file: string, error: Error): void;
}

export interface DamageReport {
  /** Path below the store directory. */
  readonly file: string;
  readonly what: string;
  /** Sequences that are lost, as ranges; empty when unknown. */
  readonly lost: readonly { readonly first: number; readonly last: number }[];
  /** Where the damaged part was quarantined, if it was. */
  readonly quarantine: string | undefined;
}

/** Applied state. Times in halves of nanoseconds; both 0 stand for no time. */
export interface StoreState {
  readonly msgs: number;
  /** As nats-server counts: record overhead included. */
  readonly bytes: number;
  readonly firstSequence: number;
  readonly lastSequence: number;
  readonly firstTimeHi: number;
  readonly firstTimeLo: number;
  readonly lastTimeHi: number;
  readonly lastTimeLo: number;
  readonly numSubjects: number;
  readonly numDeleted: number;
  /** The sequences and bytes that were lost through damage; undefined if there are none. */
  readonly lost: { readonly msgs: readonly number[]; readonly bytes: number } | undefined;
}

export interface PurgeRequest {
  /** '' or '>': everything. */
  readonly filter: string;
  /** Messages below this sequence; 0: no bound. Not with `keep`. */
  readonly below: number;
  /** Keeps this many of the newest messages that match the filter. */
  readonly keep: number;
  /** It is part of a message, whose acknowledgement waits for it however long it takes. */
  readonly isRollup?: boolean;
  /** Called if the store lags (`isLagging`) before the purge has ended. The store then completes it in spite of disk errors. */
  readonly onLagging?: () => void;
}

export interface MatchCount {
  readonly total: number;
  /** The last sequence at that moment. */
  readonly through: number;
  /** Messages that were removed during the count may or may not be included. */
  readonly isGuess?: boolean;
}

/** The messages that one reader is going to need. Those that are offloaded are fetched ahead. */
export interface Upcoming {
  /** It is the same object in each call of that reader. */
  readonly reader: object;
  /** The first of them after a sequence, or 0. */
  after(sequence: number): number | Promise<number>;
}

export function upcomingIn(ascending: Float64Array): Upcoming {
  return {
    reader: ascending,
    after: (sequence) => ascending[firstAtLeast(ascending, sequence + 1)] ?? 0,
  };
}

export interface MessageReads {
  read(sequence: number, into: StoredMsg): ReadResult;
  /** The message with the lowest sequence >= `from` whose subject matches one of the filters; sets `into`. */
  readNext(from: number, filters: readonly string[], into: StoredMsg): ReadResult;
  /** The last message of a literal subject or of all subjects that match. */
  readLast(filter: string, into: StoredMsg): ReadResult;
  /** Makes the block around a sequence readable without waiting. Rejects on damage or a failing disk. */
  warm(sequence: number, upcoming?: Upcoming): Promise<void>;
  /**
   * Loads what `readNext` from this sequence, or `readLast`, needs. Call it after they have returned `cold`. A long search gives up when
   * `isWanted` returns false, and rejects with StoreClosedError when the store is closed.
   */
  warmNext(from: number, filters: readonly string[], isWanted?: () => boolean): Promise<void>;
  warmLast(filter: string, isWanted?: () => boolean): Promise<void>;
}

/** The reads for a caller that needs no payloads. They never wait for a bucket. */
export function headsOf<Reads>(store: Reads & Pick<StreamStore, 'heads'>): Reads | MessageReads {
  return store.heads ?? store;
}

export interface StreamStore extends MessageReads {
  readonly storage: 'file' | 'memory';
  listener: StoreListener;

  // ---- the tail, staged mutations included ----

  readonly stagedLastSequence: number;
  /** The last sequence that is visible or staged; those that a failed commit used up do not count: a mirror asks for them again. */
  readonly tailSequence: number;
  /** The time of the last message, staged ones included, in halves. */
  readonly stagedLastTimeHi: number;
  readonly stagedLastTimeLo: number;
  /**
   * Sequence of the last message of a literal subject, staged ones included; 0: none; undefined: that needs the disk.
   * A removal that still waits may take it.
   */
  stagedSubjectSequence(subject: string): number | undefined;
  /**
   * The same for a subject or filter, after every change so far, as a publisher's expectation needs it. Undefined: ask
   * again after `settled` and `warmLast`.
   */
  stagedMatch(filter: string): number | undefined;
  /**
   * Whether a message may be stored under discard new and the record limit; counts staged ones. A refusal is final unless
   * `isEnforcing`. `rollup`: the message replaces those of its subject, whose limit is no obstacle then.
   */
  refusal(
    subject: string,
    headerSize: number,
    payloadSize: number,
    rollup?: boolean,
  ): StoreRefusal | undefined;
  /** Bytes and mutations staged and not yet applied: the owner's back-pressure. */
  readonly stagedBytes: number;
  readonly stagedCount: number;
  /** Of a store in memory: what its messages and subjects really take. */
  readonly memoryBytes?: number | undefined;
  /** Dead space grows faster than compaction frees it, so publishers should wait. */
  readonly isOutpaced?: boolean;

  // ---- staging ----

  /** Returns the sequence. Call `refusal` first: this never refuses. */
  stage(msg: NewMsg): number;
  /** Raises the last sequence over missing ones, up to and with `through` (mirrors over a gap). */
  stageSkip(through: number, timeHi: number, timeLo: number): void;
  /**
   * Removes a message with a tombstone. `erase` overwrites its bytes. False: no such message (staged
   * removals count). It is visible until the commit.
   */
  stageRemove(sequence: number, reason: RemovalReason, erase?: boolean): boolean;
  /** Stages the removal of what is too old or past its TTL. Bounded work per call: true when there may be more. */
  expire(nowHi: number, nowLo: number): boolean;
  /** Call it right after `expire`. Resolves with true if that needed messages from disk, which are now loaded. */
  loadedForExpiry?(): Promise<boolean>;
  /**
   * Removes what the request says among the messages that are stored or staged now; resolves with how many
   * once that is durable.
   */
  purge(request: PurgeRequest): Promise<number>;
  /**
   * Directly after a message that is not `apart` was staged: removes the earlier ones of its subject. Resolves when that is
   * durable. Small rollups of one commit batch get the same promise. A replicated store does not have it.
   */
  stageRollup?(subject: string): Promise<unknown>;
  /** Removals wait for the disk or for their turn. `settled` waits for them. */
  readonly isEnforcing: boolean;
  /**
   * A purge or a new configuration has taken too long for publishers to wait. Their messages are confirmed before the ones that they
   * push out are removed. The final result is the same, also after a crash.
   */
  readonly isLagging: boolean;
  /** Rewrites the block that may still have this message, which was removed without an erasure. */
  eraseRemoved?(sequence: number): void;
  /** Ask after `settled`: why the content of a message that was erased is still in a file. The store keeps trying. */
  erasureError?(sequence: number): Error | undefined;
  /** Messages from this sequence on must not be acknowledged yet, because the messages they push out are still there. Usually Infinity. */
  readonly unconfirmedFrom: number;
  /** Resolves once everything staged so far is durable and applied; rejects when it failed. */
  settled(): Promise<void>;
  /** The same, but a store that lags does not wait for its removals. */
  confirmed(): Promise<void>;

  // ---- reading, applied state ----

  state(): StoreState;
  /** Only a store that can offload has it. Use `headsOf`. */
  readonly heads?: MessageReads | undefined;
  /** The messages up to a sequence that match and are there now. */
  snapshot(filters: readonly string[], through: number): StoreSnapshot;

  /** A page of the subjects that match, in the order of their bytes (subject-pages.ts); resolves with how many match in all. */
  subjects(filter: string, page: SubjectPage): Promise<number>;
  /** The number of messages with a literal subject. */
  countOf(subject: string): number;
  /**
   * Counts the messages with sequence >= `from` that match one of the filters (`lastPerSubject`: only the last of each subject). Counting
   * may take a while. `tell` is called at the moment for which the count is exact; later additions and removals are not included.
   * A caller that counts the messages after `until` itself lets a long count end there, instead of chasing the publishers.
   */
  numPending(
    from: number,
    filters: readonly string[],
    lastPerSubject: boolean,
    tell: (count: MatchCount) => void,
    until?: number,
  ): Promise<void>;
  /** The last sequence of each subject that matches, ascending, none above `upTo` (0: no bound, also not for what comes meanwhile). Rejects with TooManySubjectsError above `max`. */
  multiLast(filters: readonly string[], upTo: number, max: number): Promise<Float64Array>;
  /** The first sequence whose time is not before the given one; last + 1 when there is none. */
  sequenceFromTime(timeHi: number, timeLo: number): Promise<number>;
  /** No message below this sequence has a `Nats-Msg-Id`. Missing or 0 where that is not known. */
  readonly msgIdsFrom?: number;
  /** Deleted sequences between first and last, ascending, as ranges, from a sequence on. */
  deletedRanges(visit: (first: number, last: number) => boolean, from?: number): void;

  // ---- timers ----

  /** Wall-clock milliseconds when `expire` has something to do next; Infinity: nothing to expire. */
  nextExpiryMs(): number;
  /** Due schedules at this time, at most `max`; the owner produces their messages and restages or removes them. */
  dueSchedules(nowHi: number, nowLo: number, max: number): readonly DueSchedule[];
  nextScheduleMs(): number;
  /** Makes schedules due again whose messages were never stored. */
  releaseSchedules(): void;

  // ---- life ----

  /**
   * Follows a changed configuration, in its place among the mutations. Resolves once that is durable, and limits that shrank are
   * enforced or the store lags. When it rejects nothing has changed, and `change.apply` was not called.
   */
  updateConfig(config: StoreConfig, change?: ConfigChange): Promise<void>;
  /** Bytes on disk or in memory, for the account's accounting. */
  readonly usedBytes: number;
  /** Clean stop: everything staged is committed, state is written. */
  close(): Promise<void>;
  /** Removes everything, durably. */
  destroy(): Promise<void>;
}

/** Reads go from low to high sequences. After `cold`, await `warm` and ask again. */
export interface StoreSnapshot {
  read(sequence: number, into: StoredMsg): ReadResult;
  readNext(from: number, into: StoredMsg): ReadResult;
  /** As `StreamStore.multiLast`, with a bound above 0. Call it before any read. */
  lasts(upTo: number, max: number): Promise<Float64Array>;
  /** Rejects with StoreClosedError when the store was closed, and with the error of the disk. */
  warm(isWanted?: () => boolean): Promise<void>;
  /** Another snapshot of the same moment, up to a sequence. Call it before any read. */
  copy(through: number): StoreSnapshot;
  close(): void;
}

export class StoreClosedError extends Error {
  readonly code = 'STORE_CLOSED';

  constructor() {
    super('stream closed');
  }
}

/** The message exists, but its payload cannot be fetched from the bucket now. */
export class OffloadedReadError extends Error {
  readonly code = 'OFFLOADED_READ';
  readonly sequence: number;
  /** The bucket has not responded in time, or has a fault that may pass. */
  readonly mayPass: boolean;

  constructor(sequence: number, reason: string, mayPass = false) {
    super(`message ${sequence} is offloaded, and cannot be read now: ${reason}`);
    this.mayPass = mayPass;
    this.sequence = sequence;
  }
}

export interface DueSchedule {
  readonly sequence: number;
  readonly subject: string;
}

/** `multiLast` found more subjects than asked for. */
export class TooManySubjectsError extends Error {
  readonly code = 'TOO_MANY_SUBJECTS';
}

export const everything: readonly string[] = ['>'];
