/**
 * Hot: applies committed changes to the state of the stream. It decides nothing and never needs the disk. Budget: no
 * allocation per message. Measured as in staging.ts: 0.2 µs, 0.6 µs with 100,000 subjects.
 */
import { reasonOf, removalFlags, type StagedQueue } from '../changes/staged-queue.ts';
import type { Block } from './block.ts';
import { emptyRecordBytes, headerOf, sizeAt, subjectOffset } from './record.ts';
import type { Segment } from './segment.ts';
import type { StoreCore } from './store-core.ts';

export interface ApplyHost {
  /** No live message is left in the block. */
  onEmptied(block: Block): void;
  /** A snapshot may still want this message, which is about to be removed. */
  keep(block: Block, sequence: number): void;
}

export class Applier {
  private readonly core: StoreCore;
  private readonly host: ApplyHost;
  /** Subjects whose last message expired by age or TTL. */
  readonly markersDue = new Set<string>();
  /** The bytes that limits have removed from the front of the stream. The owner resets it. */
  limitedBytes = 0;
  /** The size of all messages that were removed one by one. */
  removedBytes = 0;
  /** The subject of the last message, which a removal by a limit usually has too. The entry holds while the tree has this version. */
  private readonly recent = { subject: '', entry: -1, version: -1 };

  constructor(core: StoreCore, host: ApplyHost) {
    this.core = core;
    this.host = host;
  }

  message(queue: StagedQueue<Segment>, at: number): void {
    const { core } = this;
    const segment = queue.segments[at]!;
    const { block } = segment;
    const sequence = queue.sequences[at]!;
    const size = queue.sizes[at]!;
    const subject = queue.subjects[at]!;
    const hi = queue.his[at]!;
    const lo = queue.los[at]!;
    block.addMessage(sequence, size, hi, lo);
    block.appliedSize += sizeAt(segment.view, queue.ats[at]!);
    core.msgs++;
    core.bytes += size;
    core.lastSequence = sequence;
    core.lastHi = hi;
    core.lastLo = lo;
    core.changes++;
    const start = queue.ats[at]! + subjectOffset;
    const { subjects } = core;
    const end = start + subject.length;
    const { recent } = this;
    recent.entry = subjects.add(segment.buffer, start, end, block.number, sequence, size);
    recent.subject = subject;
    recent.version = subjects.index.tree.version;
    if (queue.expires[at] !== 0 || core.config.allowMsgSchedules) this.watch(queue, at);
    core.listener.onStored(sequence, subject, size);
  }

  /** Registers the TTL and the schedule of the last message. */
  private watch(queue: StagedQueue<Segment>, at: number): void {
    const { timed, config, lastHi, lastLo } = this.core;
    const segment = queue.segments[at]!;
    const sequence = queue.sequences[at]!;
    const seconds = queue.expires[at]!;
    if (seconds > 0) segment.block.ttls++;
    // Messages copied from other streams keep their TTL even if this stream allows none.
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

  skip(queue: StagedQueue<Segment>, at: number): void {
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

  /** The message may have been lost by damage since its removal was staged. */
  remove(queue: StagedQueue<Segment>, at: number): void {
    const { core } = this;
    const { subjects } = core;
    const tombstone = queue.segments[at];
    if (tombstone !== undefined) this.markApplied(tombstone.block);
    const sequence = queue.sequences[at]!;
    const block = core.blockOf(sequence);
    if (block === undefined) return;
    const subject = queue.subjects[at]!;
    const size = queue.sizes[at]!;
    const flags = queue.flags[at]!;
    const reason = reasonOf(queue.reasons[at]!);
    if (!core.snapshots.isEmpty && (flags & removalFlags.erases) === 0)
      this.host.keep(block, sequence);
    const { recent } = this;
    const isRecent = recent.version === subjects.index.tree.version && recent.subject === subject;
    const entry = isRecent ? recent.entry : subjects.find(subject);
    if (reason === 'limit') {
      // A limit always removes the oldest message of a subject.
      if (entry >= 0) subjects.index.setFirstBlock(entry, block.number);
      if (sequence === core.firstSequence) this.limitedBytes += size;
    }
    core.msgs--;
    core.bytes -= size;
    core.changes++;
    this.removedBytes += size;
    const left = entry < 0 ? 0 : subjects.remove(entry, sequence);
    block.removeMessage(sequence, size);
    core.timed.removed(sequence);
    if (block.msgs === 0) this.host.onEmptied(block);
    if (left === 0 && (flags & removalFlags.leavesMarker) !== 0) this.markersDue.add(subject);
    core.listener.onRemoved(sequence, subject, size, reason);
  }

  /** Removes a message that is counted, but was lost through damage. Its subject is unknown; see lost-subjects.ts. */
  dropLost(block: Block, sequence: number): void {
    const { core } = this;
    const size = Math.floor(block.bytes / block.msgs);
    core.msgs--;
    core.bytes -= size;
    core.changes++;
    block.removeMessage(sequence, size);
    if (block.msgs === 0) this.host.onEmptied(block);
  }
}
