/**
 * The file store of one stream, in nats-server's format, put together from its parts:
 *
 * - `stage` encodes records into the tail (staging.ts, tail.ts) and notes what they mean in a ring. What is removed is
 *   decided in store/changes/. The committer collects the bytes and says when they are durable; then the ring is applied in
 *   order (apply.ts).
 * - Blocks (block.ts) are small records; their bytes are cached in segments (segment.ts), loaded when asked for (loader.ts).
 *   Questions are answered from there (reader.ts, searches.ts, queries.ts). A full block has an index of its
 *   subjects, which says what to load (block-index/).
 * - Files of blocks without live messages are removed in the background (remover.ts).
 */

import { runAll } from '../../base/run-all.ts';
import { removeTree } from '../../platform/files/read-if-there.ts';
import { stagedKinds } from '../changes/staged-queue.ts';
import { StagedStream } from '../changes/staged-stream.ts';
import { StreamChanges } from '../changes/stream-changes.ts';
import type { CommitBatch, CommitParticipant } from '../committer.ts';
import { storeSizes } from '../sizes.ts';
import type { StoredMsg } from '../stored-msg.ts';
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
import { type SubjectPage, SubjectPages } from '../subject-pages.ts';
import { AppliedBlocks } from './applied-blocks.ts';
import { Applier } from './apply.ts';
import type { Block } from './block.ts';
import { IndexFiles } from './block-index/index-files.ts';
import { Indexer } from './block-index/indexer.ts';
import { Indexes } from './block-index/indexes.ts';
import { BlockLife, nextBlock } from './block-life.ts';
import { BlockMessages } from './block-messages.ts';
import { BlockRemovals } from './block-removals.ts';
import { blockBytesFor } from './block-size.ts';
import { Compaction } from './compaction.ts';
import { Damage } from './damage.ts';
import { Expiry } from './expiry.ts';
import { FrontCut } from './front-cut.ts';
import type { GoneMessages } from './gone-file.ts';
import { GoneKeeper } from './gone-keeper.ts';
import { HeadReader } from './head-reader.ts';
import { KeptBlocks } from './kept-block.ts';
import { Loader } from './loader.ts';
import { LostSubjects } from './lost-subjects.ts';
import { Maintenance } from './maintenance.ts';
import { MarkerOffers } from './marker-offers.ts';
import { Queries } from './queries.ts';
import { Reader } from './reader.ts';
import { recordBytesMax, recordSize } from './record.ts';
import { readAllTtls } from './recovery.ts';
import { Remains } from './remains.ts';
import { leaveDirectory } from './removal.ts';
import { RemovalRetry } from './removal-retry.ts';
import { Remover } from './remover.ts';
import type { BlockEnd } from './restore-messages.ts';
import { Searches } from './searches.ts';
import type { Segment } from './segment.ts';
import { Staging } from './staging.ts';
import type { StoreCore } from './store-core.ts';
import type { StoreKeys } from './store-keys.ts';
import { Tail } from './tail.ts';
import { UnfinishedNote } from './unfinished-note.ts';

export { BlockCache } from './block-cache.ts';
export { openFileStore } from './open-store.ts';
export type { FileStoreParts, StoreEncryption } from './store-parts.ts';
export { encodeStreamMeta, readStreamMeta, writeStreamMeta } from './stream-meta.ts';

export class FileStreamStore implements StreamStore, CommitParticipant {
  readonly storage = 'file';
  private readonly core: StoreCore;
  private readonly reader: Reader;
  private readonly loader: Loader;
  private readonly indexer: Indexer;
  private readonly searches: Searches;
  private readonly stream: StagedStream<Segment>;
  private readonly changes: StreamChanges;
  private readonly applier: Applier;
  private readonly queries: Queries;
  private readonly pages: SubjectPages;
  private readonly damage: Damage;
  private readonly remover: Remover;
  private readonly remains: Remains;
  private readonly tail: Tail;
  /** The key files of new blocks. They are written before their blocks. */
  private keyFiles: { readonly path: string; readonly bytes: Buffer }[] = [];
  private readonly staging: Staging;
  private readonly expiry: Expiry;
  private readonly life: BlockLife;
  private readonly kept: KeptBlocks;
  private readonly head: HeadReader;
  private readonly unfinished: UnfinishedNote;
  private readonly gone: GoneKeeper;
  private readonly lostSubjects: LostSubjects;
  private readonly maintenance: Maintenance;
  private readonly markers: MarkerOffers = new MarkerOffers(
    this,
    (subject) => this.stream.countOf(subject) === 0,
  );
  private readonly retry: RemovalRetry;
  private enlisted = false;
  /** Work that `settled` and `close` wait for. */
  private readonly works = new Set<Promise<void>>();

