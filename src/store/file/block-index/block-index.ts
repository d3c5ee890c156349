/** The index of one block, and the parts of it that are in the cache. */
import type { Block } from '../block.ts';
import type { CacheEntry } from '../block-cache.ts';
import type { IndexHead } from './format.ts';
import type { IndexRows } from './rows.ts';

export class CachedPart<Content> implements CacheEntry {
  readonly block: Block;
  readonly pinned = false;
  readonly content: Content;
  readonly memoryBytes: number;
  readonly onEvicted: () => void;
  newer: CacheEntry | undefined = undefined;
  older: CacheEntry | undefined = undefined;
  cachedBytes = 0;

  constructor(block: Block, content: Content, memoryBytes: number, onEvicted: () => void) {
    this.block = block;
    this.content = content;
    this.memoryBytes = memoryBytes;
    this.onEvicted = onEvicted;
  }
}

export class BlockIndex {
  /** `found`: the file was there at the start, and has not been compared with its block yet. */
  state: 'writing' | 'found' | 'ready';
  head: CachedPart<IndexHead> | undefined = undefined;
  /** Rows by the key of their filter. All rows are under the empty key, which is that of no filter. */
  readonly rows = new Map<string, CachedPart<IndexRows>>();
  /** The keys of filters that have matches in most segments. Reading those costs less than loading the index again. */
  dense: Set<string> | undefined = undefined;
  /** The read that is under way. */
  loading: Promise<void> | undefined = undefined;

  constructor(state: 'writing' | 'found') {
    this.state = state;
  }
}
