/**
 * Hot: applies committed changes to the state of the stream, and enforces the limits: max_msgs, max_bytes (discard
 * old) and max_msgs_per_subject remove the oldest messages and leave no tombstone. Budget: no allocation per message.
 * Measured as in staging.ts: 0.2 µs, 0.6 µs with 100,000 subjects, 1 µs when a limit removes another message each
 * time.
 *
 * A message that a limit must remove may be on disk only. Then enforcement waits until it is loaded, and continues
 * there. A new limit may remove millions of messages, which is done in pieces. Until then the stream is above its
 * limit.
 */
import { storeSizes } from '../sizes.ts';
import type { RemovalReason } from '../stream-store.ts';
import type { Block } from './block.ts';
import type { LimitFloors } from './limit-floors.ts';
import type { Loader } from './loader.ts';
import type { Reader } from './reader.ts';
import { emptyRecordBytes, headerOf, subjectOffset } from './record.ts';
import { reasonOf, type StagedQueue } from './staged-queue.ts';
import type { StoreCore } from './store-core.ts';

export interface ApplyHost {
  /** No live message is left in the block. */
  onEmptied(block: Block): void;
  /** The last message of a subject went, others remain: which is the last now has to be found. */
  onLastGone(subject: string): void;
  /** Limits were enforced behind a load. */
  onEnforced(): void;
  /** Loading failed in the background; enforcement waits for the next message. */
  onLoadFailed(block: Block, error: Error): void;
}

export class Applier {
  private readonly core: StoreCore;
  private readonly reader: Reader;
  private readonly loader: Loader;
  private readonly floors: LimitFloors;
  private readonly host: ApplyHost;
  /** Subjects above their limit whose first message is not in memory. */
  private readonly waiting = new Set<string>();
  private enforcing: Promise<void> | undefined = undefined;
  /** More goes than in a row: the rest follows in pieces. */
  private isLong = false;
  private limiting: Promise<void> | undefined = undefined;
  /** Rows of subjects below are within their limit. */
  private limitedRows = 0;
  /** Subjects whose last message went by age or TTL. */
  readonly markersDue = new Set<string>();

  constructor(
    core: StoreCore,
    reader: Reader,
    loader: Loader,
    floors: LimitFloors,
    host: ApplyHost,
  ) {
    this.core = core;
    this.reader = reader;
    this.loader = loader;
    this.floors = floors;
    this.host = host;
  }

  message(queue: StagedQueue, at: number): void {
    const { core } = this;
    const segment = queue.segments[at]!;
    const { block } = segment;
    const sequence = queue.sequences[at]!;
    const size = queue.sizes[at]!;
    const subject = queue.subjects[at]!;
    const hi = queue.his[at]!;
    const lo = queue.los[at]!;
    block.addMessage(sequence, size, hi, lo);
    block.appliedSize += size;
    core.msgs++;
    core.bytes += size;
    core.lastSequence = sequence;
    core.lastHi = hi;
    core.lastLo = lo;
    core.changes++;
    const start = queue.ats[at]! + subjectOffset;
    const { subjects } = core;
    const end = start + subject.length;
    const entry = subjects.add(segment.buffer, start, end, block.number, sequence, size);
    if (queue.expires[at] !== 0 || core.config.allowMsgSchedules) this.watch(queue, at);
    core.listener.onStored(sequence, subject, size);
    const perSubject = core.config.maxMsgsPerSubject;
    if (perSubject > 0 && subjects.index.total(entry) > perSubject) {
      this.limitSubject(subject, entry);
    }
    this.enforce();
  }

  /** Remembers when the last message goes, or acts. */
  private watch(queue: StagedQueue, at: number): void {
    const { timed, config, lastHi, lastLo } = this.core;
    const segment = queue.segments[at]!;
    const sequence = queue.sequences[at]!;
    const seconds = queue.expires[at]!;
    if (seconds > 0) segment.block.ttls++;
    // Copies from other streams bring their TTL also where none is allowed.
    if (seconds < 0 || config.allowMsgTtl) timed.addExpiry(sequence, seconds, lastHi, lastLo);
    const hi = queue.scheduleHis[at]!;
    const lo = queue.scheduleLos[at]!;
    if (hi !== 0 || lo !== 0) {
      timed.addSchedule(sequence, queue.subjects[at]!, hi, lo);
      segment.block.schedules++;
    } else if (timed.scheduling) {
      timed.schedules.noteMessage(queue.subjects[at]!, headerOf(segment, queue.ats[at]!));
    }
  }

