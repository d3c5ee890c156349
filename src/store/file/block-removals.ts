/** How the file store removes the messages that store/changes/ has chosen. */
import type { FoundMsg, Removals, SearchResult } from '../changes/store-backend.ts';
import type { RemovalReason } from '../stream-store.ts';
import type { AppliedBlocks } from './applied-blocks.ts';
import type { Block } from './block.ts';
import type { Staging } from './staging.ts';
import type { StoreCore } from './store-core.ts';

export interface BlockRemovalsParts {
  readonly core: StoreCore;
  readonly staging: Staging;
  readonly applied: AppliedBlocks;
  /** The block has left the stream with all its messages. */
  onPurged(block: Block): void;
  /** A message that was too old is still there. */
  onNotAged(): void;
}

export class BlockRemovals implements Removals {
  private readonly parts: BlockRemovalsParts;
  private readonly staging: Staging;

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
    return this.staging.purgeAll((firstBlock, through) => {
      const { msgs, bytes } = core;
      const blocks = core.blocks.splice(0, core.blockNumbered(firstBlock));
      core.forgetMessages();
      for (const block of blocks) this.parts.onPurged(block);
      core.listener.onPurged?.(through, msgs, bytes);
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
