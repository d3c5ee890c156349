/**
 * Hot: what is staged and not applied yet. The bytes of the records go to the end of the block, their meaning into the
 * queue. Budget of `stage`: one copy of the message and one checksum, no object.
 */

import { InvariantError } from '../../base/invariant.ts';
import type { StagedChange, StagedQueue } from '../changes/staged-queue.ts';
import type { StagedStream } from '../changes/staged-stream.ts';
import type { CommitBatch } from '../committer.ts';
import type { NewMsg } from '../stream-store.ts';
import type { Block } from './block.ts';
import {
  emptyRecordBytes,
  encodeRecord,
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

export class Staging {
  readonly stream: StagedStream<Segment>;
  readonly queue: StagedQueue<Segment>;
  /** The last sequence that has a record, staged or applied. */
  lastRecord: number;
  /** The last one that a failed commit has used up. No new message gets it. */
  lastLost = 0;
  lastHi: number;
  lastLo: number;
  /** The size of the messages in the last block, while that is one of stubs. */
  private stubbedBytes = 0;
  /** Extra writes that must be in the same batch as an action, by the action's number in the queue. */
  private others: { readonly place: number; readonly collect: (batch: CommitBatch) => void }[] = [];
  private readonly core: StoreCore;
  private readonly tail: Tail;

  constructor(core: StoreCore, stream: StagedStream<Segment>, tail: Tail) {
    this.core = core;
    this.tail = tail;
    this.stream = stream;
    this.queue = stream.queue;
    this.lastRecord = core.lastSequence;
    this.lastHi = core.lastHi;
    this.lastLo = core.lastLo;
  }

  // ---- messages ----

  stage(msg: NewMsg): StagedChange {
    const sequence = msg.sequence > 0 ? msg.sequence : Math.max(this.lastRecord, this.lastLost) + 1;
    if (sequence <= this.lastRecord) throw new RangeError(`sequence ${sequence} was given before`);
    try {
      return this.append(msg, sequence);
    } catch (cause) {
      // Closing the publisher's connection would not do: the block may have a record that nothing knows of.
      throw new InvariantError('a message is staged whole', { cause });
    }
  }

  private append(msg: NewMsg, sequence: number): StagedChange {
    const { tail } = this;
    const size = recordSize(msg.subject.length, msg.header?.length ?? 0, msg.payload.length);
    const isStub = msg.isStub === true;
    const counted = isStub ? messageSizeOf(msg) : size;
    if (isStub || tail.block.isOffloaded === true) this.keepStubsApart(msg, counted);
    const at = tail.take(size, this.lastRecord, sequence);
    const { segment, block } = tail;
    if (isStub) block.isOffloaded = true;
    encodeRecord(segment, at, size, sequence, msg, tail.key);
    segment.addMessage(at, sequence);
    const change = this.stream.pushMessage(msg, sequence, counted);
    change.place = segment;
    change.at = at;
    change.recordBytes = size;
    this.lastRecord = sequence;
    this.lastHi = msg.timeHi;
    this.lastLo = msg.timeLo;
    return change;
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

  /** Sequences that a failed commit used up may be skipped, too. */
  skip(through: number, timeHi: number, timeLo: number): void {
    if (through <= this.lastRecord) return;
    if (timeHi !== 0 || timeLo !== 0) {
      this.lastHi = timeHi;
      this.lastLo = timeLo;
    }
    const { lastHi, lastLo } = this;
    this.mark(this.stream.pushSkip(through, lastHi, lastLo), lastHi, lastLo, recordKinds.skipped);
    this.lastRecord = through;
  }

  /** A tombstone that keeps the last sequence, in a block that may stay without messages. */
  position(sequence: number, hi: number, lo: number): void {
    this.mark(this.stream.pushSkip(sequence, hi, lo), hi, lo);
    if (sequence > this.lastRecord) this.lastRecord = sequence;
  }

  /** Gives a change a record that names its sequence. A tombstone without a time has the one that nats-server writes then. */
  mark(
    change: StagedChange<Segment>,
    hi: number,
    lo: number,
    kind: 1 | 2 = recordKinds.tombstone,
  ): void {
    const isUnset = hi === 0 && lo === 0 && kind === recordKinds.tombstone;
    const { tail, lastRecord } = this;
    if (isUnset) tail.addMark(kind, change.sequence, zeroTimeHi, zeroTimeLo, lastRecord);
    else tail.addMark(kind, change.sequence, hi, lo, lastRecord);
    change.place = tail.segment;
    change.recordBytes = emptyRecordBytes;
    this.stream.stagedBytes += emptyRecordBytes;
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

  /** Nothing of what was staged will be applied. */
  onDropped(): void {
    const { core } = this;
    this.others = [];
    this.lastLost = Math.max(this.lastLost, this.lastRecord);
    this.lastRecord = core.lastSequence;
    this.lastHi = core.lastHi;
    this.lastLo = core.lastLo;
  }
}
