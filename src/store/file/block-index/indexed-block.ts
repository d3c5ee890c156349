/** For a start after a crash (rebuild.ts): takes the messages of a block from its index, instead of reading them. */

import type { Block } from '../block.ts';
import type { StoreCore } from '../store-core.ts';
import { type BlockFacts, blockFlags } from './format.ts';
import type { IndexFiles, WholeIndex } from './index-files.ts';
import { noRows } from './rows.ts';

/** Undefined: the block has to be read. An index that does not fit its block is removed, so that it is written again. */
export async function readIndexToRecover(
  core: StoreCore,
  files: IndexFiles,
  block: Block,
): Promise<WholeIndex | undefined> {
  const index = await files.readIfCurrent(block);
  if (index === undefined) {
    await files.remove(block).catch(() => {});
    return undefined;
  }
  return replacesReading(core, index.head.facts) ? index : undefined;
}

function replacesReading({ config }: StoreCore, facts: BlockFacts): boolean {
  // TTLs and schedules are in the headers.
  const isTimed = config.allowMsgTtl || config.allowMsgSchedules;
  const refusing = blockFlags.mustBeRead | (isTimed ? blockFlags.hasHeaders : 0);
  return (facts.flags & refusing) === 0;
}

/** Whether the saved state has a block as its file is now, so that the block need not be read. */
export function isAsSaved(core: StoreCore, before: Block, facts: BlockFacts): boolean {
  const isSame = facts.plainBytes === before.size;
  return isSame && facts.lastSequence <= before.lastSequence && replacesReading(core, facts);
}

/**
 * Takes a block that `isAsSaved`, and subtracts `removed`, which are ascending. Only they make it read the index.
 * False: nothing was done.
 */
export async function takeSavedBlock(
  core: StoreCore,
  files: IndexFiles,
  block: Block,
  before: Block,
  removed: readonly number[],
): Promise<boolean> {
  const { subjects, turns } = core;
  const whole = removed.length > 0 ? await files.read(block).catch(() => undefined) : undefined;
  const rows = whole?.rows ?? noRows;
  const hasRow = (sequence: number): boolean =>
    rows.sequenceOf(rows.rowFrom(sequence)) === sequence;
  if (removed.length > rows.count || !removed.every(hasRow)) return false;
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
  return true;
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
    const facts = await files.factsIfCurrent(block);
    if (facts === undefined) return block.firstSequence;
    if (facts.firstWithId > 0) return facts.firstWithId;
  }
  return core.lastSequence + 1;
}
