/**
 * Hot: the end of a stream's bytes. Records are encoded straight into the last segment of the last block;
 * a commit batch takes what was added since the last one. Budget: no allocation per record but the segment's
 * growth.
 *
 * A segment stays pinned in the cache until all its bytes are in the file and a later segment has begun.
 */

import { invariant } from '../../base/invariant.ts';
import type { CommitBatch } from '../committer.ts';
import { storeSizes } from '../sizes.ts';
import type { Block } from './block.ts';
import type { BlockCache } from './block-cache.ts';
import { emptyRecordBytes } from './record.ts';
import { Segment } from './segment.ts';

export interface TailHost {
  readonly cache: BlockCache;
  /** Begins the next block; nothing of it is on disk yet. */
  nextBlock(lastSequence: number): Block;
}

interface Overwrite {
  readonly block: Block;
  readonly position: number;
  readonly bytes: Buffer;
}

export class Tail {
  block: Block;
  segment: Segment;
  blockBytesMax: number;
  /** The size at which a block ends. It is below `blockBytesMax` for an offloaded stream with a small budget. */
  private endBytes: number;
  /** Bytes that no batch has taken. */
  uncollected = 0;
  private readonly host: TailHost;
  private dirty: Segment[] = [];
  private inFlight: Segment[] = [];
  private overwrites: Overwrite[] = [];
  /** The overwrites in the batch under way. */
  private overwriting: Overwrite[] = [];

  /** The block's table must be complete. */
  constructor(host: TailHost, block: Block, last: number, blockBytesMax: number) {
    this.host = host;
    this.block = block;
    this.blockBytesMax = blockBytesMax;
    this.endBytes = blockBytesMax;
    this.segment = this.beginSegment(last, storeSizes.firstSegmentBytes);
  }

  /** Blocks keep a sixteenth of their usual size, so that a budget near zero does not give each message a file. */
  limitBlocks(bytes: number): void {
    this.endBytes = Math.min(
      this.blockBytesMax,
      Math.max(Math.floor(bytes), this.blockBytesMax >> 4),
    );
  }

  /** Makes room for a record of `size` bytes at `segment.used`. `last` is the last staged sequence. */
  reserve(size: number, last: number, sequence: number): Segment {
    const { block } = this;
    const full = block.size > 0 && block.size + size > this.endBytes;
    if (full || (sequence - last > 1 && block.size > 0 && isSparse(block, last, sequence))) {
      this.roll(last);
    }
    let { segment } = this;
    const max = this.segmentBytesNow();
    if (segment.used > 0 && segment.used + size > max) {
      segment = this.beginSegment(last, Math.max(max, size));
      this.segment = segment;
    }
    if (segment.used + size > segment.buffer.length) {
      segment.reserve(size);
      this.host.cache.resized(segment);
    }
    if (segment.collected === segment.used) this.dirty.push(segment);
    return segment;
  }

  /**
   * Every stream that is written to holds a segment, so segments are small when memory is short. A stream that fills
   * them faster than they are committed wastes nothing with large ones.
   */
  private segmentBytesNow(): number {
    const { cache } = this.host;
    const short = cache.bytes > cache.bytesMax && this.uncollected < storeSizes.busyBytes;
    return short ? storeSizes.pressedSegmentBytes : storeSizes.segmentBytes;
  }

  /** `size` bytes were encoded at `segment.used`. */
  added(size: number): void {
    const { block, segment } = this;
    segment.used += size;
    block.size += size;
    block.tableEnd = block.size;
    this.uncollected += size;
  }

  /** A tombstone is about to be added. */
  noteTombstone(sequence: number): void {
    const { block } = this;
    // A table of segments that was read from the file begins at 1, whatever the block's first sequence is.
    const floor = block.floors[0] as number;
    const first = floor > 1 ? floor : block.firstSequence;
    if (block.tombstones >= 0 && sequence < first) block.tombstones++;
  }

  /** Ends the block; the next record begins another. */
  roll(last: number): void {
    this.block.close();
    this.block = this.host.nextBlock(last);
    const busy = this.uncollected >= storeSizes.busyBytes;
    if (busy) this.block.file.expectAppends?.(this.uncollected);
    this.segment = this.beginSegment(
      last,
      busy ? storeSizes.segmentBytes : storeSizes.firstSegmentBytes,
    );
  }

