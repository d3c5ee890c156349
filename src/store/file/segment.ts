/**
 * Hot: a piece of a block in memory, about 128 KiB of whole records, with the offsets of its messages. The
 * unit of caching and of cold reads. The last segment of a tail block grows while messages are staged into it.
 *
 * `offsets` has the messages only, ascending by sequence; tombstones and erased records are passed over. As
 * long as no sequence is missing the index of a message is its distance from the first (`dense`).
 *
 * `tags` and `matches` spare a walk along a sparse filter from looking at every subject again: a hash of the
 * subject per message, made when first asked for, and for a few filters the list of messages that match.
 */

import { isReusedMemory, takeUnsharedMemory } from '../../base/reused-memory.ts';
import { type HighwayKey, RecordChecks } from '../../codec/highway-hash.ts';
import type { FilterSet } from '../filter-set.ts';
import type { SubjectIndex } from '../format/subject-index.ts';
import { storeSizes } from '../sizes.ts';
import type { Block } from './block.ts';
import type { CacheEntry } from './block-cache.ts';
import {
  kindAt,
  messageSizeAt,
  plausibleAt,
  recordKinds,
  sequenceAt,
  sizeAt,
  subjectOffset,
} from './record.ts';

/** Bytes of a segment that are no good record. */
export interface BadRange {
  readonly start: number;
  readonly end: number;
}

interface MatchList {
  readonly filter: FilterSet;
  /** Indexes of messages, ascending. */
  readonly hits: number[];
  /** The number of messages examined. */
  seen: number;
}

/** Returns uninitialised memory. A small segment gets just its size, because thousands of quiet streams have one each. */
export function segmentMemory(bytes: number): Buffer {
  const isSmall = bytes < storeSizes.segmentBytes >> 2;
  return isSmall ? Buffer.allocUnsafeSlow(bytes) : takeUnsharedMemory(bytes);
}

export class Segment implements CacheEntry {
  readonly block: Block;
  /** Where it begins in the plain bytes of the block. */
  readonly start: number;
  buffer: Buffer;
  view: DataView;
  used = 0;
  offsets: Uint32Array;
  count = 0;
  firstSequence = 0;
  lastSequence = 0;
  /** Bytes that a commit batch has taken. */
  collected = 0;
  /** Not to be evicted: it is written to, or its bytes are not in the file yet. */
  pinned = false;
  bad: BadRange[] | undefined = undefined;
  // The cache's list.
  newer: CacheEntry | undefined = undefined;
  older: CacheEntry | undefined = undefined;
  cachedBytes = 0;
  private tags: Uint32Array | undefined = undefined;
  private tagged = 0;
  private lists: MatchList[] | undefined = undefined;

  constructor(block: Block, start: number, bytes: Buffer, messages: number) {
    this.block = block;
    this.start = start;
    this.buffer = bytes;
    this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    this.offsets = new Uint32Array(messages);
  }

  get end(): number {
    return this.start + this.used;
  }

  /** Its approximate memory use. The pool rounds sizes up. */
  get memoryBytes(): number {
    const { buffer } = this;
    const bytes = isReusedMemory(buffer) ? buffer.buffer.byteLength : buffer.length;
    return bytes + this.offsets.length * 4 + 300;
  }

  onEvicted(): void {
    const { segments } = this.block;
    const index = segments.indexOf(this);
    if (index < 0) return;
    segments[index] = undefined;
    this.block.learnSums(this);
  }

  /** Makes room for `size` more bytes. Bytes that a batch holds stay where they are: the buffer is replaced. */
  reserve(size: number): void {
    const needed = this.used + size;
    if (needed <= this.buffer.length) return;
    const doubled = Math.min(this.buffer.length * 2, storeSizes.segmentBytes);
    const grown = segmentMemory(Math.max(needed, doubled));
    this.buffer.copy(grown, 0, 0, this.used);
    this.buffer = grown;
    this.view = new DataView(grown.buffer, grown.byteOffset, grown.byteLength);
  }

  /** Adds the message at `at`. Sequences must ascend. */
  addMessage(at: number, sequence: number): void {
    if (this.count === this.offsets.length) this.growOffsets();
    this.offsets[this.count++] = at;
    if (this.firstSequence === 0) this.firstSequence = sequence;
    this.lastSequence = sequence;
  }

  private growOffsets(): void {
    const grown = new Uint32Array(Math.max(16, this.offsets.length * 2));
    grown.set(this.offsets);
    this.offsets = grown;
  }

  /** Takes back everything from byte `used` on. */
  truncate(used: number): void {
    this.used = used;
    while (this.count > 0 && (this.offsets[this.count - 1] as number) >= used) this.count--;
    this.lastSequence = this.count === 0 ? 0 : this.sequenceOf(this.count - 1);
    if (this.count === 0) this.firstSequence = 0;
    this.collected = Math.min(this.collected, used);
    this.tagged = Math.min(this.tagged, this.count);
    this.lists = undefined;
  }

  sequenceOf(index: number): number {
    return sequenceAt(this.view, this.offsets[index] as number);
  }

  /** Index of the first message whose sequence is not below the given one; `count` when there is none. */
  indexFrom(sequence: number): number {
    if (this.count === 0 || sequence > this.lastSequence) return this.count;
    const distance = sequence - this.firstSequence;
    if (distance <= 0) return 0;
    if (this.lastSequence - this.firstSequence + 1 === this.count) return distance;
    let low = 0;
    let high = Math.min(this.count - 1, distance);
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.sequenceOf(middle) < sequence) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Where the message lies in the buffer; -1 when it is not here. */
  find(sequence: number): number {
    const { count, firstSequence, lastSequence } = this;
    if (sequence < firstSequence || sequence > lastSequence) return -1;
    if (lastSequence - firstSequence + 1 === count) return this.offsets[sequence - firstSequence]!;
    const index = this.indexFrom(sequence);
    return this.sequenceOf(index) === sequence ? this.offsets[index]! : -1;
  }

