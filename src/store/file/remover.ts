/**
 * Deletes the files of blocks that left the stream, in the background and several at a time. After an error it tries
 * again with the next deletion. A block waits while a snapshot reads it or the stream needs it, and so does every later
 * block with tombstones.
 */
import { removeIfThere } from '../../platform/files/read-if-there.ts';
import type { Block } from './block.ts';
import type { StoreCore } from './store-core.ts';

export interface RemoverHost {
  /** Awaited before deleting a block that is not the oldest. */
  beforeGap(): Promise<void>;
  /** Removes the index of a block. It never rejects. */
  dropIndex(block: Block): Promise<void>;
  /** All files are gone for good. */
  onDrained(): void;
}

const byNumber = (a: Block, b: Block): number => a.number - b.number;

/** Whether the block has tombstones that one of the files that stay may need after a crash. */
function isNeededFor(staying: readonly Block[], { tombstones, number }: Block): boolean {
  return tombstones !== 0 && staying.some((older) => older.number < number);
}

export class Remover {
  private readonly core: StoreCore;
  private readonly queue: Block[] = [];
  /** The blocks whose files could not be deleted. */
  private readonly left: Block[] = [];
  /** The highest sequence of a block whose file may still be there after a crash; 0: none. */
  pendingThrough = 0;
  private running: Promise<void> | undefined = undefined;
  /** These wait for a snapshot, or for an older block. */
  private held: Block[] = [];
  /** These have left the stream, and will be added. */
  private readonly announced: Block[] = [];
  private readonly adding = new WeakMap<Block, Promise<void>>();
  private readonly host: RemoverHost;

  constructor(core: StoreCore, host: RemoverHost) {
    this.host = host;
    this.core = core;
  }

  add(block: Block): void {
    this.pendingThrough = Math.max(this.pendingThrough, block.lastSequence);
    block.become('removed');
    const isNeeded = isNeededFor(this.held, block) || isNeededFor(this.announced, block);
    if (block.readers > 0 || isNeeded) this.held.push(block);
    else this.enqueue(block);
  }

  /** Adds the block when `ready` has resolved. */
  async addAfter(block: Block, ready: Promise<void>): Promise<void> {
    this.pendingThrough = Math.max(this.pendingThrough, block.lastSequence);
    this.announced.push(block);
    this.adding.set(block, ready);
    await ready;
    this.announced.splice(this.announced.indexOf(block), 1);
    this.held.push(block);
    this.onReleased();
  }

  /** A snapshot has let go of a block. */
  onReleased(): void {
    const blocks = this.held.sort(byNumber);
    this.held = [];
    for (const block of blocks) this.add(block);
  }

  private enqueue(block: Block): void {
    block.generation++;
    this.core.cache.dropSegments(block);
    block.segments.length = 0;
    this.queue.push(block);
    this.start();
  }

  private start(): void {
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
      // A compaction that is renaming its new file would bring the block back.
      for (const { swapping } of batch) if (swapping !== undefined) await swapping;
      if (!this.core.guard.allowsDeleting(batch)) {
        this.left.push(...batch);
        continue;
      }
      const oldest = this.held[0] ?? this.core.blocks[0];
      if (batch.some(({ number }) => number > (oldest?.number ?? number)))
        await this.host.beforeGap();
      const paths = batch.map(({ file }) => file.path);
      await committer
        .remove(paths, (keep) => this.unlink(batch, keep))
        .catch(() => this.left.push(...batch.filter((block) => !this.left.includes(block))));
      // Later: a block that came back without its key would look damaged.
      for (const block of batch) await this.removeKey(block);
      for (const block of batch) await this.host.dropIndex(block);
    }
    if (this.isStuck) return;
    this.pendingThrough = 0;
    this.host.onDrained();
  }

  /**
   * A crash can undo any of the deletions since the directory was last synced. So a block with tombstones is deleted
   * only when the older ones are gone for good, or their deleted messages could come back.
   *
   * A file that stays may not be synced yet. The journal must keep what it has of it, or a power cut would leave it damaged.
   */
  private async unlink(batch: readonly Block[], keep: (path: string) => void): Promise<void> {
    const { disk, directory, committer, path } = this.core.parts;
    const unsynced: Block[] = [];
    const stay = (block: Block): void => {
      this.left.push(block);
      keep(block.file.path);
    };
    const sync = async (): Promise<void> => {
      const blocks = unsynced.splice(0);
      if (blocks.length === 0) return;
      await disk.syncDirectory(`${directory}/msgs`).catch(() => {
        this.left.push(...blocks);
        // They can come back, so the journal must not forget them before the directory is synced.
        committer.syncLater?.(`${path}/msgs`);
      });
    };
    for (const block of batch.toSorted(byNumber)) {
      if (block.tombstones !== 0) await sync();
      if (isNeededFor(this.left, block)) stay(block);
      else {
        await removeIfThere(disk, this.core.blockPath(block)).then(
          () => unsynced.push(block),
          () => stay(block),
        );
      }
    }
    await sync();
  }

  private async removeKey(block: Block): Promise<void> {
    if (block.cipher === undefined || this.left.includes(block)) return;
    await this.core.parts.disk.unlink(this.core.blockPath(block, '.key')).catch(() => {});
  }

  /** No file of a block that has left the stream can come back. */
  get isDrained(): boolean {
    return this.pendingThrough === 0 && this.announced.length === 0;
  }

  /** Some files stay although nothing is left to remove now. */
  get isStuck(): boolean {
    return this.left.length + this.held.length + this.announced.length > 0;
  }

  /** Resolves when the file of a block that has left the stream is gone. Otherwise it rejects with the reason. */
  async finish(block: Block): Promise<void> {
    await this.adding.get(block);
    await this.idle();
    this.queue.push(...this.left.splice(0));
    this.start();
    await this.idle();
    if (this.held.includes(block)) throw new Error(`a backup is still reading ${block.file.path}`);
    if (this.left.includes(block)) throw new Error(`${block.file.path} cannot be deleted`);
  }

  /** Resolves when nothing is left to remove. */
  async idle(): Promise<void> {
    while (this.running !== undefined) await this.running;
  }
}
