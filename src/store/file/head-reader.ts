/**
 * Loads the subjects and sizes of the oldest messages of a stream before its limits have to remove them. A publisher's
 * acknowledgement waits for that removal, and a full stream that is larger than the cache would otherwise wait for the disk. The
 * index of a block has all that is needed, so the messages themselves are read only if it has none.
 */
import { storeSizes } from '../sizes.ts';
import type { Loader } from './loader.ts';
import { isMiss, type Miss } from './miss.ts';
import type { Reader } from './reader.ts';
import type { Searches } from './searches.ts';
import type { StoreCore } from './store-core.ts';

/** One stream reads ahead at most this share of the cache. */
const cacheShareMax = 1 / 4;
/** It reads ahead what this many batches like the last one would remove. */
const batchesAhead = 4;

export interface HeadReaderParts {
  readonly core: StoreCore;
  readonly loader: Loader;
  readonly reader: Reader;
  readonly searches: Searches;
}

export class HeadReader {
  private readonly core: StoreCore;
  private readonly parts: HeadReaderParts;
  private isReading = false;

  constructor(parts: HeadReaderParts) {
    this.core = parts.core;
    this.parts = parts;
  }

  /** The stream's state includes the time of the first message, so this reads it if it is unknown. */
  settleFirstTime(): void {
    const { core } = this;
    const block = core.msgs > 0 ? core.head : undefined;
    if (block === undefined || block.settleFirstTime()) return;
    // No change depends on it, and the next commit tries again.
    const loaded = this.parts.loader.load(block, block.firstSequence).catch(() => {});
    core.track(loaded.then(() => void block.settleFirstTime()));
  }

  /** A batch has removed this many bytes from the front of the stream. */
  follow(bytes: number): void {
    const { maxMsgs, maxBytes, discard } = this.core.config;
    if (this.isReading || discard !== 'old' || (maxMsgs <= 0 && maxBytes <= 0)) return;
    const wanted = Math.max(bytes * batchesAhead, storeSizes.segmentBytes / 8);
    const ahead = Math.min(wanted, this.core.cache.bytesMax * cacheShareMax);
    if (this.firstMiss(0, ahead) === undefined) return;
    this.isReading = true;
    // Whoever needs a segment that cannot be read reports that.
    void this.read(ahead)
      .catch(() => {})
      .finally(() => {
        this.isReading = false;
      });
  }

  private async read(ahead: number): Promise<void> {
    for (let miss = this.firstMiss(0, ahead); miss !== undefined && !this.core.isClosing;) {
      await this.parts.searches.load(miss);
      miss = this.firstMiss(miss.sequence + 1, ahead);
    }
  }

  /** What to load for the first message from `from` on that memory does not describe, among about the first `ahead` bytes. */
  private firstMiss(from: number, ahead: number): Miss | undefined {
    const { core } = this;
    const { reader } = this.parts;
    const end = core.firstSequence + (ahead * core.msgs) / Math.max(1, core.bytes);
    for (const block of core.blocks) {
      for (let at = block.nextLive(from); at > 0;) {
        if (at > end) return undefined;
        const result = reader.describe(block, at);
        if (isMiss(result)) return result;
        const known = result === 'ok' ? (reader.segment ?? block).lastSequence : at;
        at = block.nextLive(Math.max(at, known) + 1);
      }
    }
    return undefined;
  }
}
