/**
 * Hot: what is staged and not applied yet. The bytes of the records go to the end of the block, their meaning into a
 * ring. Budget of `stage`: one copy of the message and one checksum, no object.
 *
 * There are two last sequences: `lastGiven` is never used again, even if its commit failed; `lastRecord` is the last
 * one that has a record, staged or applied.
 */

import { InvariantError } from '../../base/invariant.ts';
import { removalFlags, type StagedQueue, stagedKinds } from '../changes/staged-queue.ts';
import type { StagedStream } from '../changes/staged-stream.ts';
import type { FoundMsg, SearchResult } from '../changes/store-backend.ts';
import type { CommitBatch } from '../committer.ts';
import { isDeleteMarker } from '../delete-marker.ts';
import type { NewMsg, RemovalReason } from '../stream-store.ts';
import type { AppliedBlocks } from './applied-blocks.ts';
import type { Block } from './block.ts';
import { isMiss, type Miss, type Search } from './miss.ts';
import type { Reader } from './reader.ts';
import {
  emptyRecordBytes,
  encodeMark,
  encodeRecord,
  erasedRecord,
  headerOf,
  recordKinds,
  recordSize,
  stubPayloadBytes,
  zeroTimeHi,
  zeroTimeLo,
} from './record.ts';
import type { Segment } from './segment.ts';
import type { StoreCore } from './store-core.ts';
import { messageSizeOf } from './stub.ts';
import type { Tail } from './tail.ts';

export interface StagingParts {
  readonly core: StoreCore;
  readonly reader: Reader;
  readonly applied: AppliedBlocks;
  readonly stream: StagedStream<Segment>;
  readonly tail: Tail;
  /** As `Remains.onErasing`. */
  onErasing(block: Block, sequence: number, isOverwritten: boolean): void;
  /** A message expires that leaves a marker if it is the last of its subject. */
  onExpiring(subject: string): void;
}

export class Staging {
  readonly stream: StagedStream<Segment>;
  readonly queue: StagedQueue<Segment>;
  lastGiven: number;
  lastRecord: number;
  lastHi: number;
  lastLo: number;
  /** The total size of the staged records. */
  bytes = 0;
  /** The size of the message that was staged last. */
  lastSize = 0;
  /** The size of the messages in the last block, while that is one of stubs. */
  private stubbedBytes = 0;
  /** Extra writes that must be in the same batch as an action, by the action's number in the queue. */
  private others: { readonly place: number; readonly collect: (batch: CommitBatch) => void }[] = [];
  private readonly core: StoreCore;
  private readonly reader: Reader;
  private readonly tail: Tail;
  private readonly parts: StagingParts;

  constructor(parts: StagingParts) {
    const { core } = parts;
    this.parts = parts;
    this.core = core;
    this.reader = parts.reader;
    this.tail = parts.tail;
    this.stream = parts.stream;
    this.queue = parts.stream.queue;
    this.lastGiven = core.lastSequence;
    this.lastRecord = core.lastSequence;
    this.lastHi = core.lastHi;
    this.lastLo = core.lastLo;
  }

  // ---- messages ----

  stage(msg: NewMsg): number {
    const sequence = msg.sequence > 0 ? msg.sequence : this.lastGiven + 1;
    if (sequence <= this.lastRecord) throw new RangeError(`sequence ${sequence} was given before`);
    try {
      this.append(msg, sequence);
    } catch (cause) {
      // Closing the publisher's connection would not do: the block may have a record that nothing knows of.
      throw new InvariantError('a message is staged whole', { cause });
    }
    return sequence;
  }

  private append(msg: NewMsg, sequence: number): void {
    const { queue, tail } = this;
    const { subject, header, payload } = msg;
    const size = recordSize(
      subject.length,
      header === undefined ? 0 : header.length,
      payload.length,
    );
    const isStub = msg.isStub === true;
    const counted = isStub ? messageSizeOf(msg) : size;
    if (isStub || tail.block.isOffloaded === true) this.keepStubsApart(msg, counted);
    const segment = tail.reserve(size, this.lastRecord, sequence);
    const at = segment.used;
    if (isStub) segment.block.isOffloaded = true;
    encodeRecord(segment, at, size, sequence, msg, segment.block.key);
    segment.addMessage(at, sequence);
    tail.added(size);
    const slot = this.stream.pushMessage(sequence, subject, counted, segment, msg.apart === true);
    queue.ats[slot] = at;
    queue.his[slot] = msg.timeHi;
    queue.los[slot] = msg.timeLo;
    queue.expires[slot] = msg.expiresSeconds;
    queue.scheduleHis[slot] = msg.scheduleHi;
    queue.scheduleLos[slot] = msg.scheduleLo;
    this.given(sequence);
    this.lastHi = msg.timeHi;
    this.lastLo = msg.timeLo;
    this.bytes += counted;
    this.lastSize = counted;
  }

