/**
 * Hot: what is staged and not applied yet. The bytes of the records go to the end of the block, their meaning into a
 * ring. Budget of `stage`: one copy of the message and one checksum, no object. Measured with 128 bytes on Node 20, in
 * CPU time: 0.65 µs, 0.85 µs with 100,000 subjects.
 *
 * There are two last sequences: `lastGiven` is never used again, even if its commit failed; `lastRecord` is the last
 * one that has a record, staged or applied.
 */

import { InvariantError } from '../../base/invariant.ts';
import type { CommitBatch } from '../committer.ts';
import { isDeleteMarker } from '../delete-marker.ts';
import type {
  NewMsg,
  ReadResult,
  RemovalReason,
  StoreConfig,
  StoreRefusal,
} from '../stream-store.ts';
import type { Block } from './block.ts';
import type { LimitFloors } from './limit-floors.ts';
import type { Reader } from './reader.ts';
import {
  emptyRecordBytes,
  encodeMark,
  encodeRecord,
  erasedRecord,
  headerOf,
  recordBytesMax,
  recordKinds,
  recordSize,
  sequenceAt,
  zeroTimeHi,
  zeroTimeLo,
} from './record.ts';
import type { Segment } from './segment.ts';
import { StagedIndex } from './staged-index.ts';
import { reasonCode, StagedQueue, stagedKinds } from './staged-queue.ts';
import type { StoreCore } from './store-core.ts';
import type { Tail } from './tail.ts';

export interface StagingHost {
  /** Writes the block anew without its dead records. Others wait for that. */
  rewrite(block: Block): void;
  enlist(): void;
  /** Runs something that must load first. */
  later(work: () => Promise<void>): void;
  /** Loads what holds a sequence. */
  warm(sequence: number): Promise<void>;
}

/** What went with a purge. */
export interface StoreTotals {
  readonly msgs: number;
  readonly bytes: number;
}

export class Staging {
  readonly queue = new StagedQueue();
  readonly index = new StagedIndex(this.queue);
  lastGiven: number;
  lastRecord: number;
  lastHi: number;
  lastLo: number;
  /** Of the records staged. */
  bytes = 0;
  /** Removals that are staged or wait for the disk. */
  readonly removing = new Set<number>();
  /** The newest configuration, also before it is applied. */
  config: StoreConfig;
  /** Messages staged, less those staged for removal; and their bytes. */
  private msgs = 0;
  private msgBytes = 0;
  /** Last staged sequence by subject, while somebody asks. */
  private lasts: Map<string, number> | undefined = undefined;
  private erasing: (() => void) | undefined = undefined;
  /** What others have to write together with an action, by its number in the queue. */
  private others: { readonly place: number; readonly collect: (batch: CommitBatch) => void }[] = [];
  /** For the journal: what recovery must know until the notes are dropped. */
  notes: Buffer[] = [];
  /** A purge of everything through this sequence is staged. */
  purgedThrough = 0;
  private readonly core: StoreCore;
  private readonly reader: Reader;
  private readonly floors: LimitFloors;
  private readonly tail: Tail;
  private readonly host: StagingHost;

  constructor(core: StoreCore, reader: Reader, floors: LimitFloors, tail: Tail, host: StagingHost) {
    this.core = core;
    this.reader = reader;
    this.floors = floors;
    this.tail = tail;
    this.host = host;
    this.config = core.config;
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
    const segment = tail.reserve(size, this.lastRecord, sequence);
    const at = segment.used;
    encodeRecord(segment, at, size, sequence, msg, segment.block.key);
    segment.addMessage(at, sequence);
    tail.added(size);
    const { together } = queue;
    const slot = queue.push(stagedKinds.message, sequence, segment);
    if (msg.apart === true) queue.together = together;
    queue.sizes[slot] = size;
    queue.ats[slot] = at;
    queue.his[slot] = msg.timeHi;
    queue.los[slot] = msg.timeLo;
    queue.expires[slot] = msg.expiresSeconds;
    queue.scheduleHis[slot] = msg.scheduleHi;
    queue.scheduleLos[slot] = msg.scheduleLo;
    queue.subjects[slot] = subject;
    this.given(sequence);
    this.lastHi = msg.timeHi;
    this.lastLo = msg.timeLo;
    this.bytes += size;
    this.msgs++;
    this.msgBytes += size;
    if (this.lasts !== undefined) this.lasts.set(subject, sequence);
    this.host.enlist();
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
    this.pushSkip(through, segment, this.lastHi, this.lastLo);
    this.given(through);
  }

