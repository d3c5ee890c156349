/**
 * Finds the state of a stream when it is opened: from index.db when it agrees with the last block, otherwise from the
 * blocks. An interrupted purge of nats-server is finished first.
 */

import type { Chore } from '../../platform/chore.ts';
import { removeIfThere } from '../../platform/files/read-if-there.ts';
import { storeNames } from '../format/meta-files.ts';
import type { Block } from './block.ts';
import { IndexFiles } from './block-index/index-files.ts';
import { findFirstWithId } from './block-index/indexed-block.ts';
import { GoneMessages } from './gone-file.ts';
import { companionName } from './index-companion.ts';
import { pathBesideBlocks, readIndex } from './index-file.ts';
import { finishPurge } from './interrupted-purge.ts';
import { Loader } from './loader.ts';
import { hasStubs } from './local-blocks.ts';
import { Rebuild } from './rebuild.ts';
import { headerOf, sequenceAt, subjectOf, timeHiAt, timeLoAt } from './record.ts';
import type { Segment } from './segment.ts';
import type { StoreCore } from './store-core.ts';
import type { StoreKeys } from './store-keys.ts';
import { readTimedFiles, type TimedFrom } from './timed-files.ts';

/** Resolves with the record of removals that it has used. Rejects when the disk fails. */
export async function recoverStore(core: StoreCore, keys: StoreKeys): Promise<GoneMessages> {
  await finishPurge(core.parts.disk, core.parts.directory);
  const gone = await GoneMessages.read(core.parts);
  const loader = new Loader(core, { onDamaged: (block) => void core.suspects.add(block) });
  await findState(core, keys, gone, loader);
  core.savedSums = undefined;
  await closeBlockOfStubs(core, loader);
  if (core.rebuilt && !core.openNote.wasLeft) await forgetSavedState(core);
  core.keptIndexes = core.openNote.wasLeft || (core.hasMarkedIndex && !core.rebuilt);
  core.highestAtStart = core.highestBlock;
  for (const block of core.blocks.slice(0, -1)) block.close();
  return gone;
}

/** Another program may have changed the stream in ways that a later start from the old index.db would not see. */
async function forgetSavedState(core: StoreCore): Promise<void> {
  const { disk, directory } = core.parts;
  if (core.prior === undefined) return;
  await removeIfThere(disk, pathBesideBlocks(core, companionName));
  await disk.syncDirectory(`${directory}/${storeNames.messages}`);
}

/** New messages must not join stubs, or they would never be offloaded. */
async function closeBlockOfStubs({ blocks, config }: StoreCore, loader: Loader): Promise<void> {
  const last = blocks.at(-1);
  if (config.mayHaveStubs !== true || last === undefined || last.closed) return;
  if (last.isOffloaded === true || (await hasStubs(last, loader))) last.close();
}

async function findState(
  core: StoreCore,
  keys: StoreKeys,
  gone: GoneMessages,
  loader: Loader,
): Promise<void> {
  if (await readIndex(core, keys, loader, gone)) {
    if (await readTail(core, loader)) {
      await readTimedFrom(core, loader, await readTimedFiles(core, keys));
      core.hasForeignIndex = !core.lastsKnown;
      if (!core.lastsKnown) await findLasts(core, loader);
      if (core.parts.committer.afterCrash)
        core.msgIdsFrom = await findFirstWithId(core, new IndexFiles(core.parts, keys));
      return;
    }
    const { lastSequence, lastHi, lastLo } = core;
    const present = [...core.blocks];
    core.reset();
    core.prior = { lastSequence, lastHi, lastLo, missing: [], present, isCurrent: true };
  }
  await new Rebuild(core, keys, gone).run();
}

/** Finds the segments of the last block, so that it can be appended to. Resolves with false if it is damaged. */
async function readTail(core: StoreCore, loader: Loader): Promise<boolean> {
  const last = core.blocks[core.blocks.length - 1] as Block;
  await loader.completeTable(last);
  // Nothing is added in plain text to an encrypted stream.
  const lacksKey = core.parts.encryption !== undefined && last.cipher === undefined;
  if (last.fileSize >= 0 || lacksKey) last.close();
  return last.segments.every((segment) => segment?.bad === undefined);
}

/**
 * When the stream begins to allow TTLs, those of messages copied from other streams apply too. Messages whose TTL cannot be read now
 * are kept until a later try.
 */
export async function readMissingTtls(
  core: StoreCore,
  loader: Loader,
  retry: Pick<Chore, 'retryLater'>,
): Promise<void> {
  if (!core.timed.lacksTtls) return;
  try {
    await readTimedFrom(core, loader, { ttls: 1, schedules: 0 });
    core.timed.lacksTtls = false;
  } catch (error) {
    core.listener.onLimitsStalled?.(core.parts.path, error as Error);
    retry.retryLater();
  }
  core.changes++;
  core.listener.onCommitted();
}

/** Reads from the headers the TTLs and schedules that the side files do not have. */
async function readTimedFrom(core: StoreCore, loader: Loader, from: TimedFrom): Promise<void> {
  if (from.ttls === 0 && from.schedules === 0) return;
  const start = Math.min(from.ttls || from.schedules, from.schedules || from.ttls);
  for (const block of core.blocks.slice(core.blockFrom(start))) {
    const ttls = from.ttls > 0 && block.ttls > 0;
    // A rebuild does not count the schedules of a block, and any later message can end a schedule.
    const schedules = from.schedules > 0 && block.lastSequence >= from.schedules;
    if (block.removed || (!ttls && !schedules)) continue;
    await loader.eachSegment(block, (segment) => {
      readTimedIn(core, block, segment, from);
    });
  }
}

function readTimedIn(core: StoreCore, block: Block, segment: Segment, from: TimedFrom): void {
  for (let i = 0; i < segment.count; i++) {
    const at = segment.offsets[i] as number;
    const sequence = sequenceAt(segment.view, at);
    if (!block.holds(sequence)) continue;
    const header = headerOf(segment, at);
    if (header === undefined) continue;
    const hi = timeHiAt(segment.view, at);
    const lo = timeLoAt(segment.view, at);
    core.timed.recover(core, sequence, subjectOf(segment, at), header, hi, lo, {
      ttls: from.ttls > 0 && sequence >= from.ttls,
      schedules: from.schedules > 0 && sequence >= from.schedules,
    });
  }
}

/**
 * Finds the last sequence of each subject, reading backwards from the last block until all are known. If the stream keeps
 * a history per subject, it reads all blocks and records every message of each subject.
 */
async function findLasts(core: StoreCore, loader: Loader): Promise<void> {
  const { subjects } = core;
  const { index } = subjects;
  const isHistory = subjects.isListedAtStart(core.bytes);
  let unknown = isHistory ? Number.POSITIVE_INFINITY : index.size;
  for (let i = core.blocks.length - 1; i >= 0 && unknown > 0; i--) {
    const block = core.blocks[i] as Block;
    if (block.msgs === 0) continue;
    await loader.eachSegment(block, (segment) => {
      for (let n = 0; n < segment.count; n++) {
        const sequence = segment.sequenceOf(n);
        if (!block.holds(sequence)) continue;
        const entry = segment.entryOf(n, index);
        if (entry < 0) continue;
        const known = index.lastSequence(entry);
        if (known === 0) unknown--;
        if (isHistory) subjects.found(entry, sequence, segment.sizeOf(n));
        else if (sequence > known) subjects.learnLast(entry, sequence, segment.sizeOf(n));
      }
    });
  }
}
