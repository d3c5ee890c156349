/**
 * Deletes the files of blocks that left the stream, in the background and several at a time. After an error it tries
 * again with the next deletion.
 */
import { removeIfThere } from '../../platform/files/read-if-there.ts';
import type { Block } from './block.ts';
import type { StoreCore } from './store-core.ts';

export class Remover {
  private readonly core: StoreCore;
  private readonly queue: Block[] = [];
  /** What the disk refused to remove. */
  private readonly left: Block[] = [];
  /** The highest sequence of a block whose file may still be there after a crash; 0: none. */
  pendingThrough = 0;
  private running: Promise<void> | undefined = undefined;
  private readonly beforeDropping: () => Promise<unknown>;

  /** `beforeDropping` is awaited before a block goes that has older ones in front of it. */
  constructor(core: StoreCore, beforeDropping: () => Promise<unknown>) {
    this.beforeDropping = beforeDropping;
    this.core = core;
  }

  add(block: Block): void {
    this.pendingThrough = Math.max(this.pendingThrough, block.lastSequence);
    block.removed = true;
    block.generation++;
    this.core.cache.removeAll(block.segments);
    block.segments.length = 0;
    this.queue.push(block);
    this.running ??= this.run()
      .catch(() => {})
      .finally(() => {
        this.running = undefined;
      });
  }

  private async run(): Promise<void> {
    const { committer } = this.core.parts;
    while (this.queue.length > 0) {
      const batch = [...this.left.splice(0), ...this.queue.splice(0)];
      const first = this.core.blocks[0]?.number ?? Number.POSITIVE_INFINITY;
      if (batch.some(({ number }) => number > first)) await this.beforeDropping();
      const paths = batch.map(({ file }) => file.path);
      await committer
        .remove(paths, () => this.unlink(batch))
        .catch((error: unknown) => {
          this.left.push(...batch);
          throw error;
        });
      // Later: a block that came back without its key would look damaged.
      for (const block of batch) await this.removeKey(block);
    }
    if (this.left.length === 0) this.pendingThrough = 0;
  }

  private async unlink(batch: readonly Block[]): Promise<void> {
    const { disk, directory } = this.core.parts;
    for (const block of batch) {
      try {
        await removeIfThere(disk, this.core.blockPath(block));
      } catch {
        this.left.push(block);
      }
    }
    await disk.syncDirectory(`${directory}/msgs`).catch(() => this.left.push(...batch));
  }

  private async removeKey(block: Block): Promise<void> {
    if (block.cipher === undefined || this.left.includes(block)) return;
    await this.core.parts.disk.unlink(this.core.blockPath(block, '.key')).catch(() => {});
  }

  /** Resolves when nothing is left to remove. */
  async idle(): Promise<void> {
    while (this.running !== undefined) await this.running;
  }
}
