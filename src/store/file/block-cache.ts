/**
 * How much memory the cached segments and indexes of all streams may use. Those that were read longest ago are dropped first.
 * Pinned ones (being written to, or not in their file yet) count, but stay. `sweep` is called now and then and drops
 * segments that nobody has read since the last time.
 *
 * The memory of a dropped segment goes back to the pool (base/reused-memory.ts) when the turn is over and its file has its bytes.
 */

import { budgeted } from '../../base/memory-budget.ts';
import { giveBackMemory, isReusedMemory } from '../../base/reused-memory.ts';
import type { Scheduler } from '../../platform/clock.ts';
import { storeSizes } from '../sizes.ts';
import type { Block } from './block.ts';
import { Segment, segmentMemory } from './segment.ts';
import { SingleRecords } from './single-records.ts';

/** How many dropped segments may wait for their files. It equals the number of segments that may be unwritten (flusher.ts). */
const waitingMax = 512;

/** A segment, or a part of a block's index. */
export interface CacheEntry {
  readonly block: Block;
  readonly pinned: boolean;
  readonly memoryBytes: number;
  /** These three belong to the cache. `cachedBytes` is 0 while the entry is not in it. */
  newer: CacheEntry | undefined;
  older: CacheEntry | undefined;
  cachedBytes: number;
  onEvicted(): void;
}

/** Whether the segment is in its file, so that no write needs its memory any more. */
function isWritten({ block, start, end }: Segment): boolean {
  return block.file.isWritten(start, end);
}

export class BlockCache {
  private readonly fullBytes: number;
  bytes = 0;
  /** What could not be evicted exceeded the limit when something was added last. */
  isOverfull = false;
  /** These are few and small, so they do not count towards the cache's size. */
  readonly singles = new SingleRecords();
  /** The compressed block that was decoded last. Its segments stay, because decoding one costs as much as decoding all. */
  decoded: Block | undefined = undefined;
  private newest: CacheEntry | undefined = undefined;
  private oldest: CacheEntry | undefined = undefined;
  /** The newest entry that was not read since the last sweep. All older entries are idle too. */
  private resting: CacheEntry | undefined = undefined;
  /** Dropped segments whose files may still be written from them. The oldest comes first, because files are written in order. */
  private readonly waiting: Segment[] = [];
  /** Evicted segments, which may still be read until the turn ends. */
  private leaving: Segment[] = [];
  private isEnding = false;

  constructor(fullBytes = storeSizes.cacheBytes) {
    this.fullBytes = fullBytes;
  }

  get bytesMax(): number {
    return budgeted(this.fullBytes);
  }

  /** What is cached only to be read. Each stream also keeps the segment that it writes to. */
  unpinnedBytes(): number {
    let bytes = 0;
    for (let entry = this.oldest; entry !== undefined; entry = entry.newer)
      if (!entry.pinned) bytes += entry.cachedBytes;
    return bytes;
  }

  /** Returns uninitialised memory for a segment. */
  allocate(bytes: number): Buffer {
    this.releaseWritten();
    return segmentMemory(bytes);
  }

  /** Schedules `endTurn`, for callers that fill the cache outside of a commit. */
  endTurnLater(scheduler: Scheduler): void {
    if (this.isEnding || this.leaving.length === 0) return;
    this.isEnding = true;
    scheduler.endOfTurn(() => {
      this.isEnding = false;
      this.endTurn();
    });
  }

  /** Called at the end of a turn, when the segments evicted during it are no longer read. */
  endTurn(): void {
    if (this.leaving.length === 0) return;
    this.waiting.push(...this.leaving);
    this.leaving = [];
    this.releaseWritten();
  }

  private releaseWritten(): void {
    const { waiting } = this;
    while (waiting.length > 0) {
      const oldest = waiting[0]!;
      if (isWritten(oldest)) giveBackMemory(oldest.buffer);
      // One file that cannot be written must not hold on to the memory of all others.
      else if (waiting.length <= budgeted(waitingMax)) return;
      waiting.shift();
    }
  }

  /** Hot. The segment was used. */
  touch(segment: CacheEntry): void {
    if (segment === this.newest) return;
    if (segment.cachedBytes === 0) {
      this.add(segment);
      return;
    }
    this.unlink(segment);
    this.link(segment);
  }

  add(segment: CacheEntry): void {
    segment.cachedBytes = segment.memoryBytes;
    this.bytes += segment.cachedBytes;
    this.link(segment);
    this.trim();
  }

  /** The segment has grown. */
  resized(segment: Segment): void {
    if (segment.cachedBytes === 0) return;
    const { memoryBytes } = segment;
    this.bytes += memoryBytes - segment.cachedBytes;
    segment.cachedBytes = memoryBytes;
    this.trim();
  }

  remove(segment: CacheEntry): void {
    if (segment.cachedBytes === 0) return;
    this.unlink(segment);
    this.bytes -= segment.cachedBytes;
    segment.cachedBytes = 0;
  }

  /** Evicts the segments of a block. The block still knows where they begin. */
  dropSegments({ segments }: Block): void {
    for (const segment of segments) {
      if (segment === undefined) continue;
      if (segment.cachedBytes > 0 && !segment.pinned) this.leave(segment);
      this.remove(segment);
    }
    segments.fill(undefined);
  }

  /** The block has no index any more. */
  dropIndex(block: Block): void {
    if (block.index === undefined) return;
    const { head, rows } = block.index;
    if (head !== undefined) this.remove(head);
    for (const part of rows.values()) this.remove(part);
    block.index = undefined;
  }

  private trim(): void {
    const { bytesMax } = this;
    let candidate = this.oldest;
    // The newest is about to be read: it stays even when it is larger than the cache.
    while (this.bytes > bytesMax && candidate !== undefined && candidate !== this.newest) {
      const { newer } = candidate;
      if (!candidate.pinned && candidate.block !== this.decoded) this.evict(candidate);
      candidate = newer;
    }
    this.isOverfull = this.bytes > bytesMax;
  }

  /** Returns the number of bytes that were freed. */
  sweep(): number {
    const before = this.bytes;
    const last = this.resting;
    let candidate = last === undefined ? undefined : this.oldest;
    while (candidate !== undefined) {
      const { newer } = candidate;
      if (!candidate.pinned && candidate !== this.newest) this.evict(candidate);
      candidate = candidate === last ? undefined : newer;
    }
    // The newest may be read all the time.
    this.resting = this.newest?.older;
    this.decoded = undefined;
    this.singles.clear();
    this.waiting.length = 0;
    this.leaving.length = 0;
    return before - this.bytes;
  }

  private evict(segment: CacheEntry): void {
    this.remove(segment);
    segment.onEvicted();
    if (segment instanceof Segment) this.leave(segment);
  }

  private leave(segment: Segment): void {
    if (isReusedMemory(segment.buffer) && this.leaving.length < waitingMax)
      this.leaving.push(segment);
  }

  private link(segment: CacheEntry): void {
    segment.older = this.newest;
    segment.newer = undefined;
    if (this.newest !== undefined) this.newest.newer = segment;
    this.newest = segment;
    this.oldest ??= segment;
  }

  private unlink(segment: CacheEntry): void {
    const { newer, older } = segment;
    if (segment === this.resting) this.resting = older;
    if (newer === undefined) this.newest = older;
    else newer.older = older;
    if (older === undefined) this.oldest = newer;
    else older.newer = newer;
    segment.newer = undefined;
    segment.older = undefined;
  }
}
