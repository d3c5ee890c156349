/** A block as the place where a snapshot reads messages that were removed since it was taken (store/snapshot.ts). */
import type { KeptMessages, Snapshots } from '../snapshot.ts';
import type { StoredMsg } from '../stored-msg.ts';
import type { ReadResult } from '../stream-store.ts';
import type { Block } from './block.ts';
import type { Loader } from './loader.ts';
import type { Reader } from './reader.ts';

export interface KeptBlockParts {
  readonly snapshots: Snapshots;
  readonly reader: Reader;
  readonly loader: Loader;
  /** No snapshot needs the block any more, so it may be compacted or deleted. */
  onReleased(): void;
}

export class KeptBlocks {
  private readonly parts: KeptBlockParts;
  private readonly places = new WeakMap<Block, KeptBlock>();

  constructor(parts: KeptBlockParts) {
    this.parts = parts;
  }

  /** The messages from `first` to `last` of this block are about to be removed. */
  keep(block: Block, first: number, last: number): void {
    const place = this.places.get(block) ?? new KeptBlock(block, this.parts);
    this.places.set(block, place);
    this.parts.snapshots.onRemoved(first, last, place);
  }

  /** All messages of the block, or those through a sequence, are about to be removed. */
  keepAll(block: Block, through = block.lastSequence): void {
    if (this.parts.snapshots.open.size === 0) return;
    for (let first = block.nextLive(1); first > 0 && first <= through;) {
      const gap = block.deleted?.next(first) ?? -1;
      const last = Math.min(through, gap < 0 ? block.lastSequence : gap - 1);
      this.keep(block, first, last);
      first = block.nextLive(last + 1);
    }
  }
}

class KeptBlock implements KeptMessages {
  private readonly block: Block;
  private readonly parts: KeptBlockParts;

  constructor(block: Block, parts: KeptBlockParts) {
    this.block = block;
    this.parts = parts;
  }

  read(sequence: number, into: StoredMsg): ReadResult {
    const { reader } = this.parts;
    return reader.take(reader.locateIn(this.block, sequence), into);
  }

  warm(sequence: number): Promise<void> {
    return this.parts.loader.load(this.block, sequence);
  }

  retain(): void {
    this.block.readers++;
  }

  release(): void {
    if (--this.block.readers === 0) this.parts.onReleased();
  }
}
