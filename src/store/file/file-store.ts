/**
 * The file store of one stream, in nats-server's format, put together from its parts:
 *
 * - `stage` encodes records into the tail (staging.ts, tail.ts) and notes what they mean in a ring (staged-queue.ts). The
 *   committer collects the bytes and says when they are durable; then the ring is applied in order (apply.ts).
 * - Blocks (block.ts) are small records; their bytes are cached in segments (segment.ts), loaded when asked for (loader.ts).
 *   Questions are answered from there (reader.ts, queries.ts).
 * - Files of blocks without live messages are removed in the background (remover.ts).
 */

import { runAll } from '../../base/run-all.ts';
import { removeTree } from '../../platform/files/read-if-there.ts';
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
  StoreState,
  StreamStore,
} from '../stream-store.ts';
import { type SubjectPage, SubjectPages } from '../subject-pages.ts';
import { Applier } from './apply.ts';
import type { Block } from './block.ts';
import { BlockLife, nextBlock } from './block-life.ts';
import { blockBytesFor } from './block-size.ts';
import { Compaction } from './compaction.ts';
import { Damage } from './damage.ts';
import { Expiry } from './expiry.ts';
import { isLooser } from './gone-file.ts';
import { GoneKeeper } from './gone-keeper.ts';
import { LimitFloors } from './limit-floors.ts';
import { Loader } from './loader.ts';
import { Maintenance } from './maintenance.ts';
import { Purger } from './purge.ts';
import { Queries } from './queries.ts';
import { Reader } from './reader.ts';
import { readAllTtls } from './recovery.ts';
import { leaveDirectory } from './removal.ts';
import { Remover } from './remover.ts';
import type { BlockEnd } from './restore-messages.ts';
import { Rollups } from './rollups.ts';
import { reasonCode, stagedKinds } from './staged-queue.ts';
import { Staging } from './staging.ts';
import type { StoreCore } from './store-core.ts';
import type { StoreKeys } from './store-keys.ts';
import { Tail } from './tail.ts';
import { writeIndex } from './write-index.ts';

export { BlockCache } from './block-cache.ts';
export { openFileStore } from './open-store.ts';
export type { FileStoreParts, StoreEncryption } from './store-parts.ts';
export { encodeStreamMeta, readStreamMeta, writeStreamMeta } from './stream-meta.ts';

/** Last messages of subjects that are looked for on disk at a time; others wait until somebody asks. */
const searchesMax = 64;

export class FileStreamStore implements StreamStore, CommitParticipant {
  readonly storage = 'file';
  private readonly core: StoreCore;
  private readonly keys: StoreKeys;
  private readonly reader: Reader;
  private readonly loader: Loader;
  private readonly floors: LimitFloors;
  private readonly applier: Applier;
  private readonly queries: Queries;
  private readonly pages: SubjectPages;
  private readonly damage: Damage;
  private readonly remover: Remover;
  private readonly tail: Tail;
  /** Of new blocks: they go to disk before their blocks. */
  private keyFiles: { readonly path: string; readonly bytes: Buffer }[] = [];
  private readonly staging: Staging;
  private readonly expiry: Expiry;
  private readonly life: BlockLife;
  private readonly purger: Purger;
  private readonly rollups: Rollups;
  private readonly gone: GoneKeeper;
  private readonly maintenance: Maintenance;
  private enlisted = false;
  /** Work that `settled` and `close` wait for. */
  private readonly works = new Set<Promise<void>>();

