/** Supplies an upload with the blocks that have its messages. */
import type { BlockCopy } from '../file/block-copy.ts';
import type { BlockView } from '../file/offload-store.ts';
import type { SequenceRange } from '../range-set.ts';
import { dueBlocks } from './block-moves.ts';
import { copyMessages } from './copy-messages.ts';
import type { OffloadContext } from './offload-context.ts';
import { type BlockFeed, stubbedBlocksMax } from './worker/jobs.ts';

/** A block that is rewritten or removed during each of so many reads fails the upload. */
const triesMax = 10;

export class UploadFeed {
  /** The blocks whose stubs the upload should make, by their `stubsNumber`. */
  readonly stubbed: { readonly block: BlockView; readonly version: number }[] = [];
  private readonly context: OffloadContext;
  private readonly last: number;
  private readonly onCopied: (through: number) => void;
  private part: SequenceRange;

  /** `onCopied` hears the sequence up to which messages are on their way into the object. */
  constructor(
    context: OffloadContext,
    { first, last }: SequenceRange,
    onCopied: (through: number) => void,
  ) {
    this.context = context;
    this.last = last;
    this.onCopied = onCopied;
    this.part = { first, last: first - 1 };
  }

  readonly next: BlockFeed = async (again) => {
    const { store } = this.context;
    const from = again ? this.part.first : this.part.last + 1;
    for (let tries = 0; tries < triesMax; tries++) {
      const first = store.nextLive(from);
      const block = first > 0 && first <= this.last ? store.blockOf(first) : undefined;
      if (block === undefined) return undefined;
      const part = { first, last: Math.min(this.last, block.lastSequence) };
      this.part = part;
      this.onCopied(part.last);
      if (block.isOffloaded !== false) return this.copyWhole();
      const copy = await (again ? store.copyRecords(block, part) : this.copyFile(block));
      if (copy !== undefined) return copy;
    }
    throw new Error(`the block of message ${this.part.first} is being changed`);
  };

  private async copyFile(block: BlockView): ReturnType<BlockFeed> {
    const { context, part, stubbed } = this;
    const isAll = part.first === block.firstSequence && part.last === block.lastSequence;
    const isDue = isAll && block.isAtRest && dueBlocks(context).includes(block);
    if (!isDue || stubbed.length === stubbedBlocksMax) return context.store.copyFile(block, part);
    const stubsNumber = stubbed.push({ block, version: block.version }) - 1;
    const copy = await context.store.copyFile(block);
    return copy && { ...copy, stubsNumber };
  }

  /** The messages of stubs come from other objects. */
  private async copyWhole(): Promise<BlockCopy> {
    const runs = await copyMessages(this.context, this.part);
    const live = Float64Array.from(
      runs.flatMap((run) => [...run.sequences].flatMap((one) => [one, one])),
    );
    const bytes = Buffer.concat(runs.map(({ buffer }) => buffer));
    return { bytes, position: 0, secret: undefined, checksumKey: undefined, live };
  }
}
