/**
 * Hot: when a stream compacts, and when its publishers wait for that. Budget: one comparison for each batch. The blocks are
 * surveyed (dead-space.ts) only after a few megabytes were written or removed.
 *
 * A stream puts off `deadBytes`, because the blocks that it has emptied in part are often empty a moment later. Beyond
 * `deadBytesBehind`, its files must not grow any more. So a large purge pauses nobody while compaction frees more than is written.
 */
import { storeSizes } from '../sizes.ts';
import type { Applier } from './apply.ts';
import type { Block } from './block.ts';
import type { Compaction } from './compaction.ts';
import type { Staging } from './staging.ts';
import type { StoreCore } from './store-core.ts';
import type { Tail } from './tail.ts';

/** A smaller stream has too little to give back, so a server with only such streams keeps no reserve. */
const watchedFromBytes = 1 << 20;
const togetherMax = 8;

export interface PaceParts {
  readonly core: StoreCore;
  readonly compaction: Pick<Compaction, 'survey'>;
  readonly tail: Pick<Tail, 'block' | 'blockBytesMax'>;
  readonly applier: Pick<Applier, 'removedBytes'>;
  readonly staging: Pick<Staging, 'close'>;
}

export class CompactionPace {
  /** As in StreamStore. It is only set while a round is under way. */
  isOutpaced = false;
  /** Called when the disk is short of space and this stream can free some. It begins a thorough round. */
  onShortage: () => void = () => {};
  private readonly parts: PaceParts;
  /** The value of `churn` at which the next survey is due. */
  private surveyAt = 0;
  /** The size of the blocks when compaction fell behind. */
  private ceilingBytes = Number.POSITIVE_INFINITY;
  private reserving: Promise<void> | undefined = undefined;
  private isStopped = false;

  constructor(parts: PaceParts) {
    this.parts = parts;
  }

  /** Grows with the bytes that are written and removed. */
  private get churn(): number {
    const { tail, applier } = this.parts;
    return applier.removedBytes + tail.block.number * tail.blockBytesMax + tail.block.size;
  }

  /** Hot. Whether a round has to begin or go on. */
  isDue(): boolean {
    return this.churn >= this.surveyAt && this.next(false).length > 0;
  }

  invalidate(): void {
    this.surveyAt = 0;
  }

  /** The blocks to compact now, side by side. A thorough round puts nothing off. */
  next(isThorough: boolean): Block[] {
    const { core, compaction } = this.parts;
    const { space } = core.parts;
    const isShort = space?.watchers.has(this.onShort) === true && space.isShort;
    const { due, dueBytes, totalBytes } = compaction.survey(isShort);
    // A survey takes time for each block, so a stream with very many of them is surveyed less often.
    const step = Math.max(
      storeSizes.deadBytes / 4,
      core.blocks.length * storeSizes.compactBytesMin,
    );
    this.surveyAt = this.churn + step;
    const isBehind = dueBytes > Math.max(storeSizes.deadBytes, storeSizes.deadBytesBehind);
    if (!isBehind) this.ceilingBytes = Number.POSITIVE_INFINITY;
    else if (this.ceilingBytes === Number.POSITIVE_INFINITY) this.ceilingBytes = totalBytes;
    this.isOutpaced = totalBytes > this.ceilingBytes;
    if (totalBytes >= watchedFromBytes) this.watchDisk();
    if (dueBytes > 2 * storeSizes.deadBytes && !isShort) return firstFew(due);
    return isThorough || dueBytes > storeSizes.deadBytes ? due.slice(0, 1) : [];
  }

  /** A round has ended. */
  onIdle(): void {
    this.isOutpaced = false;
  }

  private watchDisk(): void {
    const { core, tail } = this.parts;
    const { space } = core.parts;
    if (space === undefined || this.isStopped) return;
    space.watchers.add(this.onShort);
    if (core.blocks.length === 1 && !this.isTailSparse) return;
    this.reserving ??= space.reserve
      .keep(space.reserveFor(tail.blockBytesMax))
      .catch(() => {})
      .finally(() => {
        this.reserving = undefined;
      });
  }

  private get isTailSparse(): boolean {
    const { appliedSize, bytes } = this.parts.tail.block;
    return appliedSize - bytes > Math.max(bytes, storeSizes.drainedBlockBytes);
  }

  /** The last block can only be compacted when another has begun. Many small buckets have all their dead space there. */
  private readonly onShort = (): void => {
    const { core, compaction, tail, staging } = this.parts;
    if (core.isClosing) return;
    if (this.isTailSparse) staging.close(tail.block);
    if (compaction.survey(true).due.length > 0) this.onShortage();
  };

  async stop(): Promise<void> {
    this.isStopped = true;
    this.isOutpaced = false;
    this.parts.core.parts.space?.watchers.delete(this.onShort);
    await this.reserving;
  }
}

/**
 * A rewrite waits a dozen times for the disk, and a busy server takes megabytes meanwhile. So several share these waits, as long as
 * their live messages take no more memory than one block.
 */
function firstFew(due: readonly Block[]): Block[] {
  let bytes = 0;
  return due.slice(0, togetherMax).filter((block, i) => {
    bytes += block.bytes;
    return i === 0 || bytes <= storeSizes.blockBytes;
  });
}
