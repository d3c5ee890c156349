/** Hot: how the file store removes the messages that store/changes/ has chosen. */
import { sleep } from '../../platform/waits.ts';
import type { Steps } from '../changes/change-line.ts';
import type { StagedChange } from '../changes/staged-queue.ts';
import type { FoundMsg, FrontGoal, Removals, SearchResult } from '../changes/store-backend.ts';
import { isDeleteMarker } from '../delete-marker.ts';
import type { RemovalReason } from '../stream-store.ts';
import type { AppliedBlocks } from './applied-blocks.ts';
import type { Block } from './block.ts';
import type { FrontCut } from './front-cut.ts';
import type { MarkerOffers } from './marker-offers.ts';
import { isMiss, type Miss, type Search } from './miss.ts';
import type { Reader } from './reader.ts';
import { erasedRecord, headerOf } from './record.ts';
import type { Remains } from './remains.ts';
import type { Segment } from './segment.ts';
import type { Staging } from './staging.ts';
import type { StoreCore } from './store-core.ts';
import type { Tail } from './tail.ts';

export interface BlockRemovalsParts {
  readonly core: StoreCore;
  readonly staging: Staging;
  readonly tail: Pick<Tail, 'overwrite'>;
  readonly reader: Reader;
  readonly markers: Pick<MarkerOffers, 'expiring'>;
  readonly applied: AppliedBlocks;
  readonly front: FrontCut;
  readonly remains: Pick<Remains, 'notePurge' | 'onErasing'>;
  /** The block has left the stream with all its messages. */
  onPurged(block: Block): void;
  /** A message that was too old is still there. */
  onNotAged(): void;
}

/** On a full disk, purges may write this many tombstones, which take a quarter of the journal's reserve. */
const tombstonesOnFullDisk = 2048;
/** How long it may take until the blocks that a purge has emptied count as free space. */
const freeingMs = 1000;

export class BlockRemovals implements Removals {
  private readonly parts: BlockRemovalsParts;
  private readonly staging: Staging;
  private purgedOnFullDisk = 0;

  constructor(parts: BlockRemovalsParts) {
    this.parts = parts;
    this.staging = parts.staging;
  }

  /** As in nats-server, limits and age write no tombstone. The journal records them instead (gone-keeper.ts). */
  removeFound(found: FoundMsg, reason: RemovalReason): StagedChange {
    const { staging } = this;
    const change = staging.stream.pushRemoval(found, reason);
    if (reason === 'limit' || (reason === 'age' && !this.hasMarkers)) return change;
    // After a crash, the tombstone of the last message tells the stream's last time.
    if (found.sequence === staging.lastRecord) staging.mark(change, staging.lastHi, staging.lastLo);
    else staging.mark(change, found.timeHi, found.timeLo);
    return change;
  }

  private get hasMarkers(): boolean {
    return this.parts.core.config.subjectDeleteMarkerTtlNs > 0n;
  }

  remove(sequence: number, reason: RemovalReason, erase: boolean): SearchResult {
    const { core, reader, applied, markers, remains } = this.parts;
    const isExpiry = reason === 'age' || reason === 'ttl';
    let located =
      sequence <= core.lastSequence ? reader.locate(sequence) : this.locateStaged(sequence);
    if (isMiss(located) && !erase && !isExpiry) located = this.askIndex(located);
    const result = applied.take(located);
    if (result !== 'ok') return result;
    const { found, segment, at } = reader;
    const isOverwritten = erase && this.eraseInPlace(segment!, at, found);
    if (erase && !isOverwritten) this.staging.close(segment!.block);
    // The last message of a subject leaves a marker when it expires, unless it is a marker itself.
    const leavesMarker = isExpiry && this.hasMarkers && !isDeleteMarker(headerOf(segment!, at));
    if (leavesMarker) markers.expiring.add(found.subject);
    const change = this.removeFound(found, reason);
    change.leavesMarker = leavesMarker;
    change.erases = erase;
    if (erase) remains.onErasing(segment!.block, sequence, isOverwritten);
    return 'ok';
  }

  private locateStaged(sequence: number): Search {
    const change = this.staging.queue.messageOf(sequence);
    return change === undefined
      ? 'none'
      : this.parts.reader.stopAt(change.place!, change.at, sequence);
  }

  /** One record of a plain block costs less to read than its index. In a compressed block it costs more. */
  private askIndex(miss: Miss): Search {
    const { reader } = this.parts;
    const { block, sequence } = miss;
    const isCheaper = block.fileSize >= 0 || reader.indexes.rowsOf(block) !== undefined;
    return isCheaper ? reader.describe(block, sequence) : miss;
  }

  /**
   * Returns false if the record has no fixed place in the file, or the journal has no room for so much. Then the block has
   * to be written anew when the message is gone.
   */
  private eraseInPlace(
    { block, start }: Segment,
    at: number,
    { sequence, size }: FoundMsg,
  ): boolean {
    const { core, tail } = this.parts;
    const { committer, random } = core.parts;
    const isMoving = block.swapping !== undefined || block.unsettled;
    const isPlain = block.fileSize < 0 && core.config.mayHaveStubs !== true;
    if (!isPlain || isMoving || committer.refusal !== undefined) return false;
    tail.overwrite(block, start + at, erasedRecord(size, sequence, random.bytes(size), block.key));
    return true;
  }

  /** Removes whole blocks without reading them, so the listener is not notified of each message. */
  removeAll(): Promise<number> | undefined {
    const { core } = this.parts;
    if (core.msgs === 0 || core.listener.onPurged === undefined) return undefined;
    const purged = this.staging.purgeAll((firstBlock, through) => {
      const { msgs, bytes } = core;
      const blocks = core.blocks.splice(0, core.blockNumbered(firstBlock));
      core.forgetMessages();
      for (const block of blocks) this.parts.onPurged(block);
      core.listener.onPurged?.(through, msgs, bytes);
    });
    this.parts.remains.notePurge(this.staging.lastRecord, purged);
    return purged;
  }

  cutFront(goal: FrontGoal, reason: RemovalReason, firstKept: () => number): Steps<number> {
    return this.parts.front.run(goal, reason, firstKept);
  }

  /** A purge that frees nothing fails before it has used up the reserve, which a purge that does make room will need. */
  afterPurged(): Promise<void> | undefined {
    const { committer, timers } = this.parts.core.parts;
    // A replica has to follow its log.
    if (committer.refusal === undefined || committer.isDeferring === true)
      this.purgedOnFullDisk = 0;
    if (++this.purgedOnFullDisk < tombstonesOnFullDisk) return undefined;
    return sleep(timers, freeingMs).then(() => {
      if (committer.refusal !== undefined) throw committer.refusal;
    });
  }

  skip(through: number): void {
    this.staging.skip(through, 0, 0);
  }

  onNotRemoved(sequence: number, reason: RemovalReason): void {
    if (reason === 'ttl') this.parts.core.timed.addExpiry(sequence, 1, 0, 0);
    if (reason === 'age') this.parts.onNotAged();
  }

  onLimitsStalled(error: Error): void {
    this.parts.core.reportStall(this.parts.applied.loading, error);
  }
}
