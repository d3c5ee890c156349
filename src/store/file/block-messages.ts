/** Goes through the subjects of a block's messages, without reading their records if its index has them. */
import type { Block } from './block.ts';
import type { IndexFiles } from './block-index/index-files.ts';
import type { IndexRows } from './block-index/rows.ts';
import type { Loader } from './loader.ts';
import { subjectOffset, subjectSizeAt } from './record.ts';
import type { StoreCore } from './store-core.ts';

/** The subject is `bytes[start, end)`. */
export type Visit = (
  bytes: Buffer,
  start: number,
  end: number,
  sequence: number,
  size: number,
) => void;

/** Some messages of a block. */
export interface Selection {
  readonly count: number;
  has(sequence: number): boolean;
}

export class BlockMessages {
  private readonly core: StoreCore;
  private readonly files: IndexFiles;
  private readonly loader: Loader;

  constructor(core: StoreCore, files: IndexFiles, loader: Loader) {
    this.core = core;
    this.files = files;
    this.loader = loader;
  }

  visitLive(block: Block, visit: Visit): Promise<void> {
    const live: Selection = { count: block.msgs, has: (sequence) => block.holds(sequence) };
    return this.visitBlock(block, live, visit);
  }

  /** Uses the index of the block if it has all these messages, and otherwise the records. */
  async visitBlock(block: Block, selection: Selection, visit: Visit): Promise<void> {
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
  async visitRows(rows: IndexRows, selection: Selection, visit: Visit): Promise<boolean> {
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