  /** `core` was recovered; call `begin` before anything else. */
  constructor(core: StoreCore, keys: StoreKeys) {
    this.core = core;
    this.keys = keys;
    this.reader = new Reader(core);
    this.loader = new Loader(core, {
      onBadSegment: (block) => this.onDamaged(block),
      onCutBlock: (block) => this.onDamaged(block),
    });
    this.floors = new LimitFloors(core, this.reader, {
      stageAgain: (sequence, hi, lo) => this.staging.position(sequence, hi, lo),
      later: (work) => this.later(work),
      warmWhile: (ask) => this.queries.warmWhile(ask),
    });
    const onLoadFailed = (block: Block, error: Error): void => {
      if (!block.removed && !core.closed) core.listener.onLimitsStalled?.(block.file.path, error);
    };
    this.applier = new Applier(core, this.reader, this.loader, this.floors, {
      onEmptied: (block) => this.life.onEmptied(block),
      onLoadFailed,
      onEnforced: () => this.settleHead(),
      onLastGone: (subject) => this.findLast(subject),
    });
    this.damage = new Damage(core, {
      dropLost: (block, sequence) => this.applier.dropLost(block, sequence),
      seal: (block) => {
        if (block === this.tail.block) this.tail.roll(this.staging.lastRecord);
      },
    });
    this.queries = new Queries(core, this.reader, this.loader);
    const { clock } = core.parts;
    this.pages = new SubjectPages(core.subjects.index, this.reader.questions, () =>
      clock.monotonicMs(),
    );
    this.remover = new Remover(core, () => this.gone.beforeDropping());
    this.tail = new Tail(
      { cache: core.cache, nextBlock: (last) => nextBlock(core, keys, last, this.keyFiles) },
      core.tailBlock() ?? nextBlock(core, keys, core.lastSequence, this.keyFiles),
      core.lastSequence,
      core.parts.blockBytesMax ?? blockBytesFor(core.config, core.parts.encryption !== undefined),
    );
    this.staging = new Staging(core, this.reader, this.floors, this.tail, {
      enlist: () => this.enlist(),
      later: (work) => this.later(work),
      warm: (sequence) => this.warm(sequence),
      rewrite: (block) => this.later(() => this.maintenance.rewrite(block)),
    });
    this.gone = new GoneKeeper(core, this.staging, this.floors);
    this.expiry = new Expiry(core, this.reader, this.loader, {
      isRemoving: (sequence) => this.staging.removing.has(sequence),
      stageRemove: (sequence, reason) => this.staging.remove(sequence, reason, false),
      onLoadFailed,
    });
    this.life = new BlockLife({
      core,
      keys,
      tail: this.tail,
      staging: this.staging,
      remover: this.remover,
      later: (work) => this.later(work),
    });
    this.purger = new Purger(core, this.reader, this.loader, this.staging, {
      onPurged: (blocks) => this.life.onPurged(blocks),
      countThrough: async (set, through) => {
        await this.staging.act(() => {});
        return this.queries.countThrough(set, through);
      },
    });
    this.rollups = new Rollups(core, this.staging);
    this.maintenance = new Maintenance(
      core,
      keys,
      this.loader,
      new Compaction(core, this.loader, this.remover, this.gone),
      () => this.tail.block,
    );
  }

  get listener(): StoreListener {
    return this.core.listener;
  }

  set listener(listener: StoreListener) {
    this.core.listener = listener;
  }

  /** First steps of a store that was opened: the first sequence it must have, what limits and age say. */
  async begin(): Promise<void> {
    const { core } = this;
    await this.gone.begin();
    const first = core.config.firstSequence;
    if (first > 1 && core.lastSequence < first - 1) this.staging.position(first - 1, 0, 0);
    const { prior } = core;
    if (prior !== undefined && prior.lastSequence > core.lastSequence) {
      // Its last blocks are gone: no sequence is given twice.
      this.staging.position(prior.lastSequence, prior.lastHi, prior.lastLo);
    }
    for (const block of core.suspects) this.onDamaged(block);
    core.suspects.clear();
    this.applier.enforceSubjects();
    this.applier.enforce();
    await this.applier.settled();
    const ages = core.config.maxAgeNs > 0n && core.config.subjectDeleteMarkerTtlNs <= 0n;
    if (core.rebuilt && ages && core.parts.keepsExpired !== true) await this.expireNow();
    for (const block of core.leftovers) this.remover.add(block);
    this.life.sweep(true);
    await this.settled();
    await this.remover.idle();
    if (this.remover.pendingThrough === 0) core.parts.committer.dropNotes(core.noteKey);
    this.maintenance.wake();
  }

  /** As nats-server does when it opens a stream: nobody hears of it. */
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

  /** For the committer: what no batch has taken. */
  get waitingBytes(): number {
    return this.tail.uncollected;
  }

