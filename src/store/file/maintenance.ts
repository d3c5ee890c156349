/**
 * The background work of a store, done one task at a time: compaction, compression, and writing index.db. It stops
 * when the store is closed.
 *
 * A round begins at once for an erasure, and when there is much dead space (compaction-pace.ts). The latter does only what is
 * urgent. All other rounds are thorough, and one of those follows within `indexDelayMs` of any change.
 *
 * After an erasure index.db is written sooner, because it may have the subject of the message.
 *
 * A large stream writes index.db more often, because a start after a crash costs as much as what has changed since
 * (saved-state.ts).
 */

import type { Timer } from '../../platform/clock.ts';
import { isOutOfSpace } from '../commit/write-all.ts';
import { wipeDelayMs } from '../committer.ts';
import { storeSizes } from '../sizes.ts';
import type { Block } from './block.ts';
import type { FormerIndexes } from './block-index/former-indexes.ts';
import { type Compaction, type Conversion, fullDiskRetryMs } from './compaction.ts';
import type { CompactionPace } from './compaction-pace.ts';
import { type IndexWrites, indexWrites } from './index-writes.ts';
import type { Loader } from './loader.ts';
import { staleIndexKey } from './remains-notes.ts';
import { changesBetweenSaves, gainsFromSavedState } from './saved-state.ts';
import type { StoreCore } from './store-core.ts';
import type { StoreKeys } from './store-keys.ts';
import { writeIndex } from './write-index.ts';

const delayMs = 1000;
/** How often one round tries a block that changes while it is rewritten, or for which the disk has no room. */
const triesMax = 3;

export interface MaintenanceHost {
  readonly pace: CompactionPace;
  /** A start does not use an index while the journal has notes of removals. This moves them to their file. */
  beforeIndex(): Promise<void>;
  readonly formerIndexes: Pick<FormerIndexes, 'mark' | 'release'>;
}

export class Maintenance {
  private readonly core: StoreCore;
  private readonly keys: StoreKeys;
  private readonly loader: Loader;
  private readonly compaction: Compaction;
  private readonly host: MaintenanceHost;
  private readonly writes: IndexWrites;
  private readonly retry = (): void => this.start();
  private timer: Timer | undefined = undefined;
  private running: Promise<void> | undefined = undefined;
  private stopped = false;
  /** The round under way, or the next one, also does what could wait. */
  private isThorough = false;
  /** The disk had no room for a block of this round. */
  private wasRefused = false;
  private indexMs: number;
  /** The number of changes that index.db shows, and that it would show had the last attempt worked. */
  private indexed = 0;
  private tried = 0;
  /** The number of erasures that index.db does not show. */
  private erasures = 0;
  /** The start could not use index.db as it is, and no other has been written since. */
  private isOutdated: boolean;
  /** Called after each block, and when a round ends. */
  private onProgress: (() => void)[] = [];

  constructor(
    core: StoreCore,
    keys: StoreKeys,
    loader: Loader,
    compaction: Compaction,
    host: MaintenanceHost,
  ) {
    this.core = core;
    this.keys = keys;
    this.loader = loader;
    this.host = host;
    this.compaction = compaction;
    this.writes = indexWrites(core.parts.scheduler);
    this.indexMs = core.parts.clock.monotonicMs();
    this.isOutdated = core.rebuilt;
    host.pace.onShortage = this.retry;
  }

  /** Called after a change that may call for maintenance. It is cheap. */
  wake(): void {
    if (this.running === undefined && this.isFarBehind()) this.start();
    else if (this.timer === undefined) this.wakeAfter(delayMs);
    if (!this.stopped && this.host.pace.isDue()) this.startRound();
  }

  onErased(): void {
    if (this.erasures++ === 0) this.wakeAfter(delayMs);
  }

  private get indexDelayMs(): number {
    return Math.min(storeSizes.indexDelayMs, this.erasures > 0 ? wipeDelayMs : Infinity);
  }

  /** Files were deleted, or a snapshot has let go of a block. That may make others worth compacting. */
  onBlocksFreed(): void {
    this.host.pace.invalidate();
    this.wake();
  }

  private wakeAfter(ms: number): void {
    if (this.running !== undefined || this.stopped) return;
    this.timer?.clear();
    this.timer = this.core.parts.timers.after(ms, () => {
      this.timer = undefined;
      this.start();
    });
  }

  private start(first?: Promise<unknown>): void {
    this.isThorough = true;
    this.startRound(first);
  }

  /** The round waits for `first`. */
  private startRound(first: Promise<unknown> = Promise.resolve()): void {
    if (this.stopped) return;
    // The caller may be applying a batch.
    this.running ??= first
      .then(() => this.run())
      .catch(() => {})
      .finally(() => this.endRound());
  }

  private endRound(): void {
    const { core, isThorough, wasRefused } = this;
    this.running = undefined;
    this.wasRefused = false;
    this.notify();
    if (this.stopped) return;
    const hasWork = this.next().blocks.length > 0 || this.compaction.hasFailed;
    this.isThorough = false;
    this.host.pace.onIdle();
    if (wasRefused) this.wakeAfter(fullDiskRetryMs);
    else if (this.erasures > 0) this.wakeAfter(this.indexDelayMs);
    // Frequent short rounds must not put off the thorough one.
    else if (!isThorough && this.timer !== undefined) return;
    else if (!isThorough || hasWork || core.changes !== this.indexed)
      this.wakeAfter(storeSizes.indexDelayMs);
  }