  /** `core` was recovered; call `begin` before anything else. */
  constructor(core: StoreCore, keys: StoreKeys) {
    this.core = core;
    const indexFiles = new IndexFiles(core.parts, keys);
    const indexes = new Indexes(core, indexFiles, (block) => this.indexer.discard(block));
    this.reader = new Reader(core, indexes);
    this.loader = new Loader(core, {
      onBadSegment: (block) => this.onDamaged(block),
      onCutBlock: (block) => this.onDamaged(block),
      loadTable: (block) => indexes.loadTable(block),
      onWrongIndex: (block) => this.indexer.discard(block),
    });
    const { reader, loader } = this;
    this.indexer = new Indexer(core, indexFiles, loader);
    this.lostSubjects = new LostSubjects(core, new BlockMessages(core, indexFiles, loader));
    this.applier = new Applier(core, {
      onEmptied: (block) => this.life.onEmptied(block),
      keep: (block, sequence) => this.kept.keep(block, sequence, sequence),
    });
    this.damage = new Damage(core, {
      dropLost: (block, sequence) => this.dropLost(block, sequence),
      seal: (block) => {
        if (block === this.tail.block) this.tail.roll(this.staging.lastRecord);
      },
    });
    this.searches = new Searches(core, reader, loader);
    this.queries = new Queries(core, reader, loader, this.searches);
    const { clock } = core.parts;
    this.pages = new SubjectPages(core.subjects.index, this.reader.questions, () =>
      clock.monotonicMs(),
    );
    this.remover = new Remover(core, {
      dropIndex: (block) => this.indexer.retire(block),
      beforeGap: () => this.gone.beforeGap(),
      onDrained: () => {
        void this.remains.dropNotes();
        this.maintenance.wake();
      },
    });
    this.tail = new Tail(
      { cache: core.cache, nextBlock: (last) => nextBlock(core, keys, last, this.keyFiles) },
      core.tailBlock() ?? nextBlock(core, keys, core.lastSequence, this.keyFiles),
      core.lastSequence,
      core.parts.blockBytesMax ?? blockBytesFor(core.config, core.parts.encryption !== undefined),
    );
    const applied = new AppliedBlocks({
      core,
      reader,
      searches: this.searches,
      queries: this.queries,
      dropLost: (block, sequence) => this.dropLost(block, sequence),
    });
    const stream = new StagedStream<Segment>(applied, () => this.enlist());
    this.stream = stream;
    this.staging = new Staging({
      core,
      reader,
      applied,
      stream,
      tail: this.tail,
      onExpiring: (subject) => void this.markers.expiring.add(subject),
      onErasing: (...erasure) => this.remains.onErasing(...erasure),
    });
    this.gone = new GoneKeeper(core, stream);
    this.unfinished = new UnfinishedNote(core.parts, keys);
    this.head = new HeadReader(core, loader);
    this.expiry = new Expiry(core, reader, loader, {
      isRemoving: (sequence) => this.changes.isRemoving(sequence),
      stageRemove: (sequence, reason) => this.changes.remove(sequence, reason, false),
      onLoadFailed: (block, error) => core.reportStall(block, error),
    });
    this.life = new BlockLife({
      core,
      keys,
      tail: this.tail,
      staging: this.staging,
      remover: this.remover,
      later: (work) => this.later(work),
    });
    this.maintenance = new Maintenance(
      core,
      keys,
      loader,
      new Compaction(core, loader, this.remover, this.life, this.indexer),
      {
        tail: () => this.tail.block,
        beforeIndex: () => this.gone.catchUp(),
        formerIndexes: this.indexer.formers,
      },
    );
    this.kept = new KeptBlocks({
      snapshots: core.snapshots,
      reader,
      loader,
      onReleased: () => {
        this.remover.onReleased();
        this.maintenance.wake();
      },
    });
    const { staging, indexer, remover, maintenance, kept, life, lostSubjects } = this;
    const later = (work: () => Promise<void>): void => this.later(work);
    const remains = new Remains({ core, staging, indexer, remover, maintenance, later });
    this.remains = remains;
    this.retry = new RemovalRetry(core, () => {
      this.changes.retry();
      this.later(() => this.followTtls());
    });
    this.changes = new StreamChanges(core.config, {
      onInterrupted: () => this.retry.ask(),
      stream,
      removals: new BlockRemovals({
        core,
        staging,
        applied,
        remains,
        front: new FrontCut({ core, reader, staging, remains, kept, life, lostSubjects }),
        onPurged: (block) => {
          kept.keepAll(block);
          remover.add(block);
        },
        onNotAged: () => this.expiry.reset(),
      }),
      filterSets: reader.filterSets,
      turns: core.turns,
      clock,
      tailSequence: () => staging.lastRecord,
    });
  }

