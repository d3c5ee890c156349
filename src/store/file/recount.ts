/**
 * Completes the table of subjects after a start from a saved state (saved-state.ts): subtracts the messages that were removed
 * from blocks which have since grown, been rewritten or been deleted. If nothing says any more which subjects they had, all
 * messages are counted again.
 */
import type { Block } from './block.ts';
import type { IndexFiles } from './block-index/index-files.ts';
import { BlockMessages, type Selection, type Visit } from './block-messages.ts';
import type { Loader } from './loader.ts';
import type { SavedState } from './saved-state.ts';
import type { StoreCore } from './store-core.ts';

export class Recount {
  private readonly core: StoreCore;
  private readonly files: IndexFiles;
  private readonly messages: BlockMessages;

  constructor(core: StoreCore, files: IndexFiles, loader: Loader) {
    this.core = core;
    this.files = files;
    this.messages = new BlockMessages(core, files, loader);
  }

  /** The blocks of the core must be complete. */
  async run(saved: SavedState): Promise<void> {
    for (const before of saved.unsettled) {
      if (!(await this.subtract(before, saved.lastSequence))) return this.countAll();
    }
  }

  /** False: the subjects of some removed messages were not found. */
  private async subtract(before: Block, lastSequence: number): Promise<boolean> {
    const { core } = this;
    const { subjects } = core;
    const next = core.blocks[core.blockNumbered(before.number)];
    const block = next?.number === before.number ? next : undefined;
    const kept = block === undefined ? 0 : block.msgs - block.countFrom(lastSequence + 1);
    const removed: Selection = {
      count: before.msgs - kept,
      has: (sequence) => before.holds(sequence) && core.blockOf(sequence) === undefined,
    };
    let left = removed.count;
    if (left === 0) return true;
    const visit: Visit = (bytes, start, end, sequence) => {
      const entry = subjects.index.find(bytes, start, end);
      if (entry < 0) return;
      subjects.remove(entry, sequence);
      left--;
    };
    const former = await this.files.readFormer(before).catch(() => undefined);
    if (former !== undefined && (await this.messages.visitRows(former.rows, removed, visit)))
      return left === 0;
    if (block !== undefined) await this.messages.visitBlock(block, removed, visit);
    return left === 0;
  }

  private async countAll(): Promise<void> {
    const { subjects, blocks } = this.core;
    subjects.clear();
    for (const block of blocks.toReversed()) {
      if (block.msgs === 0) continue;
      await this.messages.visitLive(block, (bytes, start, end, sequence, size) =>
        subjects.recover(subjects.index.ensure(bytes, start, end), block.number, sequence, size),
      );
    }
  }
}