  get stagedCount(): number {
    return this.staging.queue.length;
  }

  stage(msg: NewMsg): number {
    return this.staging.stage(msg);
  }

  stageSkip(through: number, timeHi: number, timeLo: number): void {
    this.staging.skip(through, timeHi, timeLo);
  }

  stageRemove(sequence: number, reason: RemovalReason, erase = false): boolean {
    return this.staging.remove(sequence, reason, erase);
  }

  stagedSubjectSequence(subject: string): number {
    return this.queries.stagedSubjectSequence(subject, this.staging);
  }

  stagedMatch(filter: string): number | undefined {
    return this.queries.stagedMatch(filter, this.staging);
  }

  /** `rollup`: the message will remove the others of its subject. */
  refusal(
    subject: string,
    headerSize: number,
    payloadSize: number,
    rollup = false,
  ): StoreRefusal | undefined {
    return this.staging.refusal(subject, headerSize, payloadSize, rollup);
  }

  purge(request: PurgeRequest): Promise<number> {
    return this.purger.purge(request);
  }

  stageRollup(subject: string): Promise<void> | undefined {
    return this.rollups.stage(subject);
  }

  // ---- committing ----

  private enlist(): void {
    if (this.enlisted) return;
    this.enlisted = true;
    this.core.parts.committer.enlist(this);
  }