  skip(queue: StagedQueue, at: number): void {
    const { core } = this;
    const { block } = queue.segments[at]!;
    const through = queue.sequences[at]!;
    this.markApplied(block);
    if (through <= core.lastSequence) return;
    block.addSkip(through, queue.his[at]!, queue.los[at]!);
    core.lastSequence = through;
    core.lastHi = queue.his[at]!;
    core.lastLo = queue.los[at]!;
    core.changes++;
  }

  /** Another record without a message was applied; it may have been the last of a block that has none. */
  private markApplied(block: Block): void {
    block.appliedSize += emptyRecordBytes;
    if (block.msgs === 0 && block.closed && block.appliedSize === block.size) {
      this.host.onEmptied(block);
    }
  }

  /** A staged removal; the message may be gone meanwhile. */
  remove(queue: StagedQueue, at: number): void {
    const tombstone = queue.segments[at];
    const sequence = queue.sequences[at]!;
    const subject = queue.subjects[at]!;
    if (tombstone !== undefined) {
      this.markApplied(tombstone.block);
      this.floors.removed(subject, sequence, queue.ats[at]!);
    }
    const block = this.core.blockOf(sequence);
    if (block === undefined) return;
    const left = this.drop(
      block,
      sequence,
      subject,
      queue.sizes[at]!,
      reasonOf(queue.reasons[at]!),
    );
    if (left === 0 && queue.expires[at] !== 0) this.markersDue.add(subject);
  }

  /** A live message is gone: counts, subjects, listener. Returns how many its subject has left. */
  drop(
    block: Block,
    sequence: number,
    subject: string,
    size: number,
    reason: RemovalReason,
  ): number {
    const entry = this.core.subjects.find(subject);
    return this.dropOf(entry, block, sequence, subject, size, reason);
  }

  private dropOf(
    entry: number,
    block: Block,
    sequence: number,
    subject: string,
    size: number,
    reason: RemovalReason,
  ): number {
    const { core } = this;
    core.msgs--;
    core.bytes -= size;
    core.changes++;
    if (reason === 'limit') this.floors.taken++;
    const left = entry < 0 ? 0 : core.subjects.remove(entry, sequence);
    block.removeMessage(sequence, size);
    core.timed.removed(sequence);
    if (block.msgs === 0) this.host.onEmptied(block);
    if (left > 0 && core.subjects.index.lastSequence(entry) === 0) this.host.onLastGone(subject);
    core.listener.onRemoved(sequence, subject, size, reason);
    return left;
  }

  // ---- limits ----

  /** Removes the oldest messages above max_msgs and max_bytes. */
  enforce(): void {
    const { core } = this;
    if (core.config.discard !== 'old' || this.isLong) return;
    for (let count = 0; this.aboveLimits(); count++) {
      if (count === storeSizes.removalsPerPiece) {
        this.goOnLater();
        return;
      }
      if (!this.dropFirst('limit')) return;
    }
  }

  private goOnLater(): void {
    this.isLong = true;
    this.enforceLater();
  }

  private aboveLimits(): boolean {
    const { core } = this;
    const { maxMsgs, maxBytes } = core.config;
    if (core.msgs === 0) return false;
    return (maxMsgs > 0 && core.msgs > maxMsgs) || (maxBytes > 0 && core.bytes > maxBytes);
  }

  /** False when it has to be loaded first, which is under way then. */
  dropFirst(reason: RemovalReason): boolean {
    const { core, reader } = this;
    const block = core.head;
    const sequence = block.firstSequence;
    const result = reader.locateIn(block, sequence);
    if (result === 'ok') this.drop(block, sequence, reader.subject(), reader.size(), reason);
    else if (result === 'cold') this.enforceLater();
    else this.dropLost(block, sequence);
    return result !== 'cold';
  }

  /** A message that is counted but not there: damage. Nobody knows its subject. */
  dropLost(block: Block, sequence: number): void {
    const { core } = this;
    const size = Math.floor(block.bytes / block.msgs);
    core.msgs--;
    core.bytes -= size;
    core.changes++;
    block.removeMessage(sequence, size);
    if (block.msgs === 0) this.host.onEmptied(block);
  }

