/**
 * Decides which blocks are worth compacting, from numbers that are in memory.
 *
 * A rewrite frees the dead records of a block and its needless tombstones. It also makes the tombstones needless that later
 * blocks keep for those records. A block is due when all that is more than its live messages plus half of the tombstones
 * that it needs. So compaction writes less than twice what it frees, and blocks that are not due take at most three times
 * the live data. Without tombstones, as in a bucket, it writes less than it frees, and they take at most twice the live data.
 */
import { storeSizes } from '../sizes.ts';
import type { Block } from './block.ts';
import { emptyRecordBytes } from './record.ts';
import type { Remover } from './remover.ts';
import type { StoreCore } from './store-core.ts';

/** While the disk is short of space, a rewrite may write this many times what it frees. */
const costFactorWhenShort = 7;

/** What the last rewrite has left in a block, other than live messages. */
export interface Leftovers {
  /** The number of its tombstones, by the older block that may have their messages. */
  readonly buries: ReadonlyMap<Block, number>;
  /** The number of its tombstones for files that were about to be deleted. */
  readonly forLeaving: number;
  /** The bytes that another rewrite would keep too, such as the record of the stream's last sequence. */
  readonly otherBytes: number;
  /** The block has no record any more for the tombstones in blocks with lower numbers. */
  readonly cleanBelow: number;
}

export interface SpaceSurvey {
  /** In the order in which they should be rewritten. */
  readonly due: readonly Block[];
  /** What rewriting all due blocks would free. */
  readonly dueBytes: number;
  /** The uncompressed size of all blocks. */
  readonly totalBytes: number;
}

export class DeadSpace {
  private readonly core: Pick<StoreCore, 'blocks'>;
  private readonly remover: Pick<Remover, 'isDrained' | 'isStuck'>;
  private readonly leftovers = new WeakMap<Block, Leftovers>();

  constructor(core: DeadSpace['core'], remover: DeadSpace['remover']) {
    this.core = core;
    this.remover = remover;
  }

  onRewritten(block: Block, leftovers: Leftovers): void {
    this.leftovers.set(block, leftovers);
  }

  /** The number of the first block that may still get a tombstone, or that has one which is not applied yet. */
  firstUnapplied(): number {
    return this.core.blocks.find((one) => !one.closed || one.appliedSize < one.size)?.number ?? 0;
  }

  /** Whether the file of `older` may have a message that a tombstone in `block` removes, also after a crash. */
  needsTombstones(older: Block, block: Block): boolean {
    if (older.removed) return !this.remover.isDrained;
    return older.unsettled || block.number >= (this.leftovers.get(older)?.cleanBelow ?? 0);
  }

  /**
   * Looks at the blocks that `canRewrite` accepts. The oldest due block comes first, because later ones have its tombstones
   * and may still empty by themselves. On a disk that is short of space, the one that frees most for its cost does.
   */
  survey(canRewrite: (block: Block) => boolean, isShort: boolean): SpaceSurvey {
    const { blocks } = this.core;
    const buried = new Map<Block, number>();
    let [dueBytes, totalBytes] = [0, 0];
    const due: { block: Block; ratio: number }[] = [];
    for (let i = blocks.length - 1; i >= 0; i--) {
      const block = blocks[i]!;
      totalBytes += block.size;
      const left = this.leftovers.get(block);
      const needed = left === undefined ? 0 : this.neededBytes(block, left, buried);
      const elsewhere = buried.get(block) ?? 0;
      const dead = Math.max(0, block.size - block.bytes - needed - (left?.otherBytes ?? 0));
      const gain = dead + elsewhere;
      const cost = Math.min(block.bytes, block.size) + needed / 2;
      const isDue =
        block.msgs === 0
          ? !this.remover.isStuck && (left === undefined || gain > cost)
          : gain * (isShort ? costFactorWhenShort : 1) > cost &&
            block.size + elsewhere >= storeSizes.compactBytesMin;
      if (!isDue || !canRewrite(block)) continue;
      dueBytes += gain;
      due.push({ block, ratio: gain / (cost + 1) });
    }
    due.reverse();
    if (isShort) due.sort((a, b) => b.ratio - a.ratio);
    return { due: due.map(({ block }) => block), dueBytes, totalBytes };
  }

  /** The size of the tombstones that the block still needs. They are also added to `buried`, for the blocks that need them. */
  private neededBytes(block: Block, left: Leftovers, buried: Map<Block, number>): number {
    let count = this.remover.isDrained ? 0 : left.forLeaving;
    for (const [older, tombstones] of left.buries) {
      if (!this.needsTombstones(older, block)) continue;
      count += tombstones;
      buried.set(older, (buried.get(older) ?? 0) + tombstones * emptyRecordBytes);
    }
    return count * emptyRecordBytes;
  }
}