  private pushSkip(through: number, segment: Segment, hi: number, lo: number): void {
    const slot = this.queue.push(stagedKinds.skip, through, segment);
    this.queue.his[slot] = hi;
    this.queue.los[slot] = lo;
  }

  /** A tombstone that keeps the last sequence, in a block that may stay without messages. */
  position(sequence: number, hi: number, lo: number): void {
    const none = hi === 0 && lo === 0;
    const segment = this.mark(
      recordKinds.tombstone,
      sequence,
      none ? zeroTimeHi : hi,
      none ? zeroTimeLo : lo,
    );
    this.pushSkip(sequence, segment, hi, lo);
    if (sequence > this.lastRecord) this.given(sequence);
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
    this.host.enlist();
    return segment;
  }

  // ---- removals ----

  /** Its removal is staged. */
  isGoing(sequence: number): boolean {
    return sequence <= this.purgedThrough || this.removing.has(sequence);
  }

  remove(sequence: number, reason: RemovalReason, erase: boolean): boolean {
    if (this.isGoing(sequence)) return false;
    const result = this.locate(sequence);
    if (result === 'none' || result === 'damaged') return false;
    this.removing.add(sequence);
    if (result === 'ok') this.removeLocated(sequence, reason, erase);
    else this.host.later(() => this.removeCold(sequence, reason, erase));
    return true;
  }

  /**
   * The same for a message of which subject and size are known (0: they are not). Where its tombstone tells what limits took,
   * and not when the message was stored, nothing is read.
   */
  removeKnown(sequence: number, subject: string, size: number, reason: RemovalReason): boolean {
    if (this.isGoing(sequence)) return false;
    const { floors } = this;
    if (size > 0 && this.core.blockOf(sequence) === undefined) return false;
    if (size === 0 || !floors.isKnown(subject, sequence)) {
      return this.remove(sequence, reason, false);
    }
    this.removing.add(sequence);
    const mark = this.mark(recordKinds.tombstone, sequence, floors.hi, floors.lo);
    this.pushRemoval(sequence, subject, size, reason, mark);
    return true;
  }

  /** Finds a message that is stored, or staged only. */
  private locate(sequence: number): ReadResult {
    if (sequence <= this.core.lastSequence) return this.reader.locate(sequence);
    const at = this.index.slotOf(sequence);
    if (at < 0) return 'none';
    this.reader.segment = this.queue.segments[at];
    this.reader.at = this.queue.ats[at]!;
    this.reader.sequence = sequence;
    return 'ok';
  }

  /** Stages the removal of what the reader has found. */
  private removeLocated(sequence: number, reason: RemovalReason, erase: boolean): void {
    const { reader, queue } = this;
    const segment = reader.segment!;
    const { at } = reader;
    const size = reader.size();
    const subject = reader.subject();
    if (erase) this.eraseBytes(segment, at, size, subject);
    const mark = this.isSoft(reason) ? undefined : this.tombstone(segment, at, subject, sequence);
    const slot = this.pushRemoval(sequence, subject, size, reason, mark);
    queue.expires[slot] = this.wantsMarker(reason, segment, at) ? 1 : 0;
    if (this.erasing !== undefined) this.act(this.erasing).catch(() => {});
    this.erasing = undefined;
  }

  private pushRemoval(
    sequence: number,
    subject: string,
    size: number,
    reason: RemovalReason,
    mark: Segment | undefined,
  ): number {
    const { queue } = this;
    const slot = queue.push(stagedKinds.remove, sequence, mark);
    queue.sizes[slot] = size;
    queue.subjects[slot] = subject;
    queue.reasons[slot] = reasonCode(reason);
    queue.expires[slot] = 0;
    queue.ats[slot] = this.floors.taken;
    this.msgs--;
    this.msgBytes -= size;
    this.lasts = undefined;
    this.host.enlist();
    return slot;
  }

  /** A tombstone, which also says what limits took before. */
  private tombstone({ view }: Segment, at: number, subject: string, sequence: number): Segment {
    const { floors } = this;
    if (floors.isKnown(subject, sequence)) {
      return this.mark(recordKinds.tombstone, sequence, floors.hi, floors.lo);
    }
    const hi = view.getUint32(at + 16, true);
    return this.mark(recordKinds.tombstone, sequence, hi, view.getUint32(at + 12, true));
  }