  get listener(): StoreListener {
    return this.core.listener;
  }

  set listener(listener: StoreListener) {
    this.core.listener = listener;
  }

  /** Completes the opening of a store: sets the configured first sequence, and enforces limits and age. */
  async begin(gone: GoneMessages | undefined): Promise<void> {
    const { core } = this;
    if (gone !== undefined) await this.indexer.begin();
    await this.gone.begin(gone);
    const first = core.config.firstSequence;
    if (first > 1 && core.lastSequence < first - 1) this.staging.position(first - 1, 0, 0);
    const { prior } = core;
    if (prior !== undefined && prior.lastSequence > core.lastSequence) {
      // The last blocks are lost. Keep their last sequence, so that no sequence is used twice.
      this.staging.position(prior.lastSequence, prior.lastHi, prior.lastLo);
    }
    for (const block of core.suspects) this.onDamaged(block);
    core.suspects.clear();
    if (this.lostSubjects.areTooHigh) await this.lostSubjects.correct();
    await this.finishChanges();
    const ages = core.config.maxAgeNs > 0n && core.config.subjectDeleteMarkerTtlNs <= 0n;
    if (core.rebuilt && ages && core.parts.keepsExpired !== true) await this.expireNow();
    for (const block of core.leftovers) this.remover.add(block);
    this.life.sweep(true);
    this.settleHead();
    await this.settled();
    await this.remover.idle();
    await this.remains.begin();
    this.maintenance.wake();
  }

  /** Completes the purges and limits that a crash has interrupted. */
  private async finishChanges(): Promise<void> {
    const { changes } = this;
    changes.resume(this.unfinished.read());
    this.unfinished.onResumed();
    await changes.settled();
    if (this.unfinished.isThere) await this.stream.act();
  }

  /** Expires messages without notifying the listener, as nats-server does when it opens a stream. */
  private async expireNow(): Promise<void> {
    const now = this.core.parts.clock.nowNs();
    const hi = Number(now >> 32n);
    const lo = Number(now & 0xffff_ffffn);
    for (;;) {
      const more = this.expiry.expireByAge(hi, lo);
      const loaded = this.expiry.loaded();
      await this.settled();
      if (!more && !(await loaded)) return;
    }
  }

  // ---- staging ----

  get stagedLastSequence(): number {
    return this.staging.lastGiven;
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
    return this.staging.bytes;
  }

  /** For the committer: the bytes that no batch has collected yet. */
  get waitingBytes(): number {
    return this.tail.uncollected;
  }

  get stagedCount(): number {
    return this.staging.queue.length + this.changes.length;
  }

  stage(msg: NewMsg): number {
    const sequence = this.staging.stage(msg);
    this.changes.onMessage(sequence, msg.subject, this.staging.lastSize);
    return sequence;
  }

  stageSkip(through: number, timeHi: number, timeLo: number): void {
    this.staging.skip(through, timeHi, timeLo);
  }

  stageRemove(sequence: number, reason: RemovalReason, erase = false): boolean {
    return this.changes.remove(sequence, reason, erase);
  }

