/** Empties the caches and pools when a load has ended, and then frees their memory, because an idle runtime collects no garbage. */
import { sweepReusedMemory } from '../../base/reused-memory.ts';
import type { BlockCache } from '../../store/file/block-cache.ts';
import type { ObjectCache } from '../../store/offload/object-cache.ts';

const releasedBytesMin = 2 << 20;
/** Raft logs keep their newest entries in memory until a snapshot, which comes two minutes after the load. */
const sweepsUntilSnapshots = 6;

export interface SweptParts {
  readonly blocks: Pick<BlockCache, 'sweep' | 'unpinnedBytes'>;
  readonly objects: Pick<ObjectCache, 'sweep'>;
  releaseMemory(): void;
}

export class CacheSweeper {
  private readonly parts: SweptParts;
  private sweepsSinceLoad = Number.POSITIVE_INFINITY;

  constructor(parts: SweptParts) {
    this.parts = parts;
  }

  sweep(): void {
    const { blocks, objects } = this.parts;
    const freed = blocks.sweep() + sweepReusedMemory() + objects.sweep();
    this.sweepsSinceLoad = freed > releasedBytesMin ? 0 : this.sweepsSinceLoad + 1;
    const isDue = this.sweepsSinceLoad === 0 || this.sweepsSinceLoad === sweepsUntilSnapshots;
    if (isDue && blocks.unpinnedBytes() < releasedBytesMin) this.parts.releaseMemory();
  }
}