  /** Removes the oldest messages of a subject above its limit. */
  private limitSubject(subject: string, entry: number): void {
    const { core, reader } = this;
    const { index } = core.subjects;
    const max = core.config.maxMsgsPerSubject;
    for (let count = 0; index.total(entry) > max; count++) {
      if (count === storeSizes.removalsPerPiece) {
        this.waiting.add(subject);
        this.goOnLater();
        return;
      }
      const first = index.firstSequence(entry);
      const size = core.subjects.firstSize(entry);
      if (first > 0 && size > 0) {
        const block = core.blockOf(first);
        if (block !== undefined) this.dropOf(entry, block, first, subject, size, 'limit');
        else if (core.subjects.remove(entry, first) === 0) return;
        continue;
      }
      const result = first > 0 ? reader.locate(first) : reader.firstOf(subject);
      if (result === 'cold') {
        this.waiting.add(subject);
        this.enforceLater();
        return;
      }
      if (result === 'ok') this.dropFound(subject, entry);
      else if (first > 0) core.subjects.loseFirst(entry);
      else return;
    }
  }

  private dropFound(subject: string, entry: number): void {
    const { segment, sequence } = this.reader;
    const block = segment!.block;
    this.core.subjects.index.setFirstBlock(entry, block.number);
    this.drop(block, sequence, subject, this.reader.size(), 'limit');
  }

  /** Loads what is missing, or lets others have their turn, and goes on. */
  private enforceLater(): void {
    this.enforcing ??= this.enforceCold().finally(() => {
      this.enforcing = undefined;
    });
  }

  private async enforceCold(): Promise<void> {
    for (;;) {
      const { coldBlock: block, coldSequence } = this.reader;
      if (this.isLong) await this.reader.questions.turns.next();
      else if (block === undefined) return;
      else {
        try {
          await this.loader.load(block, coldSequence);
        } catch (error) {
          this.host.onLoadFailed(block, error as Error);
          return;
        }
      }
      this.isLong = false;
      this.core.listener.onApplying?.(true);
      const more = this.enforceAgain();
      this.core.listener.onApplying?.(false);
      this.host.onEnforced();
      if (this.core.closed || !more) return;
    }
  }

  /** True when something is still missing; the reader says what. */
  private enforceAgain(): boolean {
    this.enforce();
    if (this.isLong) return true;
    for (const subject of this.waiting) {
      const entry = this.core.subjects.find(subject);
      this.waiting.delete(subject);
      if (entry < 0) continue;
      this.limitSubject(subject, entry);
      if (this.waiting.has(subject)) return true;
    }
    return this.core.config.discard === 'old' && this.aboveLimits();
  }

  /** Every subject, after the limit shrank or messages came back with a recovery. */
  enforceSubjects(): void {
    if (this.core.config.maxMsgsPerSubject <= 0) return;
    this.limitedRows = 0;
    this.limiting ??= this.limitSubjects().finally(() => {
      this.limiting = undefined;
    });
  }

  /** Begins at once: what is little is done when this returns. */
  private async limitSubjects(): Promise<void> {
    const { core, reader } = this;
    const { index } = core.subjects;
    const { turns } = reader.questions;
    while (this.limitedRows < index.rows && !core.closed) {
      const above: number[] = [];
      const max = core.config.maxMsgsPerSubject;
      this.limitedRows = index.visit(this.limitedRows, turns.share, reader.all, (entry) => {
        if (index.total(entry) > max) above.push(entry);
      });
      let { taken } = this.floors;
      for (const entry of above) {
        if (index.total(entry) > max) this.limitSubject(index.subject(entry), entry);
        if (this.floors.taken - taken < storeSizes.removalsPerPiece) continue;
        await turns.next();
        ({ taken } = this.floors);
      }
      if (this.limitedRows < index.rows) await turns.next();
    }
    this.host.onEnforced();
  }

  get isEnforcing(): boolean {
    return this.enforcing !== undefined || this.limiting !== undefined;
  }

  /** Resolves when no limit has anything left to take. */
  async settled(): Promise<void> {
    while (this.isEnforcing) {
      await this.enforcing;
      await this.limiting;
    }
  }
}