  sizeOf(index: number): number {
    return messageSizeAt(this.view, this.offsets[index] as number);
  }

  /** The entry of a message's subject. */
  entryOf(index: number, subjects: SubjectIndex): number {
    const at = (this.offsets[index] as number) + subjectOffset;
    return subjects.find(this.buffer, at, at + this.view.getUint16(at - 2, true));
  }

  /** Visits the good records of any kind. */
  eachRecord(visit: (at: number) => void): void {
    let bad = 0;
    for (let at = 0; at < this.used;) {
      const skip = this.bad?.[bad];
      if (skip !== undefined && skip.start === at) {
        bad++;
        at = skip.end;
        continue;
      }
      visit(at);
      at += sizeAt(this.view, at);
    }
  }

  // ---- looking for subjects ----

  private nextLiteral(index: number, literal: Buffer): number {
    const tag = tagOf(literal, 0, literal.length);
    const tags = this.tagsNow();
    for (let i = index; i < this.count; i++) {
      if (tags[i] === tag && this.isSubject(i, literal)) return i;
    }
    return this.count;
  }

  private lastLiteral(index: number, literal: Buffer): number {
    const tag = tagOf(literal, 0, literal.length);
    const tags = this.tagsNow();
    for (let i = index; i >= 0; i--) {
      if (tags[i] === tag && this.isSubject(i, literal)) return i;
    }
    return -1;
  }

  private isSubject(index: number, literal: Buffer): boolean {
    const at = (this.offsets[index] as number) + subjectOffset;
    if (this.view.getUint16(at - 2, true) !== literal.length) return false;
    for (let i = 0; i < literal.length; i++) if (this.buffer[at + i] !== literal[i]) return false;
    return true;
  }

  private tagsNow(): Uint32Array {
    let { tags } = this;
    if (tags === undefined || tags.length < this.count) {
      const grown = new Uint32Array(this.offsets.length);
      if (tags !== undefined) grown.set(tags.subarray(0, this.tagged));
      tags = grown;
      this.tags = tags;
    }
    for (; this.tagged < this.count; this.tagged++) {
      const at = (this.offsets[this.tagged] as number) + subjectOffset;
      tags[this.tagged] = tagOf(this.buffer, at, at + this.view.getUint16(at - 2, true));
    }
    return tags;
  }

  /** Index of the first message from `index` on that one of the filters matches; `count` when there is none. */
  nextMatch(index: number, filter: FilterSet): number {
    if (filter.all || index >= this.count) return Math.min(index, this.count);
    if (filter.literal !== undefined) return this.nextLiteral(index, filter.literalBytes);
    const { hits } = this.listOf(filter);
    let low = 0;
    let high = hits.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((hits[middle] as number) < index) low = middle + 1;
      else high = middle;
    }
    return low === hits.length ? this.count : (hits[low] as number);
  }

  /** Index of the last message up to `index` that one of the filters matches; -1 when there is none. */
  lastMatch(index: number, filter: FilterSet): number {
    if (filter.all) return Math.min(index, this.count - 1);
    if (filter.literal !== undefined) return this.lastLiteral(index, filter.literalBytes);
    const { hits } = this.listOf(filter);
    for (let i = hits.length - 1; i >= 0; i--) {
      if ((hits[i] as number) <= index) return hits[i] as number;
    }
    return -1;
  }

  private listOf(filter: FilterSet): MatchList {
    this.lists ??= [];
    const { lists } = this;
    let list = lists.find((one) => one.filter === filter);
    if (list === undefined) {
      list = { filter, hits: [], seen: 0 };
      if (lists.length >= storeSizes.filtersPerSegment) lists.shift();
      lists.push(list);
    }
    for (; list.seen < this.count; list.seen++) {
      const at = (this.offsets[list.seen] as number) + subjectOffset;
      const end = at + this.view.getUint16(at - 2, true);
      if (filter.matches(this.buffer, at, end)) list.hits.push(list.seen);
    }
    return list;
  }

  // ---- from disk ----

  /**
   * Reads the records of `buffer[used, end)`, checks them and takes in the messages above `floor`. Stops before a
   * record that is cut off by `end`, and before a bad one unless a good one follows where it says it ends.
   * Returns where it stopped.
   */
  index(end: number, floor: number, key: HighwayKey): number {
    const { view } = this;
    const checks = new RecordChecks(key, this.buffer, end);
    let at = this.used;
    let last = Math.max(floor, this.lastSequence);
    while (plausibleAt(view, at, end)) {
      const size = sizeAt(view, at);
      if (!checks.check(at, size)) {
        if (!this.isGood(at + size, end, checks)) break;
        this.addBad(at, at + size);
      } else if (kindAt(view, at) === recordKinds.message) {
        const sequence = sequenceAt(view, at);
        if (sequence > last) {
          this.addMessage(at, sequence);
          last = sequence;
        }
      }
      at += size;
    }
    this.used = at;
    this.collected = at;
    return at;
  }

  private isGood(at: number, end: number, checks: RecordChecks): boolean {
    const { view } = this;
    return plausibleAt(view, at, end) && checks.check(at, sizeAt(view, at));
  }

  addBad(start: number, end: number): void {
    this.bad ??= [];
    this.bad.push({ start, end });
  }
}

function tagOf(bytes: Buffer, start: number, end: number): number {
  let hash = 0x811c_9dc5;
  for (let i = start; i < end; i++) hash = Math.imul(hash ^ (bytes[i] as number), 0x0100_0193);
  return hash >>> 0;
}
