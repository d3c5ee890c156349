/**
 * A stream: its configuration, its store, the way in (ingest), and its consumers. Owner of its state is the
 * loop that the stream lives on.
 *
 * What happens to a message: ingest.ts takes it from the publisher in the middle of its delivery, checks
 * it and stages it in the store. When the commit is durable the store applies it and tells the stream. Only the
 * parts that ask for it hear of each message (consumer/audiences.ts). All hear of the end of the commit, after which
 * acknowledgements and deliveries go out. Nothing is told before it is durable.
 *
 * Its parts see it as a StreamContext, and hang on it as StreamParts. They are told in the order in
 * which they were added: ingest first, consumers, then mirrors, sources and direct get.
 */

import { errorText } from '../../base/error-text.ts';
import { runAll } from '../../base/run-all.ts';
import type { Committer } from '../../store/committer.ts';
import { FileStreamStore } from '../../store/file/file-store.ts';
import type { OffloadStore } from '../../store/file/offload-store.ts';
import { DeferredCommitter } from '../../store/raft/deferred-committer.ts';
import type {
  DamageReport,
  PurgeRequest,
  RemovalReason,
  StoreConfig,
  StoreListener,
  StreamStore,
} from '../../store/stream-store.ts';
import { offloadIdOf, wantsOffload } from '../config/offload-keys.ts';
import type { StreamConfig } from '../config/stream-config.ts';
import type { StreamConsumers } from '../consumer/stream-consumers.ts';
import type { JetStreamHost } from '../context/jetstream-host.ts';
import type { Mirror } from '../sourcing/mirror.ts';
import type { Sources } from '../sourcing/sources.ts';
import { isAlone, isOfMessages, lossText, markLost, unmarkLost } from '../stream/damage-mark.ts';
import type { DirectGet } from '../stream/direct/direct-get.ts';
import { StrongReads } from '../stream/direct/strong-reads.ts';
import type { StreamIngest } from '../stream/ingest.ts';
import type { InternalMsg } from '../stream/internal-msg.ts';
import { ReplicaFile } from '../stream/replica-file.ts';
import type { StreamContext, StreamMembership, StreamPart } from '../stream/stream-context.ts';
import type { JsAccount } from './js-account.ts';
import { OffloadedStream } from './offloaded-stream.ts';

export class Stream implements StreamContext, StoreListener {
  readonly account: JsAccount;
  readonly host: JetStreamHost;
  config: StreamConfig;
  /** Nanoseconds since 1970. */
  readonly createdNs: bigint;
  /** These are set before anything else sees the stream (stream-life.ts). */
  store!: StreamStore;
  ingest!: StreamIngest;
  consumers!: StreamConsumers;
  directGet!: DirectGet;
  mirror: Mirror | undefined;
  sources!: Sources;
  /** While it may have stubs or objects in a bucket. */
  offload: OffloadedStream | undefined;
  private offloadStore: OffloadStore | undefined;
  /** The committer through which its store writes. */
  readonly committer: Committer;
  /** While it is a member of a Raft group. */
  replica: StreamMembership | undefined;
  /** It takes messages here: it is alone, or leads its group. */
  leads = false;
  /** Only `setWithheld` changes it. */
  isWithheld = false;
  readonly strongReads: StrongReads = new StrongReads(this);
  /** The stream is closed or deleted. Code must check this after each await. */
  closed = false;
  /** How many backups are being read from this copy. */
  backups = 0;
  /** It was given a first sequence, so it does not report 0 as its first sequence while it is empty. */
  beginsGiven: boolean;
  /** Both are replaced instead of changed, because a part may come or go while they are told. */
  private parts: readonly StreamPart[] = [];
  /** The parts that hear of each message. */
  private followers: readonly StreamPart[] = [];
  /** Bytes that the account counts for this stream. */
  countedBytes = 0;
  private countedLocalBytes = 0;
  private countedPromise = 0;
  /** Damage that was found, for health and monitoring; bounded. */
  readonly damage: DamageReport[] = [];
  /** It has lost messages while it had no peer to repair it, also before this start. These texts name them, as far as that is known. */
  losses: readonly string[] | undefined = undefined;
  /** A read has met damage, so others may pass over messages that are not counted as lost yet. */
  isSuspect = false;
  /** A restore has put it here, so it leaves a gap before it serves without other replicas. */
  leaveDueGap: (() => Promise<void>) | undefined = undefined;
  /** It is kept here, because faults are found while the store is opened, before the stream joins its group. */
  readonly replicaFile = new ReplicaFile(() =>
    this.config.storage === 'file' ? this.account.storeParts(this.name) : undefined,
  );

