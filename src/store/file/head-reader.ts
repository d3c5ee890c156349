/**
 * Loads the oldest messages of a stream before its limits have to remove them. A publisher's acknowledgement waits for
 * that removal, and a full stream that is larger than the cache would otherwise wait for the disk at every segment.
 */
import { storeSizes } from '../sizes.ts';
import type { Loader } from './loader.ts';
import type { StoreCore } from './store-core.ts';

/** One stream reads ahead at most this share of the cache. */
const cacheShareMax = 1 / 4;
/** It reads ahead what this many batches like the last one would remove. */
const batchesAhead = 4;

export class HeadReader {
  private readonly core: StoreCore;
  private readonly loader: Loader;
  private isReading = false;

  constructor(core: StoreCore, loader: Loader) {
    this.core = core;
    this.loader = loader;
  }

  /** The stream's state includes the time of the first message, so this reads it if it is unknown. */
  settleFirstTime(): void {
    const { core } = this;
    if (core.msgs === 0 || core.settleFirstTime(core.head)) return;
    const block = core.head;
    // No change depends on it, and the next commit tries again.
    const loaded = this.loader.load(block, block.firstSequence).catch(() => {});
    core.track(loaded.then(() => void core.settleFirstTime(block)));
  }

  /** A batch has removed this many bytes from the front of the stream. */
  follow(bytes: number): void {
    const { maxMsgs, maxBytes, discard } = this.core.config;
    if (this.isReading || discard !== 'old' || (maxMsgs <= 0 && maxBytes <= 0)) return;
    const wanted = Math.max(bytes * batchesAhead, storeSizes.segmentBytes / 8);
    const ahead = Math.min(wanted, this.core.cache.bytesMax * cacheShareMax);
    if (this.firstCold(0, ahead) === 0) return;
    this.isReading = true;
    // Whoever needs a segment that cannot be read reports that.
    void this.read(ahead)
      .catch(() => {})
      .finally(() => {
        this.isReading = false;
      });
  }

  private async read(ahead: number): Promise<void> {
    const { core } = this;
    for (let at = this.firstCold(0, ahead); at > 0 && !core.isClosing;) {
      await this.loader.load(core.blockOf(at)!, at);
      at = this.firstCold(at + 1, ahead);
    }
  }

  /** The first message from `from` on that is not in memory, among about the first `ahead` bytes; 0 if there is none. */
  private firstCold(from: number, ahead: number): number {
    const { core } = this;
    const end = core.firstSequence + (ahead * core.msgs) / Math.max(1, core.bytes);
    for (const block of core.blocks) {
      for (let at = block.nextLive(from); at > 0;) {
        if (at > end) return 0;
        const segment = core.resident(block, at);
        if (segment === undefined) return at;
        at = block.nextLive(Math.max(at, segment.lastSequence) + 1);
      }
    }
    return 0;
  }
}
