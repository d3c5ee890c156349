/**
 * The memory store: the contract of stream-store.ts without a disk. It takes part in the committer's batches with
 * no bytes, so that the order of what becomes visible is the one of staging, across all streams.
 *
 * A staged message is copied into the log at once, above the last sequence, where nobody sees it; committing makes it visible.
 * All else that is staged waits in a queue, and store/changes/ decides what is removed. When a batch fails, the log is cut
 * back to what is visible.
 *
 * Bytes are counted as nats-server counts them in memory: subject, header, payload and 16.
 *
 * Two differences, kept on purpose: a purge that goes past the end of a filtered stream keeps its sequences, and the
 * last message of `>` is the last one that is there, also when the last sequence was deleted.
 */

import type { Clock, Random, Scheduler } from '../../platform/clock.ts';
import { workTurns } from '../../platform/work-turns.ts';
import type { StagedChange } from '../changes/staged-queue.ts';
import { StagedStream } from '../changes/staged-stream.ts';
import type { ChangeApplier, Removals, SearchResult } from '../changes/store-backend.ts';
import { StreamChanges } from '../changes/stream-changes.ts';
import type { CommitParticipant, Committer } from '../committer.ts';
import { isDeleteMarker } from '../delete-marker.ts';
import { Snapshots } from '../snapshot.ts';
import { StoredMsg } from '../stored-msg.ts';
import type {
  ConfigChange,
  DueSchedule,
  MatchCount,
  NewMsg,
  PurgeRequest,
  ReadResult,
  RemovalReason,
  StoreConfig,
  StoreListener,
  StoreRefusal,
  StoreSnapshot,
  StoreState,
  StreamStore,
} from '../stream-store.ts';
import type { SubjectPage } from '../subject-pages.ts';
import { AppliedLog } from './applied-log.ts';
import { KeptCopies, keepLog } from './kept-copies.ts';
import { type ExpiryTarget, MemoryExpiry } from './memory-expiry.ts';
import { deletedRanges, MemoryReads } from './memory-reads.ts';
import { MemoryState } from './memory-state.ts';
import { messageOverhead } from './message-log.ts';
import { Schedules } from './schedules.ts';

export interface MemoryStoreParts {
  readonly committer: Committer;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  /** The account whose turns the store's long work uses. */
  readonly owner?: string;
  /** Seeds the hash of subjects; without it the clock does. */
  readonly random?: Random;
}

export function openMemoryStore(
  parts: MemoryStoreParts,
  config: StoreConfig,
  listener: StoreListener,
): Promise<MemoryStreamStore> {
  return Promise.resolve(new MemoryStreamStore(parts, config, listener));
}

