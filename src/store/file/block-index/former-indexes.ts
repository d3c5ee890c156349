/**
 * The indexes that blocks of a large stream had before they were rewritten or deleted. They stay until the next index.db is
 * written, because a start after a crash needs the subjects of the messages that were removed since the last one (recount.ts).
 */
import type { Block } from '../block.ts';
import type { IndexFiles } from './index-files.ts';

/** Runs a change of index files after those before it. It never rejects. */
type InLine = (work: () => Promise<unknown>) => Promise<void>;

export class FormerIndexes {
  /** Counts the files of blocks that were replaced or deleted. */
  mark = 0;
  private readonly files: IndexFiles;
  private readonly inLine: InLine;
  /** By the number of a block: the mark of its last change. */
  private readonly kept = new Map<number, number>();

  constructor(files: IndexFiles, inLine: InLine) {
    this.files = files;
    this.inLine = inLine;
  }

  /** A start has found these files. */
  adopt(numbers: readonly number[]): void {
    for (const number of numbers) this.kept.set(number, this.mark);
  }

  has(block: Block): boolean {
    return this.kept.has(block.number);
  }

  /** Takes the index file of a block. The oldest one is kept, because it has the rows of all later ones. */
  keep(block: Block): Promise<void> {
    const isKept = this.kept.has(block.number);
    this.kept.set(block.number, ++this.mark);
    const { files } = this;
    return this.inLine(() =>
      isKept ? files.remove(block) : files.makeFormer(block).catch(() => files.remove(block)),
    );
  }

  /** Removes those whose blocks have not changed since the mark was read. */
  async release(mark = this.mark): Promise<void> {
    for (const [number, changed] of this.kept) {
      if (changed > mark) continue;
      this.kept.delete(number);
      await this.inLine(() => this.files.removeFormer(number));
    }
  }
}
