/**
 * The state of a large stream as its last index.db has it. A start after a crash (rebuild.ts) begins with its table of
 * subjects, and takes the blocks from it whose files are still the same. So it only has to add the messages that were
 * stored since, and to subtract those that were removed since.
 */
import { storeSizes } from '../sizes.ts';
import type { Block } from './block.ts';
import type { StoreCore } from './store-core.ts';

/** Whether a start from index.db saves much. Loading a subject costs about as much as counting a few messages. */
export function gainsFromSavedState(
  core: StoreCore,
  msgs = core.msgs,
  bytes = core.bytes,
): boolean {
  const { subjects } = core;
  // The saved state has no lists of positions, and adding before subtracting would make them overflow.
  return msgs >= changesBetweenSaves(subjects.index.size) && !subjects.isListedAtStart(bytes);
}

/** A large stream writes index.db after so many changes. This keeps the cost of each change the same for any number of subjects. */
export function changesBetweenSaves(subjects: number): number {
  return Math.max(storeSizes.changesPerIndex, storeSizes.changesPerSubject * subjects);
}

export class SavedState {
  readonly lastSequence: number;
  /** Ascending. They have no files. */
  private readonly blocks: readonly Block[];
  /** The blocks whose removed messages are not subtracted yet, by their numbers. */
  private readonly open: Map<number, Block>;
  /** The blocks that were full, by their numbers. */
  private readonly closed: Map<number, Block>;
  /** Where `lacks` has looked last. */
  private at = 0;

  constructor(lastSequence: number, blocks: readonly Block[]) {
    this.lastSequence = lastSequence;
    this.blocks = blocks.filter((block) => block.msgs > 0);
    this.closed = new Map(blocks.slice(0, -1).map((block) => [block.number, block]));
    this.open = new Map(this.blocks.map((block) => [block.number, block]));
  }

  /** Whether the message was gone already. It is fastest for sequences that are close to each other. */
  lacks(sequence: number): boolean {
    const { blocks } = this;
    if (sequence > this.lastSequence) return false;
    while (this.at > 0 && blocks[this.at]!.firstSequence > sequence) this.at--;
    while (this.at < blocks.length - 1 && blocks[this.at]!.lastSequence < sequence) this.at++;
    return blocks[this.at]?.holds(sequence) !== true;
  }

  /**
   * The block with this number, if it was full. The last one may have grown by tombstones and been compacted since, and nothing
   * tells its file from the one that it had.
   */
  closedNumbered(number: number): Block | undefined {
    return this.closed.get(number);
  }

  /** The table of subjects is right for this block. */
  settle({ number }: Block): void {
    this.open.delete(number);
  }

  get unsettled(): Block[] {
    return [...this.open.values()];
  }
}
