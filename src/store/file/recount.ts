/**
 * Completes the table of subjects after a start from a saved state (saved-state.ts): subtracts the messages that were removed
 * from blocks which have since grown, been rewritten or been deleted. If nothing says any more which subjects they had, all
 * messages are counted again.
 */
import type { Block } from './block.ts';
import type { IndexFiles } from './block-index/index-files.ts';
import type { IndexRows } from './block-index/rows.ts';
import type { Loader } from './loader.ts';
import { subjectOffset, subjectSizeAt } from './record.ts';
import type { SavedState } from './saved-state.ts';
import type { StoreCore } from './store-core.ts';

/** The subject is `bytes[start, end)`. */
type Visit = (bytes: Buffer, start: number, end: number, sequence: number, size: number) => void;

/** Some messages of a block. */
interface Selection {
  readonly count: number;
  has(sequence: number): boolean;
}

export class Recount {
  private readonly core: StoreCore;
  private readonly files: IndexFiles;
  private readonly loader: Loader;

  constructor(core: StoreCore, files: IndexFiles, loader: Loader) {
    this.core = core;
    this.files = files;
    this.loader = loader;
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
    if (former !== undefined && (await this.visitRows(former.rows, removed, visit)))
      return left === 0;
    if (block !== undefined) await this.visitBlock(block, removed, visit);
    return left === 0;
  }

  private async countAll(): Promise<void> {
    const { subjects, blocks } = this.core;
    subjects.clear();
    for (const block of blocks.toReversed()) {
      if (block.msgs === 0) continue;
      const live: Selection = { count: block.msgs, has: (sequence) => block.holds(sequence) };
      await this.visitBlock(block, live, (bytes, start, end, sequence, size) =>
        subjects.recover(subjects.index.ensure(bytes, start, end), block.number, sequence, size),
      );
    }
  }

  /** Uses the index of the block if it has all these messages, and otherwise the records. */
  private async visitBlock(block: Block, selection: Selection, visit: Visit): Promise<void> {
    const index = await this.files.readIfCurrent(block);
    if (index !== undefined && (await this.visitRows(index.rows, selection, visit))) return;
    await this.loader.eachSegment(block, (segment) => {
      for (let n = 0; n < segment.count; n++) {
        const sequence = segment.sequenceOf(n);
        if (!selection.has(sequence)) continue;
        const at = segment.offsets[n]!;
        const end = at + subjectOffset + subjectSizeAt(segment.view, at);
        visit(segment.buffer, at + subjectOffset, end, sequence, segment.sizeOf(n));
      }
    });
  }

  /** Visits nothing, and resolves with false, unless the rows have all these messages. */
  private async visitRows(rows: IndexRows, selection: Selection, visit: Visit): Promise<boolean> {
    const { texts, textStarts, subjects, sizes } = rows;
    const chosen: number[] = [];
    for (let row = 0; row < rows.count; row++) {
      if (selection.has(rows.sequenceOf(row))) chosen.push(row);
    }
    if (chosen.length !== selection.count) return false;
    const { turns } = this.core;
    for (let from = 0; from < chosen.length; from += turns.share) {
      if (from > 0) await turns.next();
      for (const row of chosen.slice(from, from + turns.share)) {
        const number = subjects[row]!;
        visit(
          texts,
          textStarts[number]!,
          textStarts[number + 1]!,
          rows.sequenceOf(row),
          sizes[row]!,
        );
      }
    }
    return true;
  }
}
