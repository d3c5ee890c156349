/**
 * Hot: the end of a stream's bytes. Records are encoded straight into the last segment of the last block;
 * a commit batch takes what was added since the last one. Budget: no allocation per record but the segment's
 * growth.
 *
 * A segment stays pinned in the cache until all its bytes are in the file and a later segment has begun.
 */

import { invariant } from '../../base/invariant.ts';
import type { HighwayKey } from '../../codec/highway-hash.ts';
import type { CommitBatch } from '../committer.ts';
import { storeSizes } from '../sizes.ts';
import type { Block } from './block.ts';
import type { BlockCache } from './block-cache.ts';
import { emptyRecordBytes, encodeMark, recordKinds } from './record.ts';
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
  /** The key of the block's checksums. */
  key: HighwayKey;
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
    this.key = block.key;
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

  /** Adds room for a record of `size` bytes to `segment`, and returns where it begins. `last` is the last staged sequence. */
  take(size: number, last: number, sequence: number): number {
    const { cache } = this.host;
    const isFull = this.block.size + size > this.endBytes;
    const isEnded = isFull || (sequence - last > 1 && isSparse(this.block, last, sequence));
    if (isEnded && this.block.size > 0) this.roll(last);
    // Every stream that is written to holds a segment, so segments are small when memory is short. A stream that fills
    // them faster than they are committed wastes nothing with large ones.
    const isPressed = cache.isOverfull && this.uncollected < storeSizes.busyBytes;
    const max = isPressed ? storeSizes.pressedSegmentBytes : storeSizes.segmentBytes;
    if (this.segment.used > 0 && this.segment.used + size > max)
      this.segment = this.beginSegment(last, Math.max(max, size));
    const { block, segment } = this;
    const at = segment.used;
    if (at + size > segment.buffer.length) {
      segment.reserve(size);
      cache.resized(segment);
    }
    if (segment.collected === at) this.dirty.push(segment);
    segment.used += size;
    block.size += size;
    block.tableEnd = block.size;
    this.uncollected += size;
    return at;
  }

  /** Adds a tombstone or a skipped sequence. */
  addMark(kind: 1 | 2, sequence: number, hi: number, lo: number, last: number): void {
    const at = this.take(emptyRecordBytes, last, Math.max(sequence, last) + 1);
    const { block } = this;
    encodeMark(this.segment, at, kind, sequence, hi, lo, this.key);
    // A table of segments that was read from the file begins at 1, whatever the block's first sequence is.
    const floor = block.floors[0] as number;
    const first = floor > 1 ? floor : block.firstSequence;
    if (kind === recordKinds.tombstone && block.tombstones >= 0 && sequence < first)
      block.tombstones++;
  }

  /** Ends the block; the next record begins another. */
  roll(last: number): void {
    this.block.close();
    this.block = this.host.nextBlock(last);
    this.key = this.block.key;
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
    this.inFlight = this.dirty;
    this.dirty = left === undefined ? [] : this.dirty.splice(this.dirty.indexOf(left));
    for (const segment of this.inFlight) this.collectSegment(batch, segment);
    for (const { block, position, bytes } of this.overwrites) {
      // The block's file is being deleted, and a write would create it again.
      if (block.removed) continue;
      block.cipher?.apply(bytes, position);
      batch.write(block.file, position, bytes);
    }
    this.overwriting = this.overwrites;
    this.overwrites = [];
    this.uncollected = 0;
    for (const { used, collected } of this.dirty) this.uncollected += used - collected;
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
    for (const { block } of this.overwriting.splice(0)) block.pendingOverwrites--;
  }

  /** Discards the staged bytes. The last block with applied records ends after them, and a new block begins. */
  failed(block: Block | undefined, last: number): void {
    this.dirty = [];
    this.inFlight = [];
    for (const one of [...this.overwriting, ...this.overwrites]) one.block.pendingOverwrites--;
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
