/** How the file store removes the messages that store/changes/ has chosen. */
import { sleep } from '../../platform/waits.ts';
import type { Steps } from '../changes/change-line.ts';
import type { FoundMsg, FrontGoal, Removals, SearchResult } from '../changes/store-backend.ts';
import type { RemovalReason } from '../stream-store.ts';
import type { AppliedBlocks } from './applied-blocks.ts';
import type { Block } from './block.ts';
import type { FrontCut } from './front-cut.ts';
import type { Remains } from './remains.ts';
import type { Staging } from './staging.ts';
import type { StoreCore } from './store-core.ts';

export interface BlockRemovalsParts {
  readonly core: StoreCore;
  readonly staging: Staging;
  readonly applied: AppliedBlocks;
  readonly front: FrontCut;
  readonly remains: Pick<Remains, 'notePurge'>;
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

  removeFound(found: FoundMsg, reason: RemovalReason): void {
    this.staging.removeFound(found, reason);
  }

  remove(sequence: number, reason: RemovalReason, erase: boolean): SearchResult {
    return this.staging.remove(sequence, reason, erase);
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
