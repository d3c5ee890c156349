/**
 * The stubs that uploads have made of blocks which were due already. That saves reading and downloading such a block a second time.
 * Stubs that are not used soon are dropped, and their block takes the usual way.
 */
import type { BlockView } from '../file/offload-store.ts';
import type { StreamObject } from './object-list.ts';

/** New records for a block, and the version of the block from which they were made. */
export interface Converted {
  readonly version: number;
  readonly chunks: readonly Buffer[];
}

interface Ready extends Converted {
  /** It has the messages, and was read back at `atMs`. */
  readonly object: StreamObject;
  readonly atMs: number;
}

const keptMs = 10_000;
const keptBytesMax = 16 << 20;

const sizeOf = ({ chunks }: Converted): number =>
  chunks.reduce((sum, { length }) => sum + length, 0);

export class ReadyStubs {
  private readonly ready = new Map<BlockView, Ready>();
  private bytes = 0;

  add(block: BlockView, stubs: Ready): void {
    this.take(block, stubs.atMs);
    this.ready.set(block, stubs);
    this.bytes += sizeOf(stubs);
    for (const [other, { atMs }] of this.ready) {
      if (this.bytes <= keptBytesMax && stubs.atMs - atMs < keptMs) return;
      this.take(other, atMs);
    }
  }

  take(block: BlockView, nowMs: number): Ready | undefined {
    const stubs = this.ready.get(block);
    if (stubs === undefined) return undefined;
    this.ready.delete(block);
    this.bytes -= sizeOf(stubs);
    return nowMs - stubs.atMs < keptMs && stubs.version === block.version ? stubs : undefined;
  }
}
