/**
 * Hot: applies committed changes to the state of the stream. It decides nothing and never needs the disk. Budget: no
 * allocation per message, and one search for its subject.
 */
import type { StagedChange } from '../changes/staged-queue.ts';
import type { ChangeApplier } from '../changes/store-backend.ts';
import type { Block } from './block.ts';
import { emptyRecordBytes, headerOf } from './record.ts';
import type { Segment } from './segment.ts';
import type { StoreCore } from './store-core.ts';

export interface ApplyHost {
  /** No live message is left in the block. */
  onEmptied(block: Block): void;
  /** A snapshot may still want this message, which is about to be removed. */
  keep(block: Block, sequence: number): void;
}

export class Applier implements ChangeApplier<Segment> {
  private readonly core: StoreCore;
  private readonly host: ApplyHost;
  /** Subjects whose last message expired by age or TTL. */
  readonly markersDue = new Set<string>();
  /** The bytes that limits have removed from the front of the stream. The owner resets it. */
  limitedBytes = 0;
  /** The size of all messages that were removed one by one. */
  removedBytes = 0;

  constructor(core: StoreCore, host: ApplyHost) {
    this.core = core;
    this.host = host;
  }

  applyMessage(change: StagedChange<Segment>): void {
    const { core } = this;
    const { sequence, subject, size, timeHi, timeLo } = change;
    const { block } = change.place!;
    block.addMessage(sequence, size, timeHi, timeLo);
    block.appliedSize += change.recordBytes;
    core.msgs++;
    core.bytes += size;
    core.lastSequence = sequence;
    core.lastHi = timeHi;
    core.lastLo = timeLo;
    core.changes++;
    core.subjects.add(subject, block.number, sequence, size);
    if (change.expiresSeconds !== 0 || core.config.allowMsgSchedules) this.watch(change);
    core.listener.onStored(sequence, subject, size);
  }

  /** Registers the TTL and the schedule of a message. */
  private watch(change: StagedChange<Segment>): void {
    const { timed, config } = this.core;
    const { sequence, subject, expiresSeconds: seconds, scheduleHi, scheduleLo } = change;
    const segment = change.place!;
    if (seconds > 0) segment.block.ttls++;
    // Messages copied from other streams keep their TTL even if this stream allows none.
    if (seconds < 0 || config.allowMsgTtl)
      timed.addExpiry(sequence, seconds, change.timeHi, change.timeLo);
    if (scheduleHi !== 0 || scheduleLo !== 0) {
      timed.addSchedule(sequence, subject, scheduleHi, scheduleLo);
      segment.block.schedules++;
    } else if (timed.scheduling) timed.schedules.noteMessage(subject, headerOf(segment, change.at));
  }

  applySkip({ sequence: through, place, timeHi, timeLo }: StagedChange<Segment>): void {
    const { core } = this;
    const { block } = place!;
    this.markApplied(block);
    if (through <= core.lastSequence) return;
    block.addSkip(through, timeHi, timeLo);
    core.lastSequence = through;
    core.lastHi = timeHi;
    core.lastLo = timeLo;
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
  applyRemoval(change: StagedChange<Segment>): void {
    const { core } = this;
    const { sequence, subject, size, reason, place: tombstone } = change;
    if (tombstone !== undefined) this.markApplied(tombstone.block);
    const block = core.blockOf(sequence);
    if (block === undefined) return;
    if (core.snapshots.open.size > 0 && !change.erases) this.host.keep(block, sequence);
    // A limit always removes the oldest message of a subject.
    const firstBlock = reason === 'limit' ? block.number : 0;
    if (reason === 'limit' && sequence === block.firstSequence && block === core.head)
      this.limitedBytes += size;
    this.removedBytes += size;
    const entry = core.subjects.index.findText(subject);
    const left = entry < 0 ? 0 : core.subjects.remove(entry, sequence, firstBlock);
    core.timed.removed(sequence);
    this.takeOut(block, sequence, size);
    if (left === 0 && change.leavesMarker) this.markersDue.add(subject);
    core.listener.onRemoved(sequence, subject, size, reason);
  }

  /** Removes a message that is counted, but was lost through damage. Its subject is unknown; see lost-subjects.ts. */
  dropLost(block: Block, sequence: number): void {
    this.takeOut(block, sequence, Math.floor(block.bytes / block.msgs));
  }

  private takeOut(block: Block, sequence: number, size: number): void {
    const { core } = this;
    core.msgs--;
    core.bytes -= size;
    core.changes++;
    block.removeMessage(sequence, size);
    if (block.msgs === 0) this.host.onEmptied(block);
  }
}
