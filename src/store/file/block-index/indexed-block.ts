/** For a start after a crash (rebuild.ts): takes the messages of a block from its index, instead of reading them. */

import type { Block } from '../block.ts';
import type { StoreCore } from '../store-core.ts';
import { blockFlags, type IndexHead } from './format.ts';
import { describesFile, type IndexFiles, type WholeIndex } from './index-files.ts';
import { noRows } from './rows.ts';

/** Undefined: the block has to be read. An index that does not fit its block is removed, so that it is written again. */
export async function readIndexToRecover(
  core: StoreCore,
  files: IndexFiles,
  block: Block,
): Promise<WholeIndex | undefined> {
  const index = await files.read(block).catch(() => undefined);
  if (index === undefined || !(await describesFile(index.head, block))) {
    await files.remove(block).catch(() => {});
    return undefined;
  }
  return replacesReading(core, index.head) ? index : undefined;
}

function replacesReading({ config }: StoreCore, { facts }: IndexHead): boolean {
  // TTLs and schedules are in the headers.
  const isTimed = config.allowMsgTtl || config.allowMsgSchedules;
  const refusing = blockFlags.mustBeRead | (isTimed ? blockFlags.hasHeaders : 0);
  return (facts.flags & refusing) === 0;
}

/**
 * Takes a block from the saved state if its file is the same, and subtracts `removed`, which are ascending. Only they make it
 * read more than the head of the index. Undefined: nothing was done.
 */
export async function takeSavedBlock(
  core: StoreCore,
  files: IndexFiles,
  block: Block,
  before: Block,
  removed: readonly number[],
): Promise<IndexHead | undefined> {
  const { subjects, turns } = core;
  const whole = removed.length > 0 ? await files.read(block).catch(() => undefined) : undefined;
  const head =
    removed.length > 0 ? whole?.head : await files.readHead(block).catch(() => undefined);
  if (head === undefined || !hadFile(before, head) || !replacesReading(core, head))
    return undefined;
  const rows = whole?.rows ?? noRows;
  const hasRow = (sequence: number): boolean =>
    rows.sequenceOf(rows.rowFrom(sequence)) === sequence;
  if (!removed.every(hasRow) || !(await describesFile(head, block))) return undefined;
  block.takeState(before);
  for (const [i, sequence] of removed.entries()) {
    if (i % turns.share === turns.share - 1) await turns.next();
    const row = rows.rowFrom(sequence);
    const entry = subjects.find(rows.subjectOf(row));
    if (entry >= 0) subjects.remove(entry, sequence);
    block.removeMessage(sequence, rows.sizes[row]!);
  }
  block.close();
  core.msgs += block.msgs;
  core.bytes += block.bytes;
  return head;
}

/** Whether an index describes the file that a block had then. Records are only appended, and a compaction only drops some. */
function hadFile(before: Block, { facts }: IndexHead): boolean {
  const isSame = facts.plainBytes === before.size && facts.fileBytes === before.fileBytes;
  return isSame && facts.lastSequence <= before.lastSequence;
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
  const counted = core.saved?.lastSequence ?? 0;
  const entries = new Int32Array(textStarts.length).fill(-1);
  const addRows = (from: number, end: number): void => {
    for (let row = from; row < end; row++) {
      const sequence = rows.sequenceOf(row);
      if (!isLive(sequence)) continue;
      block.addMessage(sequence, rows.sizes[row]!, 0, 0);
      if (sequence <= counted) continue;
      const number = rows.subjects[row]!;
      if (entries[number]! < 0) {
        entries[number] = subjects.index.ensure(
          texts,
          textStarts[number]!,
          textStarts[number + 1]!,
        );
      }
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
  block.close();
  block.ttls = facts.ttls;
  block.size = facts.plainBytes;
  block.appliedSize = facts.plainBytes;
  if (facts.fileBytes !== facts.plainBytes) block.fileSize = facts.fileBytes;
  core.msgs += block.msgs;
  core.bytes += block.bytes;
}

/** No message below the result has an id. A block without an index may have some. */
export async function findFirstWithId(core: StoreCore, files: IndexFiles): Promise<number> {
  for (const block of core.blocks) {
    if (block.msgs === 0) continue;
    const head = await files.readHead(block).catch(() => undefined);
    if (head === undefined || !(await describesFile(head, block))) return block.firstSequence;
    if (head.facts.firstWithId > 0) return head.facts.firstWithId;
  }
  return core.lastSequence + 1;
}
