/**
 * Writes and removes the indexes of blocks, in the background and one after the other. A block gets its index as soon as it
 * is full, while its records are usually still in the cache. Nobody waits for that: a block without an index is searched by
 * reading it.
 */

import type { Timer } from '../../../platform/clock.ts';
import { storeSizes } from '../../sizes.ts';
import type { Block } from '../block.ts';
import type { Loader } from '../loader.ts';
import { gainsFromSavedState } from '../saved-state.ts';
import type { StoreCore } from '../store-core.ts';
import { BlockIndex } from './block-index.ts';
import { IndexBuilder } from './builder.ts';
import { FormerIndexes } from './former-indexes.ts';
import type { IndexFiles } from './index-files.ts';

/** After a start, and after an index turned out to be wrong. */
const soonMs = 1000;

export class Indexer {
  readonly formers: FormerIndexes;
  private readonly core: StoreCore;
  private readonly files: IndexFiles;
  private readonly loader: Loader;
  /** The end of the line of work. All changes of index files go through it, so they cannot overtake each other. */
  private line: Promise<unknown> = Promise.resolve();
  private timer: Timer | undefined = undefined;
  private timerMs = 0;
  /** The oldest block that was not full and committed at the last look. */
  private nextNumber = 0;
  /** Blocks that must not be indexed yet, with the time until which they wait. */
  private readonly resting = new WeakMap<Block, number>();
  /** Blocks in which a message was erased. They keep no former index, which could have its subject. */
  private readonly erased = new WeakSet<Block>();
  private isStopped = false;

  constructor(core: StoreCore, files: IndexFiles, loader: Loader) {
    this.core = core;
    this.files = files;
    this.loader = loader;
    this.formers = new FormerIndexes(files, (work) => this.inLine(work));
  }

  /**
   * Finds the indexes that the store has. The missing ones are made later. All are made again if nats-server or an older
   * version may have had the store, because they erase messages in place and leave the indexes as they are.
   */
  async begin(): Promise<void> {
    const { core } = this;
    this.nextNumber = core.blocks.at(-1)?.number ?? 0;
    const intact = core.blocks.filter((block) => block.closed && !block.mustCompact);
    // The next crash may come before the next index.db.
    const wantsFormers = core.openNote.wasLeft && gainsFromSavedState(core);
    const found = await this.files.keepOnly(core.keptIndexes ? intact : [], wantsFormers);
    for (const block of found.indexed) block.index = new BlockIndex('found');
    this.formers.adopt(found.formers);
    if (core.blocks.some((block) => this.wants(block))) this.wakeAfter(soonMs);
  }

  /** Hot. A batch was applied, which may have filled blocks. */
  onCommitted(): void {
    const { blocks } = this.core;
    if (blocks.length === 0 || blocks[blocks.length - 1]!.number <= this.nextNumber) return;
    for (const block of blocks.slice(this.core.blockNumbered(this.nextNumber))) {
      this.nextNumber = block.number;
      if (!block.closed || block.appliedSize !== block.size) return;
      if (this.wants(block)) void this.inLine(() => this.index(block));
    }
  }

  /** The block has a new file with these segments. It never rejects. */
  onRewritten(block: Block, segments: readonly Buffer[]): Promise<void> {
    const removed = this.retire(block);
    this.resting.delete(block);
    return this.wants(block) ? this.inLine(() => this.index(block, segments)) : removed;
  }

  /** The index is wrong, or the block is damaged. */
  discard(block: Block): void {
    void this.drop(block);
    this.rest(block, this.resting.has(block) ? storeSizes.indexDelayMs : soonMs);
  }

  /**
   * A message is erased, and its subject must not stay in the index. More erasures often follow, so a new index waits.
   * Returns whether there are files for `erase`.
   */
  onErasing(block: Block): boolean {
    const hasFiles = block.index !== undefined || this.formers.has(block);
    this.erased.add(block);
    this.rest(block, storeSizes.indexDelayMs);
    this.core.cache.dropIndex(block);
    return hasFiles;
  }

  /** Removes the index files of a block for good. Rejects with the error of the disk. */
  erase(block: Block): Promise<void> {
    this.onErasing(block);
    const erased = this.line.then(() => this.core.insistOn(() => this.files.erase(block)));
    this.line = erased.catch(ignore);
    return erased;
  }

  /** The file of the block was replaced or deleted. It never rejects. */
  retire(block: Block): Promise<void> {
    const { core } = this;
    if (!block.hasIndex || this.erased.has(block) || !gainsFromSavedState(core))
      return this.drop(block);
    core.cache.dropIndex(block);
    return this.formers.keep(block);
  }

  /** Removes the index of a block, if it has one. It never rejects. */
  private drop(block: Block): Promise<void> {
    if (block.index === undefined) return Promise.resolve();
    this.core.cache.dropIndex(block);
    return this.inLine(() => this.files.remove(block));
  }