  /** `isReplica`: it may have to apply a Raft log. */
  constructor(
    account: JsAccount,
    config: StreamConfig,
    createdNs: bigint,
    isReplica = account.js.cluster !== undefined,
  ) {
    this.account = account;
    this.host = account.host;
    this.config = config;
    this.createdNs = createdNs;
    const { committer, host } = account.js;
    this.committer = isReplica ? new DeferredCommitter(committer, host) : committer;
    this.beginsGiven = (config.first_seq ?? 0n) > 0n;
  }

  get name(): string {
    return this.config.name;
  }

  get hasLostMessages(): boolean {
    return this.losses !== undefined;
  }

  /** For the log. */
  get label(): string {
    return `'${this.account.name} > ${this.name}'`;
  }

  /** Throws if it cannot subscribe. */
  setLeads(leads: boolean): void {
    if (leads === this.leads) return;
    this.leads = leads;
    if (!this.isWithheld) this.notifyLeader(leads);
  }

  /** A withheld stream takes no messages from publishers or origins, even if it leads, because it may still be removed. */
  setWithheld(isWithheld: boolean): void {
    if (isWithheld === this.isWithheld) return;
    this.isWithheld = isWithheld;
    if (this.leads) this.notifyLeader(!isWithheld);
  }

  private notifyLeader(leads: boolean): void {
    for (const part of this.parts) part.onLeader?.(leads);
    if (leads) this.startOffload();
    else this.offload?.passOnRemovals();
    if (leads) this.account.js.upstreams.onStream(this);
  }

  add<Part extends StreamPart>(part: Part): Part {
    this.parts = [...this.parts, part];
    if (part.onStored || part.onRemoved) this.followers = [...this.followers, part];
    return part;
  }

  remove(part: StreamPart): void {
    this.parts = without(this.parts, part);
    this.followers = without(this.followers, part);
  }

  /** The new configuration is durable and the store follows it. */
  applyConfig(config: StreamConfig): void {
    const old = this.config;
    this.config = config;
    this.account.streams.recount(this.name);
    for (const part of this.parts) part.onConfig?.(old);
    this.followOffload();
    this.countPromise();
  }

  /** Call it when the store was opened, or replaced by a repair. */
  onStoreOpened(store: StreamStore): void {
    this.offloadStore = store instanceof FileStreamStore ? store.offload : undefined;
    this.offload = undefined;
    this.followOffload();
  }

  /** Begins or ends offloading, as the configuration says. */
  private followOffload(): void {
    const id = offloadIdOf(this.config);
    const { offloadStore: parts, account } = this;
    if (id !== this.offload?.id && parts !== undefined) {
      void this.offload?.stop(false);
      this.offload =
        id === undefined ? undefined : new OffloadedStream(this, id, parts, account.js);
    }
    if (this.leads || this.replica !== undefined) this.startOffload();
  }

  private startOffload(): void {
    if (this.offload !== undefined) this.offload.start();
    else if (this.leads && wantsOffload(this.config))
      this.account.js.warnOfLimits(
        `Stream ${this.label} is not offloaded, because a server without that feature has accepted its metadata: update the stream when all servers have it`,
      );
  }

