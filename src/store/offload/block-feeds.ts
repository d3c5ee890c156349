/** Supplies an upload with the blocks that have its messages. */
import type { BlockCopy } from '../file/block-copy.ts';
import type { SequenceRange } from '../range-set.ts';
import { copyMessages } from './copy-messages.ts';
import type { OffloadContext } from './offload-context.ts';
import type { BlockFeed } from './worker/jobs.ts';

/** A block that is rewritten or removed during each of so many reads fails the upload. */
const triesMax = 10;

/** `onCopied` hears the sequence up to which messages are on their way into the object. */
export function rangeFeed(
  context: OffloadContext,
  { first, last }: SequenceRange,
  onCopied: (through: number) => void,
): BlockFeed {
  const { store } = context;
  let part = { first, last: first - 1 };
  return async (again) => {
    const from = again ? part.first : part.last + 1;
    for (let tries = 0; tries < triesMax; tries++) {
      const next = store.nextLive(from);
      const block = next > 0 && next <= last ? store.blockOf(next) : undefined;
      if (block === undefined) return undefined;
      part = { first: next, last: Math.min(last, block.lastSequence) };
      onCopied(part.last);
      if (block.isOffloaded !== false) return copyWhole(context, part);
      const copy = await (again ? store.copyRecords(block, part) : store.copyFile(block, part));
      if (copy !== undefined) return copy;
    }
    throw new Error(`the block of message ${part.first} is being changed`);
  };
}

/** The messages of stubs come from other objects. */
async function copyWhole(context: OffloadContext, range: SequenceRange): Promise<BlockCopy> {
  const runs = await copyMessages(context, range);
  const live = Float64Array.from(
    runs.flatMap((run) => [...run.sequences].flatMap((one) => [one, one])),
  );
  const bytes = Buffer.concat(runs.map(({ buffer }) => buffer));
  return { bytes, position: 0, secret: undefined, checksumKey: undefined, live };
}