  /** What the clock or a limit says again after a crash needs no tombstone; where markers hang on it, it does. */
  private isSoft(reason: RemovalReason): boolean {
    if (reason === 'limit') return true;
    return reason === 'age' && this.config.subjectDeleteMarkerTtlNs <= 0n;
  }

  /** The last message of a subject leaves a marker when it goes by the clock, but for markers. */
  private wantsMarker(reason: RemovalReason, segment: Segment, at: number): boolean {
    if (reason !== 'age' && reason !== 'ttl') return false;
    if (this.config.subjectDeleteMarkerTtlNs <= 0n) return false;
    return !isDeleteMarker(headerOf(segment, at));
  }

  private async removeCold(sequence: number, reason: RemovalReason, erase: boolean): Promise<void> {
    let result: ReadResult = 'cold';
    try {
      while (result === 'cold') {
        await this.host.warm(sequence);
        if (!this.removing.has(sequence)) return;
        result = this.locate(sequence);
      }
    } finally {
      if (result !== 'ok') this.removing.delete(sequence);
    }
    if (result === 'ok') this.removeLocated(sequence, reason, erase);
  }

  /** Where a block is encrypted a removed message stays as it is, as in nats-server. */
  private eraseBytes(segment: Segment, at: number, size: number, subject: string): void {
    const { block } = segment;
    if (block.cipher !== undefined) return;
    const isMoving = block.swapping !== undefined || block.unsettled;
    if (block.fileSize >= 0 || isMoving || this.core.parts.committer.refusal !== undefined) {
      // No place in the file, or no room for so much: writing the block anew, once the message is gone, drops the record.
      this.erasing = () => this.host.rewrite(block);
      return;
    }
    const noise = this.core.parts.random.bytes(size);
    // Otherwise an older message that a limit took would be back after a crash.
    const kept = this.config.maxMsgsPerSubject > 0 ? subject : '';
    const bytes = erasedRecord(size, sequenceAt(segment.view, at), kept, noise, block.key);
    this.tail.overwrite(block, segment.start + at, bytes);
  }

  // ---- actions ----

  /** Runs something in its place among the mutations; resolves then, rejects when they fail. */
  act(run: () => void): Promise<void> {
    return new Promise((resolve, fail) => {
      const slot = this.queue.push(stagedKinds.action, 0, undefined);
      const done = (): void => {
        run();
        resolve();
      };
      this.queue.actions[slot] = { run: done, fail };
      this.host.enlist();
    });
  }

  /** `collect` adds to the batch that the last mutation is in. */
  collectWith(collect: (batch: CommitBatch) => void): void {
    this.others.push({ place: this.queue.tail - 1, collect });
  }

  /** The batch takes what the queue says is collected. */
  collectOthers(batch: CommitBatch): void {
    while (this.others.length > 0 && this.others[0]!.place < this.queue.collected) {
      this.others.shift()!.collect(batch);
    }
  }

  /**
   * Everything through the last record goes at once: its blocks are left behind another one that keeps the position. A note
   * in the same batch finishes that after a crash. `run` gets the number of the first block that stays, and says what went.
   */
  purgeAll(run: (firstBlock: number, through: number) => StoreTotals): Promise<number> {
    const through = this.lastRecord;
    this.tail.roll(through);
    this.position(through, this.lastHi, this.lastLo);
    this.notes.push(encodePurgeNote(through));
    this.purgedThrough = through;
    this.lasts = undefined;
    // Nothing is left, seen from the tail.
    this.msgs = -this.core.msgs;
    this.msgBytes = -this.core.bytes;
    const { number } = this.tail.block;
    let purged = 0;
    const done = this.act(() => {
      const { msgs, bytes } = run(number, through);
      this.msgs += msgs;
      this.msgBytes += bytes;
      if (this.purgedThrough === through) this.purgedThrough = 0;
      purged = msgs;
    });
    return done.then(() => purged);
  }

  // ---- the tail, asked ----

  /** Last sequences of staged messages by subject, less those that are staged for removal. */
  lastsNow(): ReadonlyMap<string, number> | undefined {
    const { queue } = this;
    if (queue.length === 0) return undefined;
    if (this.lasts !== undefined) return this.lasts;
    const lasts = new Map<string, number>();
    for (let n = queue.head; n < queue.tail; n++) {
      const at = n & queue.mask;
      const sequence = queue.sequences[at]!;
      if (queue.kinds[at] !== stagedKinds.message || this.removing.has(sequence)) continue;
      if (sequence <= this.purgedThrough) continue;
      lasts.set(queue.subjects[at]!, sequence);
    }
    this.lasts = lasts;
    return lasts;
  }