  publishInternal(msg: InternalMsg): void {
    this.ingest.publishInternal(msg);
  }

  hasInterest(subject: string): boolean {
    return this.consumers.isInterested(subject);
  }

  onDiscarded(sequence: number, count: number): void {
    this.ingest.stager.discards.note(sequence, this.host.clock.nowMs(), count);
  }

  onEmptied(): void {
    this.beginsGiven = true;
  }

  /** Removes messages, durably, and moves consumers over them. Resolves with how many. */
  async purge(request: PurgeRequest, store = this.store): Promise<number> {
    const purged = await store.purge(request);
    // A proposed purge comes here again on every member, with the local store.
    if (store !== this.replica?.store) await this.afterPurge(request);
    return purged;
  }

  afterPurge(request: PurgeRequest): Promise<void> {
    // The log must not wait for a read that waits for the log. Consumers pass over the gap after the repair.
    if (this.replica?.rights.reads === 'none') return Promise.resolve();
    return this.consumers.afterPurge(request);
  }

  /** Stops the stream. With `deleted`, it also removes its files. */
  async stop(deleted: boolean): Promise<void> {
    if (!deleted && this.ingest?.budget.isOverdrawn) await this.ingest.budget.whenWaitingFit();
    if (this.closed) return;
    if (!deleted && this.offload !== undefined) this.ingest?.budget.stageWaiting();
    this.closed = true;
    await runAll([
      ...(this.offload === undefined ? [] : [() => this.offload?.stop(true)]),
      ...[...this.parts].reverse().map((part) => () => part.stop?.(deleted)),
      () => this.countUsage(0),
      () => (deleted ? this.store.destroy() : this.store.close()),
      () => (this.replica === undefined ? undefined : this.committer.close()),
    ]);
    if (!deleted) this.account.js.folders.onClosed(this.account.directory, this.config);
  }

  /** Tells the account how much the stream holds; `bytes`: what it is about to hold. */
  countUsage(bytes = this.store.state().bytes): void {
    const localBytes = Math.min(bytes, this.offload?.localBytes ?? bytes);
    this.account.usage.add(
      this.config.storage,
      bytes - this.countedBytes,
      localBytes - this.countedLocalBytes,
    );
    this.countedLocalBytes = localBytes;
    this.countedBytes = bytes;
    this.offload?.countBudget();
    this.countPromise();
  }

  /** Offloaded streams leave the room alone that `max_bytes` of a plain one has reserved. */
  private countPromise(): void {
    const { storage, max_bytes } = this.config;
    const { diskPool } = this.account.js;
    const isPromised = max_bytes > 0n && storage === 'file' && !this.offload && !this.closed;
    const promise = isPromised ? Math.max(0, Number(max_bytes) - this.countedBytes) : 0;
    diskPool.promisedBytes += promise - this.countedPromise;
    this.countedPromise = promise;
    diskPool.onUsage();
  }

  // ---- StoreListener ----

  onStored(sequence: number, subject: string, size: number): void {
    for (const part of this.followers) part.onStored?.(sequence, subject, size);
  }

  onRemoved(sequence: number, subject: string, size: number, reason: RemovalReason): void {
    for (const part of this.followers) part.onRemoved?.(sequence, subject, size, reason);
  }

  onApplying(isApplying: boolean): void {
    for (const part of this.followers) part.onApplying?.(isApplying);
  }

  /** A purge of everything: all messages through this sequence are gone at once. */
  onPurged(through: number): void {
    this.consumers.onAllPurged(through);
  }

  onCut(through: number, reason: RemovalReason): void {
    this.consumers.onCut(through, reason);
  }

  /** A replica has to wait for the marker that its leader proposes. */
  stageMarker(subject: string): void {
    if (this.replica === undefined) this.ingest.stageMarker(subject);
  }

  onMarkerDue(subject: string, reason: 'MaxAge'): void {
    for (const part of this.parts) part.onMarkerDue?.(subject, reason);
  }