  private isFarBehind(): boolean {
    const { core } = this;
    const changes = core.changes - this.tried;
    return changes >= changesBetweenSaves(core.subjects.index.size) && gainsFromSavedState(core);
  }

  /** With many subjects the delay is longer, so that the share of the processor stays the same. */
  private isIndexDue(): boolean {
    const { core } = this;
    if (this.isOutdated && gainsFromSavedState(core)) return true;
    const factor = Math.max(1, core.subjects.index.size / storeSizes.subjectsPerIndexDelay);
    const isTime = core.parts.clock.monotonicMs() - this.indexMs >= this.indexDelayMs * factor;
    return this.isFarBehind() || (isTime && (core.changes !== this.indexed || this.erasures > 0));
  }

  private next(): { readonly blocks: readonly Block[]; readonly isForSpace: boolean } {
    const { compaction, isThorough } = this;
    if (this.stopped) return { blocks: [], isForSpace: false };
    const demanded = compaction.demanded();
    const sparse = demanded === undefined ? this.host.pace.next(isThorough) : [];
    if (sparse.length > 0) return { blocks: sparse, isForSpace: true };
    const block = demanded ?? (isThorough ? compaction.uncompressed() : undefined);
    return { blocks: block === undefined ? [] : [block], isForSpace: false };
  }

  private notify(): void {
    for (const resolve of this.onProgress.splice(0)) resolve();
  }

  /** Rewrites a block without its dead records, unless it leaves the stream first. Rejects if the records are still there. */
  async rewrite(block: Block): Promise<void> {
    const isDue = (): boolean => block.mustCompact && this.core.blocks.includes(block);
    this.compaction.demand(block);
    // The first round may have been about to end.
    for (let rounds = 0; rounds < 2 && isDue(); rounds++) {
      this.start();
      const round = this.running;
      while (round !== undefined && this.running === round && isDue()) {
        await new Promise<void>((resolve) => this.onProgress.push(resolve));
        const error = this.compaction.errorOf(block);
        if (error !== undefined && isDue()) throw error;
      }
    }
    if (isDue()) throw new Error(`${block.file.path} is being changed`);
  }

  /** As `Compaction.convert`, when no other work is running. */
  async convert(block: Block, conversion: Conversion): Promise<boolean> {
    while (this.running !== undefined) await this.running;
    if (this.stopped || !block.closed) return false;
    const converted = this.compaction.convert(block, conversion);
    this.start(converted.catch(() => {}));
    return converted;
  }

  private async rewriteBlocks(): Promise<void> {
    const { compaction } = this;
    const failed = new Set<Block>();
    for (let failures = 0; failures < triesMax; this.notify()) {
      const { blocks, isForSpace } = this.next();
      if (blocks.length === 0) return;
      if (!blocks[0]!.mustCompact && this.isFarBehind()) await this.index().catch(() => {});
      const rewrite = async (block: Block): Promise<void> => {
        const outcome = await compaction.run(block, isForSpace);
        if (outcome === 'done') return;
        const isRefused = outcome === 'failed' && isOutOfSpace(compaction.errorOf(block));
        this.wasRefused ||= isRefused;
        // A few unreadable blocks must not keep the round from the others.
        if (outcome === 'changed' || isRefused || failed.has(block)) failures++;
        failed.add(block);
      };
      await Promise.all(blocks.map(rewrite));
    }
  }

  private async run(): Promise<void> {
    await this.rewriteBlocks();
    if (this.stopped) return;
    if (!this.isIndexDue()) {
      // A block is deleted a moment after the change that emptied it, which index.db may show already.
      if (this.core.changes === this.indexed) await this.host.formerIndexes.release();
    } else if (this.writes.isFull && !this.isFarBehind()) this.writes.ask(this.retry);
    else await this.writes.run(() => this.index());
  }

  private async index(): Promise<void> {
    const { core, host } = this;
    this.indexMs = core.parts.clock.monotonicMs();
    this.writes.withdraw(this.retry);
    this.tried = core.changes;
    this.isOutdated = false;
    const mark = host.formerIndexes.mark;
    try {
      await host.beforeIndex();
      await this.saveState();
    } finally {
      // Release them after a failure too, so that they do not fill the disk.
      await host.formerIndexes.release(mark);
    }
  }

  /** Writes index.db. Nothing else of this class may be running. */
  async saveState(): Promise<void> {
    for (let tries = 0; tries < triesMax; tries++) {
      const { core, erasures } = this;
      const changes = await writeIndex(core, this.keys, this.loader);
      if (changes === undefined) continue;
      this.indexed = changes;
      this.erasures -= erasures;
      if (this.erasures === 0) core.parts.committer.dropNotes(staleIndexKey(core.parts));
      return;
    }
  }

  /** Does all maintenance that is due. Used by tests and before a close. */
  async now(): Promise<void> {
    await this.idle();
    this.start();
    await this.idle();
  }

  async idle(): Promise<void> {
    while (this.running !== undefined) await this.running;
  }

  async stop(): Promise<void> {
    this.stopped = true;
    this.writes.withdraw(this.retry);
    this.timer?.clear();
    this.timer = undefined;
    await Promise.all([this.host.pace.stop(), this.idle()]);
  }
}