  stagedSubjectSequence(subject: string): number | undefined {
    return this.stream.lastOfSubject(subject);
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

  // ---- committing ----

  private enlist(): void {
    if (this.enlisted) return;
    this.enlisted = true;
    this.core.parts.committer.enlist(this);
  }

  collect(batch: CommitBatch): void {
    const { staging } = this;
    const { queue } = staging;
    if (this.markers.beforeBatch()) queue.together = queue.tail;
    this.enlisted = false;
    this.changes.onCollect();
    queue.collected = queue.cut(storeSizes.changesPerBatch);
    for (const { path, bytes } of this.keyFiles.splice(0)) batch.replace(path, bytes);
    // A stream that has only ever had one block has no index.
    if (this.core.highestBlock > 1) this.core.openNote.collect(batch);
    this.gone.collect(batch);
    this.unfinished.collect(batch, this.changes.unfinished());
    staging.collectOthers(batch);
    if (queue.collected === queue.tail) this.tail.collect(batch);
    else {
      this.tail.collect(batch, queue.segments[queue.collected & queue.mask]);
      this.enlist();
    }
  }

  onCommitted(): void {
    const { staging, applier } = this;
    const { queue } = staging;
    this.tail.committed();
    this.changes.onCommitted();
    const end = queue.collected;
    this.core.listener.onApplying?.(true);
    while (queue.head < end) {
      const at = queue.head & queue.mask;
      staging.onLeaving(at);
      switch (queue.kinds[at]) {
        case stagedKinds.message:
          applier.message(queue, at);
          break;
        case stagedKinds.skip:
          applier.skip(queue, at);
          break;
        case stagedKinds.remove:
          applier.remove(queue, at);
          break;
        default:
          this.core.listener.onApplying?.(false);
          queue.actions[at]?.run();
          this.core.listener.onApplying?.(true);
      }
      queue.shift();
    }
    this.core.listener.onApplying?.(false);
    if (applier.limitedBytes > 0) this.readAhead();
    if (applier.markersDue.size > 0) this.markers.afterBatch(applier.markersDue);
    this.life.sweep();
    this.settleHead();
    if (this.tail.block.file.sealed) this.tail.roll(staging.lastRecord);
    this.indexer.onCommitted();
    this.maintenance.wake();
  }

  private readAhead(): void {
    const { maxMsgs, maxBytes, discard } = this.core.config;
    if (discard === 'old' && (maxMsgs > 0 || maxBytes > 0))
      this.head.follow(this.applier.limitedBytes);
    this.applier.limitedBytes = 0;
  }

  announce(): void {
    this.core.listener.onCommitted();
  }

  /** The stream's state includes the time of the first message, so this reads it if it is unknown. */
  private settleHead(): void {
    const { core } = this;
    if (core.msgs === 0 || core.settleFirstTime(core.head)) return;
    const block = core.head;
    this.later(async () => {
      // No change depends on it, and the next commit tries again.
      await this.loader.load(block, block.firstSequence).catch(() => {});
      core.settleFirstTime(block);
    });
  }

  onFailed(error: Error): void {
    const { core } = this;
    this.expiry.reset();
    core.timed.schedules.release();
    this.life.dropStaged();
    core.openNote.onFailed();
    this.gone.onFailed();
    this.unfinished.onFailed();
    this.markers.expiring.clear();
    this.staging.onDropped();
    this.changes.drop(error, core.config);
    core.listener.onFailed(error);
  }

  // ---- in the background ----

  private onDamaged(block: Block): void {
    if (!this.damage.isNew(block)) return;
    this.indexer.discard(block);
    this.core.listener.onSuspect?.(block.file.path);
    const examine = (): Promise<void> => this.damage.examine(block, this.loader);
    this.later(() => this.core.insistOn(examine).then(() => this.lostSubjects.running));
  }

  private dropLost(block: Block, sequence: number): void {
    this.applier.dropLost(block, sequence);
    const isRunning = this.lostSubjects.running !== undefined;
    const corrected = this.lostSubjects.correct();
    if (!isRunning) this.later(() => corrected);
  }

  /** Runs something that must load first; `settled` waits for it and rejects as it does. */
  private later(work: () => Promise<void>): void {
    const promise = work().finally(() => this.works.delete(promise));
    // Callers that wait for the work get the error.
    promise.catch(() => {});
    this.works.add(promise);
  }

  get isEnforcing(): boolean {
    return this.changes.length > 0;
  }

  erasureError(sequence: number): Error | undefined {
    return this.remains.erasureError(sequence);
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
    return this.works.size === 0 && this.staging.queue.length === 0 && !this.isEnforcing;
  }

  async settled(): Promise<void> {
    await this.changes.settled();
    if (this.works.size > 0) await Promise.all(this.works);
  }

  confirmed(): Promise<void> {
    return this.isLagging ? this.changes.confirmed() : this.settled();
  }

  // ---- reading ----

  state(): StoreState {
    return this.queries.state();
  }

  read(sequence: number, into: StoredMsg): ReadResult {
    return this.reader.read(sequence, into);
  }

  readNext(from: number, filters: readonly string[], into: StoredMsg): ReadResult {
    return this.reader.readNext(from, filters, into);
  }

  readLast(filter: string, into: StoredMsg): ReadResult {
    return this.reader.readLast(filter, into);
  }

  async warm(sequence: number): Promise<void> {
    const block = this.core.blockOf(sequence);
    if (block !== undefined) await this.loader.loadSingle(block, sequence);
  }

  warmNext(from: number, filters: readonly string[], isWanted?: () => boolean): Promise<void> {
    return this.searches.warmNext(from, this.reader.filterSets.of(filters), isWanted);
  }

  warmLast(filter: string, isWanted?: () => boolean): Promise<void> {
    return this.searches.warmLast(filter, isWanted);
  }

  snapshot(filters: readonly string[], through: number): StoreSnapshot {
    return this.core.snapshots.take(this, filters, this.reader.filterSets.of(filters), through);
  }

  subjects(filter: string, page: SubjectPage): Promise<number> {
    return this.pages.read(this.reader.filterSets.ofOne(filter), page);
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
  ): Promise<void> {
    return this.queries.numPending(from, filters, lastPerSubject, tell);
  }

  multiLast(filters: readonly string[], upTo: number, max: number): Promise<Float64Array> {
    return this.queries.multiLast(filters, upTo, max);
  }

  sequenceFromTime(timeHi: number, timeLo: number): Promise<number> {
    return this.queries.sequenceFromTime(timeHi, timeLo);
  }

  get msgIdsFrom(): number {
    return this.core.msgIdsFrom;
  }

  deletedRanges(visit: (first: number, last: number) => boolean, from = 0): void {
    this.queries.deletedRanges(visit, from);
  }

  // ---- timers ----

  expire(nowHi: number, nowLo: number): boolean {
    return this.expiry.expire(nowHi, nowLo);
  }

  loadedForExpiry(): Promise<boolean> {
    return this.expiry.loaded();
  }

  nextExpiryMs(): number {
    return this.expiry.nextExpiryMs();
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
    const before = this.changes.config;
    await this.changes.updateConfig(config, () => {
      this.gone.beforeConfig(before, config);
      const done = this.stream.act(() => {
        if (config.allowMsgTtl && !this.core.config.allowMsgTtl) this.core.timed.lacksTtls = true;
        this.core.config = config;
        this.expiry.reset();
        change?.apply();
      });
      if (change !== undefined) this.staging.collectWith((batch) => change.collect(batch));
      return done;
    });
    await runAll([() => this.gone.afterConfig(before, config), () => this.followTtls()]);
  }

  /** Messages whose TTL cannot be read now are kept until a later try. */
  private async followTtls(): Promise<void> {
    const { core } = this;
    if (!core.timed.lacksTtls) return;
    try {
      await readAllTtls(core, this.loader);
      core.timed.lacksTtls = false;
    } catch (error) {
      core.listener.onLimitsStalled?.(core.parts.path, error as Error);
      this.retry.ask();
    }
    core.changes++;
    core.listener.onCommitted();
  }

  get usedBytes(): number {
    return this.core.bytes;
  }

  /** Rejects when what is staged cannot be written; it is closed all the same. */
  async close(): Promise<void> {
    const { core } = this;
    let complete = false;
    core.isClosing = true;
    core.snapshots.close();
    this.retry.stop();
    this.changes.retryPurges();
    await runAll([
      async () => {
        // Applying a batch may have staged another tombstone.
        do await this.settled();
        while (!this.isSettled);
        complete = true;
      },
      () => this.remains.stop(),
      () => this.maintenance.stop(),
      () => this.settled().catch(() => {}),
      () => (complete ? this.gone.catchUp() : undefined),
      () => this.remover.idle(),
      () => this.remains.dropNotes(),
      () => this.indexer.stop(),
      () =>
        complete && (core.changes > 0 || core.rebuilt) ? this.maintenance.saveState() : undefined,
      () => this.indexer.formers.release(),
    ]).finally(() => {
      core.closed = true;
      core.leaveCache();
    });
  }

  /** For restore-messages.ts. */
  get blockEnds(): BlockEnd[] {
    return this.core.blocks.map(({ number, lastSequence }) => ({ number, lastSequence }));
  }

  /** Runs compaction and other background work now. */
  async maintain(): Promise<void> {
    await this.maintenance.now();
    await this.indexer.catchUp();
    await this.indexer.idle();
  }

  async destroy(): Promise<void> {
    const { core } = this;
    core.isClosing = true;
    core.closed = true;
    core.snapshots.close();
    this.retry.stop();
    await this.maintenance.stop();
    this.staging.onDropped();
    this.changes.abandon(core.config);
    this.keyFiles = [];
    await this.remains.stop();
    await this.remover.idle();
    await this.indexer.stop();
    const left = await leaveDirectory(core.parts);
    core.leaveCache();
    if (left !== undefined) await removeTree(core.parts.disk, left);
  }
}