  private beginSegment(last: number, bytes: number): Segment {
    const { block } = this;
    const before = this.segment as Segment | undefined;
    const memory = this.host.cache.allocate(bytes);
    const segment = new Segment(
      block,
      block.size,
      memory,
      Math.min(bytes, storeSizes.segmentBytes) >> 8,
    );
    segment.pinned = true;
    block.addSegment(block.size, last + 1, segment);
    if (
      before !== undefined &&
      before.collected === before.used &&
      !this.inFlight.includes(before)
    ) {
      before.pinned = false;
    }
    this.host.cache.add(segment);
    return segment;
  }

  /** Replaces bytes that are in the file already. */
  overwrite(block: Block, position: number, bytes: Buffer): void {
    block.overwrites++;
    block.pendingOverwrites++;
    this.overwrites.push({ block, position, bytes });
    this.uncollected += bytes.length;
  }

  /** Hands over what was added, up to a segment that is left for the next batch. */
  collect(batch: CommitBatch, left?: Segment): void {
    const isIdle = this.inFlight.length === 0 && this.overwriting.length === 0;
    invariant(isIdle, 'the bytes of one batch are committed or void before the next takes any');
    this.host.cache.endTurn();
    const count = left === undefined ? this.dirty.length : this.dirty.indexOf(left);
    const rest = this.dirty.splice(count);
    for (const segment of this.dirty) this.collectSegment(batch, segment);
    for (const { block, position, bytes } of this.overwrites) {
      // The block's file is being deleted, and a write would create it again.
      if (block.removed) continue;
      block.cipher?.apply(bytes, position);
      batch.write(block.file, position, bytes);
    }
    this.inFlight = this.dirty;
    this.dirty = rest;
    this.overwriting = this.overwrites;
    this.overwrites = [];
    this.uncollected = rest.reduce((sum, { used, collected }) => sum + used - collected, 0);
  }

  private collectSegment(batch: CommitBatch, segment: Segment): void {
    const { block, collected, used, start } = segment;
    segment.collected = used;
    const bytes = segment.buffer.subarray(collected, used);
    const position = start + collected;
    batch.write(block.file, position, block.cipher?.applied(bytes, position) ?? bytes);
  }

  committed(): void {
    for (const segment of this.inFlight) {
      if (segment !== this.segment && segment.collected === segment.used) segment.pinned = false;
    }
    this.inFlight = [];
    this.endOverwrites(this.overwriting);
    this.overwriting = [];
  }

  private endOverwrites(ended: readonly Overwrite[]): void {
    for (const { block } of ended) block.pendingOverwrites--;
  }

  /** Discards the staged bytes. The last block with applied records ends after them, and a new block begins. */
  failed(block: Block | undefined, last: number): void {
    this.dirty = [];
    this.inFlight = [];
    this.endOverwrites(this.overwriting);
    this.endOverwrites(this.overwrites);
    this.overwriting = [];
    this.overwrites = [];
    this.uncollected = 0;
    if (block !== undefined) this.cut(block);
    this.roll(last);
  }

  /** Takes back what is staged beyond the applied bytes of a block. */
  private cut(block: Block): void {
    block.close();
    const end = block.appliedSize;
    for (let i = block.starts.length - 1; i >= 0 && (block.starts[i] as number) >= end; i--) {
      const segment = block.segments[i];
      if (segment !== undefined) this.host.cache.remove(segment);
      block.starts.pop();
      block.floors.pop();
      block.segments.pop();
    }
    const last = block.segments[block.segments.length - 1];
    if (last !== undefined) {
      if (last.end > end) last.truncate(end - last.start);
      last.pinned = false;
    }
    block.size = end;
    block.tableEnd = end;
  }
}

/** Whether `sequence`, with a gap before it, is too far for the block. */
function isSparse({ msgs, firstSequence, size }: Block, last: number, sequence: number): boolean {
  const first = msgs > 0 ? firstSequence : last;
  return sequence - first > storeSizes.missingPerBlock + size / emptyRecordBytes;
}
