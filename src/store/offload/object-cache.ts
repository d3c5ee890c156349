/**
 * The memory for what all streams of a server have fetched from the bucket. When it is full, the stream that has most gives up what it
 * has not used for longest. So the readers of one stream cannot push out what another stream is about to read.
 */

import { budgeted } from '../../base/memory-budget.ts';
import { storeSizes } from '../sizes.ts';

export interface CachedItem {
  readonly memoryBytes: number;
  onEvicted(): void;
}

/** The newest segment and its table stay, however large they are. */
const itemsMin = 2;

export class ObjectCache {
  bytes = 0;
  /** Those that have something. */
  readonly shares = new Set<CacheShare>();

  /** Drops what was not used since the last call, and returns its size. */
  sweep(): number {
    const before = this.bytes;
    for (const share of this.shares) share.sweep();
    return before - this.bytes;
  }
}

/** The part of one stream. */
export class CacheShare {
  bytes = 0;
  changes = 0;
  private readonly cache: ObjectCache;
  /** The value says whether the item was used since the last `sweep`. */
  private readonly items = new Map<CachedItem, boolean>();

  constructor(cache: ObjectCache) {
    this.cache = cache;
  }

  /** What it can have without losing anything to the others. */
  get capacity(): number {
    const { bytes, shares } = this.cache;
    const objectCacheBytes = budgeted(storeSizes.objectCacheBytes);
    return Math.max(
      objectCacheBytes / Math.max(1, shares.size),
      objectCacheBytes - bytes + this.bytes,
    );
  }

  /** Adds an item, or makes it the newest. */
  touch(item: CachedItem): void {
    if (!this.items.delete(item)) this.count(item.memoryBytes);
    this.items.set(item, true);
    this.cache.shares.add(this);
    this.changes++;
  }

  /** Call it after items were added. */
  trim(): void {
    while (this.cache.bytes > budgeted(storeSizes.objectCacheBytes)) {
      let largest: CacheShare | undefined;
      for (const share of this.cache.shares) {
        const isSpared = share === this && this.items.size <= itemsMin;
        if (!isSpared && share.bytes >= (largest?.bytes ?? 0)) largest = share;
      }
      if (largest === undefined) return;
      largest.evict(largest.items.keys().next().value!);
    }
  }

  sweep(): void {
    this.changes++;
    for (const [item, isUsed] of this.items) {
      if (isUsed) this.items.set(item, false);
      else this.evict(item);
    }
  }

  private evict(item: CachedItem): void {
    this.items.delete(item);
    this.count(-item.memoryBytes);
    if (this.items.size === 0) this.cache.shares.delete(this);
    item.onEvicted();
  }

  private count(bytes: number): void {
    this.bytes += bytes;
    this.cache.bytes += bytes;
  }
}
