/** For a start after a crash (rebuild.ts): takes the messages of a block from its index, instead of reading them. */
import type { Block } from '../block.ts';
import type { StoreCore } from '../store-core.ts';
import { blockFlags } from './format.ts';
import { describesFile, type IndexFiles, type WholeIndex } from './index-files.ts';

/** Undefined: the block has to be read. An index that does not fit its block is removed, so that it is written again. */
export async function readIndexToRecover(
  { config }: StoreCore,
  files: IndexFiles,
  block: Block,
): Promise<WholeIndex | undefined> {
  const index = await files.read(block).catch(() => undefined);
  if (index === undefined || !(await describesFile(index.head, block))) {
    await files.remove(block).catch(() => {});
    return undefined;
  }
  const { flags } = index.head.facts;
  // TTLs and schedules are in the headers.
  const isTimed = config.allowMsgTtl || config.allowMsgSchedules;
  const refusing = blockFlags.mustBeRead | (isTimed ? blockFlags.hasHeaders : 0);
  return (flags & refusing) === 0 ? index : undefined;
}

/** Hot. Adds the live messages to the block and to the stream. */
export async function addIndexedMessages(
  core: StoreCore,
  block: Block,
  { head: { facts }, rows }: WholeIndex,
  isLive: (sequence: number) => boolean,
): Promise<void> {
  const { subjects, turns } = core;
  const { texts, textStarts } = rows;
  const entries = new Int32Array(textStarts.length).fill(-1);
  const addRows = (from: number, end: number): void => {
    for (let row = from; row < end; row++) {
      const sequence = rows.sequenceOf(row);
      if (!isLive(sequence)) continue;
      const number = rows.subjects[row]!;
      if (entries[number]! < 0) {
        entries[number] = subjects.index.ensure(
          texts,
          textStarts[number]!,
          textStarts[number + 1]!,
        );
      }
      block.addMessage(sequence, rows.sizes[row]!, 0, 0);
      subjects.recover(entries[number]!, block.number, sequence, rows.sizes[row]!);
    }
  };
  for (let from = 0; from < rows.count; from += turns.share) {
    if (from > 0) await turns.next();
    addRows(from, Math.min(rows.count, from + turns.share));
  }
  if (facts.lastSequence > block.lastSequence) block.addSkip(facts.lastSequence, 0, 0);
  block.lastHi = facts.lastHi;
  block.lastLo = facts.lastLo;
  // The time of any other first message is read when somebody needs it.
  if (block.holds(facts.firstSequence)) {
    block.firstHi = facts.firstHi;
    block.firstLo = facts.firstLo;
  }
  block.closed = true;
  block.ttls = facts.ttls;
  block.size = facts.plainBytes;
  block.appliedSize = facts.plainBytes;
  if (facts.fileBytes !== facts.plainBytes) block.fileSize = facts.fileBytes;
  core.msgs += block.msgs;
  core.bytes += block.bytes;
}