  collect(batch: CommitBatch): void {
    this.enlisted = false;
    const { staging } = this;
    const { queue } = staging;
    this.rollups.onTaken();
    queue.collected = queue.cut(storeSizes.changesPerBatch);
    for (const { path, bytes } of this.keyFiles.splice(0)) batch.replace(path, bytes);
    for (const note of staging.notes.splice(0)) batch.note(this.core.noteKey, note);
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
    const end = queue.collected;
    this.core.listener.onApplying?.(true);
    while (queue.head < end) {
      const at = queue.head & queue.mask;
      staging.leaving(at);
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
    staging.applied();
    this.floors.settle();
    if (applier.markersDue.size > 0) this.offerMarkers();
    this.life.sweep();
    this.settleHead();
    if (this.tail.block.file.sealed) this.tail.roll(staging.lastRecord);
    this.maintenance.wake();
  }

  announce(): void {
    this.core.listener.onCommitted();
  }

  /** The time of the first message is part of the state: it is read when it has to be. */
  private settleHead(): void {
    const { core } = this;
    if (core.msgs === 0 || core.settleFirstTime(core.head)) return;
    const block = core.head;
    this.later(async () => {
      await this.loader.load(block, block.firstSequence);
      core.settleFirstTime(block);
    });
  }

  /** Expectations on a subject are answered without waiting: its last sequence must be known soon. */
  private findLast(subject: string): void {
    const { reader } = this;
    if (reader.last(subject) !== 'cold' || this.works.size >= searchesMax) return;
    this.later(() => this.warmLast(subject));
  }

  /** Asks for markers of subjects that are still without a message. */
  private offerMarkers(): void {
    const subjects = [...this.applier.markersDue];
    this.applier.markersDue.clear();
    for (const subject of subjects) {
      if (this.stagedSubjectSequence(subject) === 0) {
        this.core.listener.onMarkerDue(subject, 'MaxAge');
      }
    }
  }

  onFailed(error: Error): void {
    const { core } = this;
    this.wheelAgain();
    this.expiry.reset();
    core.timed.schedules.release();
    this.life.dropStaged();
    this.rollups.onTaken();
    this.staging.drop(error);
    core.listener.onFailed(error);
  }

  /** Removals by TTL that did not come to pass are due still. */
  private wheelAgain(): void {
    const { queue } = this.staging;
    const ttl = reasonCode('ttl');
    for (let n = queue.head; n < queue.tail; n++) {
      const at = n & queue.mask;
      if (queue.kinds[at] !== stagedKinds.remove || queue.reasons[at] !== ttl) continue;
      this.core.timed.addExpiry(queue.sequences[at]!, 1, 0, 0);
    }
  }

  // ---- in the background ----

  private onDamaged(block: Block): void {
    if (!this.damage.isNew(block)) return;
    this.core.listener.onSuspect?.(block.file.path);
    this.later(() => this.damage.examine(block, this.loader));
  }

  /** Runs something that must load first; `settled` waits for it and rejects as it does. */
  private later(work: () => Promise<void>): void {
    const promise = work().finally(() => this.works.delete(promise));
    // Whoever waits hears of it.
    promise.catch(() => {});
    this.works.add(promise);
  }

  get isEnforcing(): boolean {
    return this.applier.isEnforcing;
  }

  get config(): StoreConfig {
    return this.core.config;
  }

  /** Nothing is staged, and no removal is under way. */
  get isSettled(): boolean {
    return this.works.size === 0 && this.staging.queue.length === 0 && !this.isEnforcing;
  }

  async settled(): Promise<void> {
    while (this.works.size > 0) await Promise.all(this.works);
    if (this.staging.queue.length > 0) await this.staging.act(() => {});
    await this.applier.settled();
    while (this.works.size > 0) await Promise.all(this.works);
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

  warmNext(from: number, filters: readonly string[]): Promise<void> {
    return this.queries.warmNext(from, this.reader.filterSets.of(filters));
  }

  warmLast(filter: string): Promise<void> {
    return this.queries.warmWhile(() => this.reader.last(filter));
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
    const { core, staging } = this;
    const before = staging.config;
    staging.config = config;
    const done = staging.act(() => {
      this.applyConfig(config);
      change?.apply();
    });
    if (change !== undefined) staging.collectWith((batch) => change.collect(batch));
    await done;
    await this.applier.settled();
    if (config.allowMsgTtl && !before.allowMsgTtl) await this.followTtls();
    // The change is durable, and is answered with that, also when this fails.
    if (isLooser(before, config) && core.lastSequence > core.msgs) await this.gone.save();
  }

  /** What cannot be read now keeps its messages. */
  private async followTtls(): Promise<void> {
    const { core } = this;
    await readAllTtls(core, this.loader).catch((error: unknown) =>
      core.listener.onLimitsStalled?.(core.parts.path, error as Error),
    );
    core.changes++;
    core.listener.onCommitted();
  }

  private applyConfig(config: StoreConfig): void {
    const before = this.core.config.maxMsgsPerSubject;
    const now = config.maxMsgsPerSubject;
    this.core.config = config;
    this.expiry.reset();
    this.applier.enforce();
    if (now > 0 && (before <= 0 || now < before)) this.applier.enforceSubjects();
  }

  get usedBytes(): number {
    return this.core.bytes;
  }

  /** Rejects when what is staged cannot be written; it is closed all the same. */
  async close(): Promise<void> {
    const { core } = this;
    let complete = false;
    await runAll([
      async () => {
        // What was applied may have staged another tombstone.
        do await this.settled();
        while (this.staging.queue.length > 0);
        complete = true;
      },
      () => this.maintenance.stop(),
      () => this.applier.settled(),
      () => this.remover.idle(),
      () => (complete && (core.changes > 0 || core.rebuilt) ? this.writeIndex() : undefined),
    ]).finally(() => {
      core.closed = true;
      for (const block of core.blocks) core.cache.removeAll(block.segments);
    });
  }

  /** For restore-messages.ts. */
  get blockEnds(): BlockEnd[] {
    return this.core.blocks.map(({ number, lastSequence }) => ({ number, lastSequence }));
  }

  /** Compaction and the like, now instead of a moment later. */
  maintain(): Promise<void> {
    return this.maintenance.now();
  }

  private async writeIndex(): Promise<void> {
    for (let tries = 0; tries < 3; tries++) {
      if (await writeIndex(this.core, this.keys, this.loader)) return;
    }
  }

  async destroy(): Promise<void> {
    const { core } = this;
    core.closed = true;
    await this.maintenance.stop();
    this.staging.drop(new Error('the store was removed'));
    this.keyFiles = [];
    await this.remover.idle();
    const left = await leaveDirectory(core.parts);
    for (const block of core.blocks) core.cache.removeAll(block.segments);
    if (left !== undefined) await removeTree(core.parts.disk, left);
  }
}
