/** The memory for what all streams of a server have fetched from the bucket. What was not used for longest goes first. */
import { storeSizes } from '../sizes.ts';

export interface CachedItem {
  readonly memoryBytes: number;
  onEvicted(): void;
}

/** The newest segment and its table stay, however large they are. */
const itemsMin = 2;

export class ObjectCache {
  bytes = 0;
  changes = 0;
  /** The value says whether the item was used since the last `sweep`. */
  private readonly items = new Map<CachedItem, boolean>();

  /** Adds an item, or makes it the newest. */
  touch(item: CachedItem): void {
    if (!this.items.delete(item)) this.bytes += item.memoryBytes;
    this.items.set(item, true);
    this.changes++;
  }

  trim(): void {
    for (const item of this.items.keys()) {
      if (this.bytes <= storeSizes.objectCacheBytes || this.items.size <= itemsMin) return;
      this.evict(item);
    }
  }

  /** Drops what was not used since the last call. */
  sweep(): void {
    this.changes++;
    for (const [item, isUsed] of this.items) {
      if (isUsed) this.items.set(item, false);
      else this.evict(item);
    }
  }

  private evict(item: CachedItem): void {
    this.items.delete(item);
    this.bytes -= item.memoryBytes;
    item.onEvicted();
  }
}