export class MemoryStreamStore
  implements StreamStore, CommitParticipant, ChangeApplier<never>, ExpiryTarget
{
  readonly storage = 'memory';
  listener: StoreListener;
  private readonly committer: Committer;
  private config: StoreConfig;
  private readonly stored: MemoryState;
  private readonly reads: MemoryReads;
  private readonly applied: AppliedLog;
  private readonly stream: StagedStream<never>;
  private readonly changes: StreamChanges;
  private readonly snapshots = new Snapshots();
  private readonly copies = new KeptCopies(this.snapshots);
  tailSequence = 0;
  /** The last sequence ever assigned, including those of lost messages. */
  stagedLastSequence = 0;
  stagedLastTimeHi = 0;
  stagedLastTimeLo = 0;
  private readonly expiry: MemoryExpiry;
  private readonly schedules = new Schedules();
  private readonly markersDue = new Set<string>();
  private readonly scratch = new StoredMsg();

  constructor(parts: MemoryStoreParts, config: StoreConfig, listener: StoreListener) {
    this.committer = parts.committer;
    this.config = config;
    this.listener = listener;
    const seed = parts.random?.below(0x1_0000_0000) ?? Number(parts.clock.nowNs() & 0xffff_ffffn);
    this.stored = new MemoryState(seed);
    this.reads = new MemoryReads(
      this.stored,
      workTurns(parts.scheduler).of(parts.owner ?? ''),
      parts.clock,
    );
    this.applied = new AppliedLog(this.stored, this.reads);
    this.stream = new StagedStream(this.applied, () => this.committer.enlist(this));
    this.changes = new StreamChanges(config, {
      stream: this.stream,
      removals: this.removals(),
      filterSets: this.reads.sets,
      turns: this.reads.questions.turns,
      clock: parts.clock,
      tailSequence: () => this.tailSequence,
    });
    this.expiry = new MemoryExpiry(this.stored, this);
    this.expiry.follow(config);
    if (config.firstSequence > 1) this.startAt(config.firstSequence);
  }

  private removals(): Removals {
    return {
      removeFound: (found, reason) => void this.stream.pushRemoval(found, reason),
      remove: (sequence, reason, erase) => this.remove(sequence, reason, erase),
      removeAll: () => this.removeAll(),
      skip: (through) => this.stageSkip(through, 0, 0),
      onNotRemoved: (sequence, reason) => {
        if (reason === 'ttl') this.expiry.restore(sequence);
      },
      // Nothing has to be loaded.
      onLimitsStalled: () => {},
    };
  }

  /** Sets the first sequence of an empty store. */
  private startAt(first: number): void {
    this.stored.lastSequence = first - 1;
    this.stored.first = first;
    this.tailSequence = first - 1;
    this.stagedLastSequence = first - 1;
  }

  // ---- the tail ----

  get stagedBytes(): number {
    return this.stream.stagedBytes;
  }

  get memoryBytes(): number {
    return this.stored.log.bytes + this.stored.index.memoryBytes;
  }

  get stagedCount(): number {
    return this.stream.queue.length + this.changes.length;
  }

  get isEnforcing(): boolean {
    return this.changes.length > 0;
  }

  get isLagging(): boolean {
    return this.changes.isLagging;
  }

  get unconfirmedFrom(): number {
    return this.changes.unconfirmedFrom;
  }

  stagedSubjectSequence(subject: string): number | undefined {
    return this.stream.lastOfSubject(subject);
  }

  stagedMatch(filter: string): number | undefined {
    return this.changes.lastMatch(filter);
  }

  refusal(
    subject: string,
    headerSize: number,
    payloadSize: number,
    rollup = false,
  ): StoreRefusal | undefined {
    const size = subject.length + headerSize + payloadSize + messageOverhead;
    return this.changes.refusal(subject, size, rollup);
  }

  // ---- staging ----

  stage(msg: NewMsg): number {
    const sequence = msg.sequence === 0 ? this.stagedLastSequence + 1 : msg.sequence;
    if (sequence <= this.tailSequence)
      throw new RangeError(`sequence ${sequence} was given before`);
    const { subject, header, payload, timeHi, timeLo } = msg;
    this.stored.log.append(sequence, subject, header, payload, timeHi, timeLo, msg.expiresSeconds);
    const size = subject.length + (header?.length ?? 0) + payload.length + messageOverhead;
    const change = this.stream.pushMessage(msg, sequence, size);
    this.given(sequence);
    this.stagedLastTimeHi = timeHi;
    this.stagedLastTimeLo = timeLo;
    this.changes.enforcement.onMessage(change);
    return sequence;
  }

  private given(sequence: number): void {
    this.tailSequence = sequence;
    if (sequence > this.stagedLastSequence) this.stagedLastSequence = sequence;
  }

  stageSkip(through: number, timeHi: number, timeLo: number): void {
    if (through <= this.tailSequence) return;
    this.given(through);
    if (timeHi !== 0 || timeLo !== 0) {
      this.stagedLastTimeHi = timeHi;
      this.stagedLastTimeLo = timeLo;
    }
    this.stream.pushSkip(through, timeHi, timeLo);
  }

  stageRemove(sequence: number, reason: RemovalReason, erase = false): boolean {
    return this.changes.remove(sequence, reason, erase);
  }

  private remove(sequence: number, reason: RemovalReason, erase: boolean): SearchResult {
    const { applied, stream } = this;
    if (applied.take(sequence) === 'none') return 'none';
    stream.pushRemoval(applied.found, reason).erases = erase;
    return 'ok';
  }

  /** Removes all messages without visiting them, if the listener does not need to be notified of each. */
  private removeAll(): Promise<number> | undefined {
    const { stored } = this;
    if (this.listener.onPurged === undefined) return undefined;
    return this.stream.purgeAll(this.tailSequence, () => {
      const { msgs, bytes, lastSequence } = stored;
      const taken = stored.takeMessages();
      if (this.snapshots.open.size > 0) keepLog(taken, this.snapshots);
      this.expiry.clear();
      this.schedules.clear();
      this.listener.onPurged?.(lastSequence, msgs, bytes);
    });
  }

  purge(request: PurgeRequest): Promise<number> {
    return this.changes.purge(request);
  }

  stageRollup(subject: string): Promise<unknown> {
    return this.changes.rollUp(subject);
  }

  settled(): Promise<void> {
    return this.changes.settled();
  }

  confirmed(): Promise<void> {
    return this.changes.confirmed();
  }

  /** Used by expiry. */
  isRemoving(sequence: number): boolean {
    return this.changes.isRemoving(sequence);
  }

  // ---- timers ----

  expire(nowHi: number, nowLo: number): boolean {
    return this.expiry.expire(nowHi, nowLo);
  }

  nextExpiryMs(): number {
    return this.expiry.nextMs();
  }

  dueSchedules(nowHi: number, nowLo: number, max: number): readonly DueSchedule[] {
    return this.schedules.due(nowHi, nowLo, max);
  }

  releaseSchedules(): void {
    this.schedules.release();
  }

  nextScheduleMs(): number {
    return this.schedules.nextMs();
  }

  // ---- committing ----

  collect(): void {
    this.changes.onCollect();
    this.stream.queue.collect(this.stream.queue.length);
  }

  onCommitted(): void {
    this.changes.onCommitted();
    this.stream.applyCollected(this, this);
    this.offerMarkers();
    this.listener.onCommitted();
  }

  onFailed(error: Error): void {
    const { stored } = this;
    stored.log.truncate(stored.lastSequence);
    this.tailSequence = stored.lastSequence;
    this.stagedLastTimeHi = stored.lastTimeHi;
    this.stagedLastTimeLo = stored.lastTimeLo;
    this.expiry.rewind();
    this.schedules.release();
    this.changes.drop(error, this.config);
    this.listener.onFailed(error);
  }

  applyMessage({ sequence, subject, size, scheduleHi, scheduleLo }: StagedChange): void {
    const { log } = this.stored;
    this.stored.show(sequence);
    log.find(sequence);
    this.expiry.add(sequence, log.expiresAt);
    if (scheduleHi !== 0 || scheduleLo !== 0)
      this.schedules.add(sequence, subject, scheduleHi, scheduleLo);
    else if (this.config.allowMsgSchedules) {
      log.find(sequence);
      log.load(this.scratch);
      this.schedules.noteMessage(subject, this.scratch.header());
    }
    this.listener.onStored(sequence, subject, size);
  }

  applySkip({ sequence: through, timeHi: hi, timeLo: lo }: StagedChange): void {
    const { stored } = this;
    stored.skip(through);
    if (hi === 0 && lo === 0) return;
    stored.lastTimeHi = hi;
    stored.lastTimeLo = lo;
  }

  applyRemoval({ sequence, reason, erases: erase }: StagedChange): void {
    const { stored, config } = this;
    if (!stored.find(sequence)) return;
    const { size, expiresSeconds } = stored.log;
    const aged = reason === 'age' || reason === 'ttl';
    const wantsMarker = aged && config.subjectDeleteMarkerTtlNs > 0n && !this.foundIsMarker();
    if (!erase && this.snapshots.open.size > 0) this.copies.keepFound(stored.log);
    const subject = stored.removeFound(erase);
    this.expiry.remove(expiresSeconds);
    this.schedules.remove(sequence);
    if (wantsMarker && stored.removedOnly) this.markersDue.add(subject);
    this.listener.onRemoved(sequence, subject, size, reason);
  }

  private foundIsMarker(): boolean {
    this.stored.log.load(this.scratch);
    return isDeleteMarker(this.scratch.header());
  }

  /** Asks for markers of subjects that are still without a message. */
  private offerMarkers(): void {
    if (this.markersDue.size === 0) return;
    const subjects = [...this.markersDue];
    this.markersDue.clear();
    for (const subject of subjects) {
      if (this.stream.countOf(subject) === 0) this.listener.onMarkerDue(subject, 'MaxAge');
    }
  }

  // ---- reading ----

  state(): StoreState {
    const { stored } = this;
    const { msgs, bytes, first, lastSequence: last, lastTimeHi, lastTimeLo } = stored;
    const found = msgs > 0 && stored.find(first);
    return {
      msgs,
      bytes,
      // nats-server's answer for a stream that never had a message.
      firstSequence: last === 0 ? 0 : first,
      lastSequence: last,
      firstTimeHi: found ? stored.log.timeHi : 0,
      firstTimeLo: found ? stored.log.timeLo : 0,
      lastTimeHi,
      lastTimeLo,
      numSubjects: stored.index.size,
      numDeleted: last - first + 1 - msgs,
      lost: undefined,
    };
  }

  read(sequence: number, into: StoredMsg): ReadResult {
    return this.stored.find(sequence) ? this.load(into) : 'none';
  }

  private load(into: StoredMsg): ReadResult {
    this.stored.log.load(into);
    return 'ok';
  }

  readNext(from: number, filters: readonly string[], into: StoredMsg): ReadResult {
    const sequence = this.reads.next(from, filters);
    if (sequence === undefined) return 'cold';
    return sequence < 0 ? 'none' : this.read(sequence, into);
  }

  readLast(filter: string, into: StoredMsg): ReadResult {
    const sequence = this.reads.last(filter);
    if (sequence === undefined) return 'cold';
    return sequence === 0 ? 'none' : this.read(sequence, into);
  }

  async warm(): Promise<void> {}

  warmNext(from: number, filters: readonly string[], isWanted?: () => boolean): Promise<void> {
    return this.reads.search(from, filters, isWanted);
  }

  warmLast(filter: string): Promise<void> {
    return this.reads.searchLast(filter);
  }

  snapshot(filters: readonly string[], through: number): StoreSnapshot {
    return this.snapshots.take(this, filters, this.reads.sets.of(filters), through);
  }

  subjects(filter: string, page: SubjectPage): Promise<number> {
    return this.reads.pages.read(this.reads.sets.ofOne(filter), page);
  }

  countOf(subject: string): number {
    const { index } = this.stored;
    const entry = index.findText(subject);
    return entry < 0 ? 0 : index.total(entry);
  }

  numPending(
    from: number,
    filters: readonly string[],
    lastPerSubject: boolean,
    tell: (count: MatchCount) => void,
  ): Promise<void> {
    return this.reads.count(from, filters, lastPerSubject, tell);
  }

  multiLast(filters: readonly string[], upTo: number, max: number): Promise<Float64Array> {
    return this.reads.multiLast(filters, upTo, max);
  }

  async sequenceFromTime(timeHi: number, timeLo: number): Promise<number> {
    const { stored } = this;
    const sequence = stored.log.firstSince(timeHi, timeLo);
    return sequence < 0 || sequence > stored.lastSequence ? stored.lastSequence + 1 : sequence;
  }

  deletedRanges(visit: (first: number, last: number) => boolean, from = 0): void {
    deletedRanges(this.stored, visit, from);
  }

  // ---- life ----

  updateConfig(config: StoreConfig, change?: ConfigChange): Promise<void> {
    return this.changes.updateConfig(config, () =>
      this.stream.act(() => {
        this.config = config;
        this.expiry.follow(config);
        change?.apply();
      }),
    );
  }

  get usedBytes(): number {
    return this.stored.bytes;
  }

  close(): Promise<void> {
    this.snapshots.close();
    return this.settled();
  }

  async destroy(): Promise<void> {
    this.snapshots.close();
    this.changes.abandon(this.config);
    this.expiry.clear();
    this.schedules.clear();
    this.stored.clear();
  }
}