  /**
   * A block of stubs begins with one, and is full when their messages would fill it, because those may come back. It also takes
   * messages that are too small for a stub, or each of these would end a block.
   */
  private keepStubsApart({ isStub, payload }: NewMsg, size: number): void {
    const { tail } = this;
    const isWanted = isStub
      ? this.stubbedBytes + size <= tail.blockBytesMax
      : payload.length <= stubPayloadBytes;
    const fits = isWanted && tail.block.isOffloaded === true;
    this.stubbedBytes = fits ? this.stubbedBytes + size : size;
    if (!fits && tail.block.size > 0) tail.roll(this.lastRecord);
  }

  private given(sequence: number): void {
    this.lastRecord = sequence;
    if (sequence > this.lastGiven) this.lastGiven = sequence;
  }

  /** Sequences that a failed commit used up may be skipped, too. */
  skip(through: number, timeHi: number, timeLo: number): void {
    if (through <= this.lastRecord) return;
    if (timeHi !== 0 || timeLo !== 0) {
      this.lastHi = timeHi;
      this.lastLo = timeLo;
    }
    const segment = this.mark(recordKinds.skipped, through, this.lastHi, this.lastLo);
    this.stream.pushSkip(through, this.lastHi, this.lastLo, segment);
    this.given(through);
  }

  /** A tombstone that keeps the last sequence, in a block that may stay without messages. */
  position(sequence: number, hi: number, lo: number): void {
    this.stream.pushSkip(sequence, hi, lo, this.tombstone(sequence, hi, lo));
    if (sequence > this.lastRecord) this.given(sequence);
  }

  private tombstone(sequence: number, hi: number, lo: number): Segment {
    const hasTime = hi !== 0 || lo !== 0;
    const { tombstone } = recordKinds;
    return this.mark(tombstone, sequence, hasTime ? hi : zeroTimeHi, hasTime ? lo : zeroTimeLo);
  }

  private mark(kind: 1 | 2, sequence: number, hi: number, lo: number): Segment {
    const { tail } = this;
    const segment = tail.reserve(
      emptyRecordBytes,
      this.lastRecord,
      Math.max(sequence, this.lastRecord) + 1,
    );
    encodeMark(segment, segment.used, kind, sequence, hi, lo, segment.block.key);
    if (kind === recordKinds.tombstone) tail.noteTombstone(sequence);
    tail.added(emptyRecordBytes);
    this.bytes += emptyRecordBytes;
    return segment;
  }

  // ---- removals ----

  /** As `Removals.removeFound`. */
  removeFound(found: FoundMsg, reason: RemovalReason, flags = 0): void {
    const mark = this.isNoted(reason) ? undefined : this.tombstoneOf(found);
    this.stream.pushRemoval(found, reason, flags, mark);
  }

  /** After a crash, the tombstone of the last message tells the stream's last time. */
  private tombstoneOf({ sequence, timeHi, timeLo }: FoundMsg): Segment {
    if (sequence === this.lastRecord) return this.tombstone(sequence, this.lastHi, this.lastLo);
    return this.tombstone(sequence, timeHi, timeLo);
  }

  /** As in nats-server, these have no tombstone. The journal records them instead (gone-keeper.ts). */
  private isNoted(reason: RemovalReason): boolean {
    if (reason === 'limit') return true;
    return reason === 'age' && this.core.config.subjectDeleteMarkerTtlNs <= 0n;
  }

  /** As `Removals.remove`. */
  remove(sequence: number, reason: RemovalReason, erase: boolean): SearchResult {
    const { reader, stream } = this;
    const needsRecord = erase || reason === 'age' || reason === 'ttl';
    const located = this.locate(sequence);
    const result = this.parts.applied.take(
      isMiss(located) && !needsRecord ? this.askIndex(located) : located,
    );
    if (result !== 'ok') return result;
    const { segment, at } = reader;
    if (segment === undefined) {
      this.removeFound(stream.found, reason);
      return 'ok';
    }
    const marker = this.wantsMarker(reason, segment, at) ? removalFlags.leavesMarker : 0;
    if (marker !== 0) this.parts.onExpiring(stream.found.subject);
    const isOverwritten = erase && this.eraseInPlace(segment, at, stream.found);
    if (erase && !isOverwritten) this.close(segment.block);
    this.removeFound(stream.found, reason, marker | (erase ? removalFlags.erases : 0));
    if (erase) this.parts.onErasing(segment.block, sequence, isOverwritten);
    return 'ok';
  }