  onCommitted(): void {
    if (!this.closed) this.countUsage();
    this.offload?.wake();
    for (const part of this.parts) part.onCommitted?.();
  }

  onFailed(error: Error): void {
    for (const part of this.parts) part.onFailed?.(error);
  }

  onClockSet(): void {
    for (const part of this.parts) part.onClockSet?.();
  }

  onSuspect(file: string): void {
    if (!isOfMessages({ file })) return;
    this.isSuspect = true;
    if (!isAlone(this)) void this.replicaFile.raise('damaged');
    for (const part of this.parts) part.onSuspect?.();
  }

  onDamage(report: DamageReport): void {
    this.onSuspect(report.file);
    if (isOfMessages(report)) void this.markLossAlone(report.lost);
    if (this.damage.length < damageMax) this.damage.push(report);
    this.account.onDamage(this, report);
  }

  onRecounted(): void {
    this.consumers.recount();
  }

  /** The store is about to forget what it cannot read, so the next start would not find the damage. */
  async beforeMending(): Promise<void> {
    await (isAlone(this) ? this.markLossAlone() : this.replicaFile.raise('damaged'));
  }

  private async markLossAlone(lost: DamageReport['lost'] = []): Promise<void> {
    if (!isAlone(this) || (this.hasLostMessages && lost.length === 0) || this.closed) return;
    const named = lost.length === 0 ? [] : [lossText(lost)];
    this.losses = [...new Set([...(this.losses ?? []), ...named])].slice(0, damageMax);
    await markLost(this, this.losses);
  }

  /** Call it when the store was repaired from a peer. */
  async forgetLoss(): Promise<void> {
    if (this.hasLostMessages) await unmarkLost(this);
    this.losses = undefined;
    this.isSuspect = false;
  }

  /** Accepts what damage has cost. The unreadable bytes are removed from `local`, or the next start would report them again. */
  async dropDamage(local: StreamStore): Promise<void> {
    if (local instanceof FileStreamStore) await local.maintain();
    await this.committer.settled();
    await this.forgetLoss();
    this.damage.length = 0;
  }

  insistOn<T>(work: () => Promise<T>): Promise<T> {
    return this.replica?.unreadable.insistOn(work) ?? work();
  }

  onNotErased(file: string, error: Error): void {
    const text = `JetStream stream ${this.label} could not erase a deleted message from ${file}, and will try again`;
    this.account.js.warnOfLimits(`${text}: ${errorText(error)}`, 'error');
  }

  onLimitsStalled(file: string, error: Error): void {
    const text = `JetStream stream ${this.label} exceeds its limits until ${file} can be read`;
    this.account.js.warnOfLimits(`${text}: ${errorText(error)}`, 'error');
  }
}

const damageMax = 100;

function without(parts: readonly StreamPart[], part: StreamPart): readonly StreamPart[] {
  const at = parts.indexOf(part);
  return at < 0 ? parts : parts.toSpliced(at, 1);
}

/** Extracts the part of a configuration that the store needs. */
export function storeConfigOf(config: StreamConfig): StoreConfig {
  return {
    name: config.name,
    subjects: config.subjects ?? [],
    retention: config.retention,
    discard: config.discard,
    discardNewPerSubject: config.discard_new_per_subject === true,
    maxMsgs: Number(config.max_msgs),
    maxBytes: Number(config.max_bytes),
    maxMsgsPerSubject: Number(config.max_msgs_per_subject),
    maxMsgSize: config.max_msg_size ?? -1,
    maxAgeNs: config.max_age,
    compression: config.compression,
    firstSequence: Number(config.first_seq ?? 0n),
    allowMsgTtl: config.allow_msg_ttl,
    allowMsgSchedules: config.allow_msg_schedules === true,
    subjectDeleteMarkerTtlNs: config.subject_delete_marker_ttl ?? 0n,
    mayHaveStubs: offloadIdOf(config) !== undefined,
  };
}