  refusal(
    subject: string,
    headerSize: number,
    payloadSize: number,
    rollup: boolean,
  ): StoreRefusal | undefined {
    const { config } = this;
    const size = recordSize(subject.length, headerSize, payloadSize);
    if (size > recordBytesMax) return 'tooLarge';
    if (config.discard !== 'new') return undefined;
    const tooMany = config.maxMsgs > 0 && this.core.msgs + this.msgs >= config.maxMsgs;
    const bytes = this.core.bytes + this.msgBytes + size;
    const tooLarge = config.maxBytes > 0 && bytes > config.maxBytes;
    const bySubject = config.discardNewPerSubject && !rollup;
    // Only then it matters how many messages the subject has.
    if (!tooMany && !tooLarge && !bySubject) return undefined;
    const perSubject = config.maxMsgsPerSubject;
    const full = perSubject > 0 && this.countOf(subject) >= perSubject;
    if (full && bySubject) return 'maxMsgsPerSubject';
    // Until a change of limits is applied nobody knows what the old ones take of the subject.
    const replaces = full && config === this.core.config;
    if (tooMany && !replaces) return 'maxMsgs';
    if (!tooLarge) return undefined;
    return replaces && this.firstSizeOf(subject) >= size ? undefined : 'maxBytes';
  }

  /** Messages of a literal subject, staged ones included. */
  private countOf(subject: string): number {
    const { queue } = this;
    const { index } = this.core.subjects;
    const entry = index.findText(subject);
    let count = entry < 0 ? 0 : index.total(entry);
    for (let n = queue.head; n < queue.tail; n++) {
      const at = n & queue.mask;
      if (queue.subjects[at] !== subject) continue;
      if (queue.kinds[at] === stagedKinds.message) count++;
      else if (queue.kinds[at] === stagedKinds.remove) count--;
    }
    return count;
  }

  /** Size of the first message of a subject, when it can be told. */
  private firstSizeOf(subject: string): number {
    const { queue, reader } = this;
    let from = 1;
    for (;;) {
      const result = reader.next(from, reader.filterSets.ofOne(subject));
      if (result !== 'ok') break;
      if (!this.removing.has(reader.sequence)) return reader.size();
      from = reader.sequence + 1;
    }
    for (let n = queue.head; n < queue.tail; n++) {
      const at = n & queue.mask;
      if (queue.subjects[at] !== subject || queue.kinds[at] !== stagedKinds.message) continue;
      if (!this.removing.has(queue.sequences[at]!)) return queue.sizes[at]!;
    }
    return 0;
  }

  // ---- the end of staging ----

  /** Hot. The mutation in the slot is about to be applied. */
  leaving(at: number): void {
    const { queue } = this;
    const size = queue.sizes[at]!;
    switch (queue.kinds[at]) {
      case stagedKinds.message:
        this.msgs--;
        this.msgBytes -= size;
        this.bytes -= size;
        break;
      case stagedKinds.skip:
        this.bytes -= emptyRecordBytes;
        break;
      case stagedKinds.remove:
        this.msgs++;
        this.msgBytes += size;
        if (queue.segments[at] !== undefined) this.bytes -= emptyRecordBytes;
        this.removing.delete(queue.sequences[at]!);
        break;
      default:
    }
  }

  /** Something was applied: it is not staged any more. */
  applied(): void {
    this.index.clear();
    this.lasts = undefined;
  }

  /** Nothing of what is staged will be. */
  drop(error: Error): void {
    const { core, queue } = this;
    const failing = queue.actions.filter((action) => action !== undefined);
    queue.clear();
    this.index.clear();
    this.removing.clear();
    this.lasts = undefined;
    this.notes = [];
    this.others = [];
    this.purgedThrough = 0;
    this.bytes = 0;
    this.msgs = 0;
    this.msgBytes = 0;
    this.lastRecord = core.lastSequence;
    this.lastHi = core.lastHi;
    this.lastLo = core.lastLo;
    this.config = core.config;
    for (const action of failing) action.fail(error);
  }
}

export function encodePurgeNote(through: number): Buffer {
  const note = Buffer.alloc(8);
  note.writeDoubleLE(through);
  return note;
}

/** The highest sequence that the notes say was purged with everything below; 0: none. */
export function purgedThrough(notes: readonly Buffer[]): number {
  return notes.reduce((highest, note) => Math.max(highest, note.readDoubleLE(0)), 0);
}
