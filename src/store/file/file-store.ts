/**
 * The file store of one stream, in nats-server's format. This class only passes each call of `StreamStore` on to the part that
 * does the work, except for the reads, which it inherits. The parts are put together in assemble-store.ts, started in open-store.ts and stopped in close-store.ts.
 *
 * - `stage` encodes records into the tail (staging.ts, tail.ts) and notes what they mean in a queue. What is removed is
 *   decided in store/changes/. When the bytes are durable, the queue is applied in order (store-commits.ts, apply.ts).
 * - Blocks (block.ts) are small records; their bytes are cached in segments (segment.ts), loaded when asked for (loader.ts).
 *   Questions are answered from there (reader.ts, searches.ts, queries.ts). A full block has an index of its
 *   subjects, which says what to load (block-index/).
 * - Files of blocks without live messages are removed in the background (remover.ts).
 */

import { runAll } from '../../base/run-all.ts';
import type { StreamChanges } from '../changes/stream-changes.ts';
import type {
  ConfigChange,
  DueSchedule,
  MatchCount,
  NewMsg,
  PurgeRequest,
  RemovalReason,
  StoreConfig,
  StoreListener,
  StoreRefusal,
  StoreSnapshot,
  StoreState,
  StreamStore,
} from '../stream-store.ts';
import type { SubjectPage } from '../subject-pages.ts';
import type { StoreAssembly } from './assemble-store.ts';
import { closeStore, destroyStore } from './close-store.ts';
import { OffloadStore } from './offload-store.ts';
import { recordBytesMax, recordSize } from './record.ts';
import { readMissingTtls } from './recovery.ts';
import type { BlockEnd } from './restore-messages.ts';
import type { Staging } from './staging.ts';
import type { StoreCore } from './store-core.ts';
import { WholeReads } from './whole-reads.ts';

export { BlockCache } from './block-cache.ts';
export { openFileStore } from './open-store.ts';
export type { FileStoreParts, StoreEncryption } from './store-parts.ts';
export { encodeStreamMeta, readStreamMeta, writeStreamMeta } from './stream-meta.ts';

export class FileStreamStore extends WholeReads implements StreamStore {
  readonly storage = 'file';
  readonly offload: OffloadStore;
  private readonly parts: StoreAssembly;
  /** These parts are used for every message. */
  private readonly core: StoreCore;
  private readonly staging: Staging;
  private readonly changes: StreamChanges;

  constructor(parts: StoreAssembly) {
    super(parts.heads);
    this.offload = new OffloadStore(parts, this);
    this.parts = parts;
    this.core = parts.core;
    this.staging = parts.staging;
    this.changes = parts.changes;
  }

  get listener(): StoreListener {
    return this.core.listener;
  }

  set listener(listener: StoreListener) {
    this.core.listener = listener;
  }

  // ---- staging ----

  get stagedLastSequence(): number {
    return Math.max(this.staging.lastRecord, this.staging.lastLost);
  }

  get tailSequence(): number {
    return this.staging.lastRecord;
  }

  get stagedLastTimeHi(): number {
    return this.staging.lastHi;
  }

  get stagedLastTimeLo(): number {
    return this.staging.lastLo;
  }

  get stagedBytes(): number {
    return this.staging.stream.stagedBytes;
  }

  get isOutpaced(): boolean {
    return this.parts.pace.isOutpaced;
  }

  get stagedCount(): number {
    return this.staging.queue.length + this.changes.length;
  }

  stage(msg: NewMsg): number {
    const change = this.staging.stage(msg);
    this.changes.enforcement.onMessage(change);
    return change.sequence;
  }

  stageSkip(through: number, timeHi: number, timeLo: number): void {
    this.staging.skip(through, timeHi, timeLo);
  }

  stageRemove(sequence: number, reason: RemovalReason, erase = false): boolean {
    return this.changes.remove(sequence, reason, erase);
  }

  stagedSubjectSequence(subject: string): number | undefined {
    return this.staging.stream.lastOfSubject(subject);
  }

  stagedMatch(filter: string): number | undefined {
    return this.changes.lastMatch(filter);
  }

  /** `rollup`: the message will remove the others of its subject. */
  refusal(
    subject: string,
    headerSize: number,
    payloadSize: number,
    rollup = false,
  ): StoreRefusal | undefined {
    const size = recordSize(subject.length, headerSize, payloadSize);
    return size > recordBytesMax ? 'tooLarge' : this.changes.refusal(subject, size, rollup);
  }

  purge(request: PurgeRequest): Promise<number> {
    return this.changes.purge(request);
  }

  stageRollup(subject: string): Promise<unknown> {
    return this.changes.rollUp(subject);
  }

  get isEnforcing(): boolean {
    return this.changes.length > 0;
  }

