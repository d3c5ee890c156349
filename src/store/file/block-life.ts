/**
 * How blocks begin and end. New blocks are added at the end. A block without live messages leaves the stream as soon
 * as nothing needs it, and its file is deleted in the background.
 *
 * It is still needed if messages for it are staged, if it has tombstones for older blocks, or if it has the record of
 * the stream's last sequence, which another block must get first.
 */

import { invariant } from '../../base/invariant.ts';
import { storeSizes } from '../sizes.ts';
import type { Block } from './block.ts';
import type { Remover } from './remover.ts';
import type { Staging } from './staging.ts';
import type { StoreCore } from './store-core.ts';
import type { StoreKeys } from './store-keys.ts';
import type { Tail } from './tail.ts';

export interface BlockLifeParts {
  readonly core: StoreCore;
  readonly tail: Tail;
  readonly staging: Staging;
  readonly remover: Remover;
}

export class BlockLife {
  private readonly parts: BlockLifeParts;
  /** Set while there may be empty blocks at the front of the stream. */
  private sweeping = false;

  constructor(parts: BlockLifeParts) {
    this.parts = parts;
  }

  /** No live message is left in the block. */
  onEmptied(block: Block): void {
    const { tail, staging } = this.parts;
    if (block === tail.block) {
      if (block.size > storeSizes.drainedBlockBytes && staging.queue.length <= 1)
        this.leaveDrained();
      return;
    }
    // The block may still have staged messages.
    if (block.appliedSize < block.size) return;
    if (this.retireUnlessNeeded(block)) this.retireFirst();
  }

  /**
   * Returns false if older blocks need its tombstones. The block then stays, and compaction drops its other records.
   */
  private retireUnlessNeeded(block: Block): boolean {
    const index = this.parts.core.blocks.indexOf(block);
    if (index > 0 && block.tombstones !== 0) return false;
    if (index >= 0) this.retire(index);
    return true;
  }

  /** Retires the empty blocks at the front, whose tombstones are no longer needed. */
  private retireFirst(): void {
    const { core, tail } = this.parts;
    for (;;) {
      const [first] = core.blocks;
      if (first === undefined || first.msgs > 0) return;
      if (first === tail.block || first.appliedSize < first.size) return;
      this.retire(0);
    }
  }

  private retire(index: number): void {
    const { core, tail, remover } = this.parts;
    const block = core.blocks[index];
    if (block === undefined) return;
    invariant(block.msgs === 0, 'a block is retired only when it has no messages');
    invariant(block !== tail.block, 'the block that is being written to is not retired');
    core.blocks.splice(index, 1);
    if (block.lastSequence < core.lastSequence) remover.add(block);
    else core.track(remover.addAfter(block, this.insistOnPosition()));
  }

  /** The last sequence must be recorded elsewhere before the block with its record is deleted. */
  private async insistOnPosition(): Promise<void> {
    const { core } = this.parts;
    for (let isKept = false; !isKept && !core.closed;) {
      isKept = await this.keepPosition().then(
        () => true,
        () => false,
      );
    }
  }

  /** Writes the stream's last sequence into the last block, unless a message has it. The record is a tombstone. */
  keepPosition(): Promise<void> {
    const { core, staging } = this.parts;
    if (core.blockOf(core.lastSequence) !== undefined) return Promise.resolve();
    staging.position(core.lastSequence, core.lastHi, core.lastLo);
    return staging.stream.act();
  }

  /** If the tail block is large and has only dead bytes, begins a new block that records the last sequence. */
  private leaveDrained(): void {
    const { tail, staging } = this.parts;
    const { block } = tail;
    tail.roll(staging.lastRecord);
    this.retireUnlessNeeded(block);
  }

  /**
   * After a failed commit, discards the blocks to which nothing was applied, and cuts the last remaining one to its
   * applied size.
   */
  dropStaged(): void {
    const { core, tail, remover } = this.parts;
    const dead: Block[] = [];
    while (core.blocks[core.blocks.length - 1]?.appliedSize === 0) {
      dead.push(core.blocks.pop() as Block);
    }
    tail.failed(core.blocks[core.blocks.length - 1], core.lastSequence);
    for (const block of dead) remover.add(block);
    this.sweeping = true;
  }

  /** Retires empty blocks that a failed commit, or the opening of the store, left at the front. */
  sweep(always = false): void {
    if (!this.sweeping && !always) return;
    this.sweeping = false;
    const [first] = this.parts.core.blocks;
    if (first?.msgs === 0) this.onEmptied(first);
  }
}

export interface KeyFile {
  readonly path: string;
  readonly bytes: Buffer;
}

/** Creates the next block. Files that must reach the disk before it are added to `keyFiles`. */
export function nextBlock(
  core: StoreCore,
  keys: StoreKeys,
  lastSequence: number,
  keyFiles: KeyFile[],
): Block {
  const block = core.newBlock(core.highestBlock + 1, lastSequence);
  block.isOffloaded = false;
  const made = keys.newBlock(block.number);
  if (made !== undefined) {
    block.cipher = made.key.blockCipher();
    keyFiles.push({ path: `${core.parts.path}/msgs/${block.number}.key`, bytes: made.file });
  }
  core.blocks.push(block);
  return block;
}
