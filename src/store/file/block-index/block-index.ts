/** The index of one block, and the parts of it that are in the cache. */
import type { Block } from '../block.ts';
import type { CacheEntry } from '../block-cache.ts';
import type { IndexHead } from './format.ts';
import type { IndexRows } from './rows.ts';

export class CachedPart<Content> implements CacheEntry {
  readonly block: Block;
  readonly pinned = false;
  content: Content | undefined = undefined;
  memoryBytes = 0;
  newer: CacheEntry | undefined = undefined;
  older: CacheEntry | undefined = undefined;
  cachedBytes = 0;

  constructor(block: Block) {
    this.block = block;
  }

  onEvicted(): void {
    this.content = undefined;
  }
}

export class BlockIndex {
  /** `found`: the file was there at the start, and has not been compared with its block yet. */
  state: 'writing' | 'found' | 'ready';
  readonly head: CachedPart<IndexHead>;
  readonly rows: CachedPart<IndexRows>;
  /** The read that is under way. */
  loading: Promise<void> | undefined = undefined;

  constructor(block: Block, state: 'writing' | 'found') {
    this.state = state;
    this.head = new CachedPart(block);
    this.rows = new CachedPart(block);
  }
}