  eraseRemoved(sequence: number): void {
    this.parts.remains.eraseRemoved(sequence);
  }

  erasureError(sequence: number): Error | undefined {
    return this.parts.remains.erasureError(sequence);
  }

  get isLagging(): boolean {
    return this.changes.isLagging;
  }

  get unconfirmedFrom(): number {
    return this.changes.unconfirmedFrom;
  }

  get config(): StoreConfig {
    return this.core.config;
  }

  /** Nothing is staged, and no removal is under way. */
  get isSettled(): boolean {
    return this.core.works.size === 0 && this.staging.queue.length === 0 && !this.isEnforcing;
  }

  async settled(): Promise<void> {
    await this.changes.settled();
    if (this.core.works.size > 0) await Promise.all(this.core.works);
  }

  confirmed(): Promise<void> {
    return this.isLagging ? this.changes.confirmed() : this.settled();
  }

  // ---- reading ----

  state(): StoreState {
    return this.parts.queries.state();
  }

  snapshot(filters: readonly string[], through: number): StoreSnapshot {
    const { heads, reader } = this.parts;
    return this.over(
      this.core.snapshots.take(heads, filters, reader.filterSets.of(filters), through),
      filters,
    );
  }

  subjects(filter: string, page: SubjectPage): Promise<number> {
    return this.parts.pages.read(this.parts.reader.filterSets.ofOne(filter), page);
  }

  countOf(subject: string): number {
    const entry = this.core.subjects.find(subject);
    return entry < 0 ? 0 : this.core.subjects.index.total(entry);
  }

  numPending(
    from: number,
    filters: readonly string[],
    lastPerSubject: boolean,
    tell: (count: MatchCount) => void,
    until?: number,
  ): Promise<void> {
    return this.parts.queries.numPending(from, filters, lastPerSubject, tell, until);
  }

  multiLast(filters: readonly string[], upTo: number, max: number): Promise<Float64Array> {
    return this.parts.queries.multiLast(filters, upTo, max);
  }

  sequenceFromTime(timeHi: number, timeLo: number): Promise<number> {
    return this.parts.queries.sequenceFromTime(timeHi, timeLo);
  }

  get msgIdsFrom(): number {
    return this.core.msgIdsFrom;
  }

  deletedRanges(visit: (first: number, last: number) => boolean, from = 0): void {
    this.parts.queries.deletedRanges(visit, from);
  }

  // ---- timers ----

  expire(nowHi: number, nowLo: number): boolean {
    return this.parts.expiry.expire(nowHi, nowLo);
  }

  loadedForExpiry(): Promise<boolean> {
    return this.parts.expiry.loaded();
  }

  nextExpiryMs(): number {
    return this.parts.expiry.nextExpiryMs();
  }

  dueSchedules(nowHi: number, nowLo: number, max: number): readonly DueSchedule[] {
    return this.core.timed.schedules.due(nowHi, nowLo, max);
  }

  releaseSchedules(): void {
    this.core.timed.schedules.release();
  }

  nextScheduleMs(): number {
    return this.core.timed.schedules.nextMs();
  }

  // ---- life ----

  async updateConfig(config: StoreConfig, change?: ConfigChange): Promise<void> {
    const { core, gone, loader, retry } = this.parts;
    const before = this.changes.config;
    await this.changes.updateConfig(config, () => {
      gone.beforeConfig(before, config);
      const done = this.staging.stream.act(() => {
        if (config.allowMsgTtl && !core.config.allowMsgTtl) core.timed.lacksTtls = true;
        core.config = config;
        this.parts.expiry.reset();
        change?.apply();
      });
      if (change !== undefined) this.staging.collectWith((batch) => change.collect(batch));
      return done;
    });
    await runAll([
      () => gone.afterConfig(before, config),
      () => readMissingTtls(core, loader, retry),
    ]);
  }

  get usedBytes(): number {
    return this.core.bytes;
  }

  /** Rejects when what is staged cannot be written; it is closed all the same. */
  close(): Promise<void> {
    return closeStore(this.parts, this);
  }

  /** The start found its state from the blocks, and no journal said what had happened to them last. */
  get isRebuiltWithoutJournal(): boolean {
    return this.core.rebuilt && !this.core.parts.committer.afterCrash;
  }

  /** For restore-messages.ts. */
  get blockEnds(): BlockEnd[] {
    return this.core.blocks.map(({ number, lastSequence }) => ({ number, lastSequence }));
  }

  /** Runs compaction and other background work now. */
  async maintain(): Promise<void> {
    await this.parts.maintenance.now();
    await this.parts.indexer.catchUp();
    await this.parts.indexer.idle();
  }

  destroy(): Promise<void> {
    return destroyStore(this.parts);
  }
}