  /** The block that is being written to can be neither rewritten nor deleted. */
  close(block: Block | undefined): void {
    if (block === this.tail.block) this.tail.roll(this.lastRecord);
  }

  /** Writes the tombstone of the last message of a cut. By it, a start sees that an earlier index.db is out of date. */
  markCut(through: number): void {
    const { core } = this;
    this.close(core.blocks[core.blockFrom(through)]);
    const isLast = through === this.lastRecord;
    this.position(through, isLast ? this.lastHi : 0, isLast ? this.lastLo : 0);
  }

  /** Finds a message that is stored, or staged only. */
  private locate(sequence: number): Search {
    if (sequence <= this.core.lastSequence) return this.reader.locate(sequence);
    const at = this.queue.slotOf(sequence);
    if (at < 0) return 'none';
    return this.reader.found(this.queue.segments[at]!, this.queue.ats[at]!, sequence);
  }

  /** One record of a plain block costs less to read than its index. In a compressed block it costs more. */
  private askIndex(miss: Miss): Search {
    const { reader } = this;
    const { block, sequence } = miss;
    const isCheaper = block.fileSize >= 0 || reader.indexes.rowsOf(block) !== undefined;
    return isCheaper ? reader.describe(block, sequence) : miss;
  }

  /** The last message of a subject leaves a marker when it expires, unless it is a marker itself. */
  private wantsMarker(reason: RemovalReason, segment: Segment, at: number): boolean {
    if (reason !== 'age' && reason !== 'ttl') return false;
    if (this.core.config.subjectDeleteMarkerTtlNs <= 0n) return false;
    return !isDeleteMarker(headerOf(segment, at));
  }

  /**
   * Returns false if the record has no fixed place in the file, or the journal has no room for so much. Then the block has
   * to be written anew when the message is gone.
   */
  private eraseInPlace(segment: Segment, at: number, { sequence, size }: FoundMsg): boolean {
    const { block } = segment;
    const { committer, random } = this.core.parts;
    const isMoving = block.swapping !== undefined || block.unsettled;
    const isPlain = block.fileSize < 0 && this.core.config.mayHaveStubs !== true;
    if (!isPlain || isMoving || committer.refusal !== undefined) return false;
    const bytes = erasedRecord(size, sequence, random.bytes(size), block.key);
    this.tail.overwrite(block, segment.start + at, bytes);
    return true;
  }

  // ---- actions ----

  /** `collect` adds to the batch that the last mutation is in. */
  collectWith(collect: (batch: CommitBatch) => void): void {
    this.others.push({ place: this.queue.tail - 1, collect });
  }

  /** Adds the extra writes of the changes that the queue has marked as collected. */
  collectOthers(batch: CommitBatch): void {
    while (this.others.length > 0 && this.others[0]!.place < this.queue.collected) {
      this.others.shift()!.collect(batch);
    }
  }

  /**
   * Purges everything through the last record at once, by beginning a new block that records the last sequence.
   * `run` gets the number of the first block that stays.
   */
  purgeAll(run: (firstBlock: number, through: number) => void): Promise<number> {
    const through = this.lastRecord;
    this.tail.roll(through);
    this.position(through, this.lastHi, this.lastLo);
    const { number } = this.tail.block;
    return this.stream.purgeAll(through, () => run(number, through));
  }

  // ---- the end of staging ----

  /** Hot. The change in the slot is about to be applied. */
  onLeaving(at: number): void {
    const { queue } = this;
    this.stream.onLeaving(at);
    if (queue.kinds[at] === stagedKinds.message) this.bytes -= queue.sizes[at]!;
    else if (queue.segments[at] !== undefined) this.bytes -= emptyRecordBytes;
  }

  /** Nothing of what was staged will be applied. */
  onDropped(): void {
    const { core } = this;
    this.others = [];
    this.bytes = 0;
    this.lastRecord = core.lastSequence;
    this.lastHi = core.lastHi;
    this.lastLo = core.lastLo;
  }
}