  private wants(block: Block): boolean {
    if (!block.closed || block.removed || block.index !== undefined || block.msgs === 0)
      return false;
    if (block.mustCompact || block.pendingOverwrites > 0 || this.isStopped) return false;
    if (block.appliedSize !== block.size) return false;
    // In a large stream, a start after a crash needs the index of a small block when that block is gone.
    const isLarge = Math.max(block.size, block.bytes) >= storeSizes.indexedBytesMin;
    return isLarge || gainsFromSavedState(this.core);
  }

  private inLine(work: () => Promise<unknown>): Promise<void> {
    const done = this.line.then(work).then(ignore, ignore);
    this.line = done;
    return done;
  }

  private rest(block: Block, ms: number): void {
    this.resting.set(block, this.core.parts.clock.monotonicMs() + ms);
    this.wakeAfter(ms);
  }

  private wakeAfter(ms: number): void {
    const { clock, timers } = this.core.parts;
    const dueMs = clock.monotonicMs() + ms;
    if (this.isStopped || (this.timer !== undefined && this.timerMs <= dueMs)) return;
    this.timer?.clear();
    this.timerMs = dueMs;
    this.timer = timers.after(ms, () => {
      this.timer = undefined;
      void this.catchUp();
    });
  }

  /** Indexes all blocks that lack an index, the newest first. Blocks that become full meanwhile do not wait for the end. */
  async catchUp(): Promise<void> {
    for (const block of this.core.blocks.toReversed()) {
      if (this.wants(block)) await this.inLine(() => this.index(block));
    }
  }

  private async index(block: Block, rewritten?: readonly Buffer[]): Promise<void> {
    const { parts, cache } = this.core;
    if (!this.wants(block)) return;
    const restMs = (this.resting.get(block) ?? 0) - parts.clock.monotonicMs();
    if (restMs > 0) return this.wakeAfter(Math.ceil(restMs));
    const index = new BlockIndex('writing');
    block.index = index;
    // An erasure changes the file, and not the segments in the cache.
    if (block.overwrites > 0) cache.dropSegments(block);
    const isCurrent = (): boolean => block.index === index && !block.removed && !this.isStopped;
    const isWritten = await this.write(block, rewritten, isCurrent).catch(() => false);
    if (block.index !== index) return;
    if (!isWritten) {
      void this.drop(block);
      return this.rest(block, storeSizes.indexDelayMs);
    }
    index.state = 'ready';
    // The next start keeps this index only if we have written index.db.
    if (!this.core.keptIndexes) this.core.changes++;
  }

  private async write(
    block: Block,
    rewritten: readonly Buffer[] | undefined,
    isCurrent: () => boolean,
  ): Promise<boolean> {
    const { parts, turns } = this.core;
    if (rewritten === undefined) await this.loader.completeTable(block);
    const builder = new IndexBuilder(parts.random.below(2 ** 32));
    const count = rewritten?.length ?? block.starts.length;
    for (let i = 0, added = 0, pauseAt = turns.share; i < count; i++) {
      if (!isCurrent()) return false;
      // The memory of a segment may be used again after this turn, so it is taken here and not after an await.
      if (rewritten === undefined && block.segments[i] === undefined)
        await this.loader.segmentAt(block, i);
      const bytes = rewritten?.[i] ?? recordsAt(block, i, added);
      if (bytes === undefined || !isCurrent()) return false;
      builder.add(bytes);
      added += bytes.length;
      if (i === count - 1 && added !== block.size) return false;
      if (builder.records < pauseAt) continue;
      pauseAt = builder.records + turns.share;
      await turns.next();
    }
    const { fileBytes, ttls, pieces } = block;
    const encoded = builder.finish({
      fileBytes,
      ttls,
      pieces,
      isSynced: parts.committer.mode === 'always',
    });
    if (encoded === undefined || !isCurrent()) return false;
    await this.files.write(block, encoded);
    return true;
  }

  /** Resolves when no file is being written or removed. */
  async idle(): Promise<void> {
    for (let line: unknown; line !== this.line;) {
      line = this.line;
      await line;
    }
  }

  /** Stops indexing. The remaining blocks are indexed after the next start. */
  stop(): Promise<void> {
    this.isStopped = true;
    this.timer?.clear();
    this.timer = undefined;
    return this.idle();
  }
}

function ignore(): void {}

/** Undefined: the segment is damaged, has left the cache, or does not begin at `start` any more. */
function recordsAt(block: Block, index: number, start: number): Buffer | undefined {
  const segment = block.segments[index];
  if (segment === undefined || segment.bad !== undefined || segment.start !== start)
    return undefined;
  return segment.buffer.subarray(0, segment.used);
}
