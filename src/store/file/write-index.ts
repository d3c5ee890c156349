/**
 * Writes the state of a store beside its blocks: index.db with thw.db and sched.db, as nats-server has them, and our
 * companion. index-file.ts reads them.
 *
 * The files show one moment (state-encoder.ts). Nothing replaces the old files before the new index.db and its companion
 * are complete.
 */

import { HighwayKey } from '../../codec/highway-hash.ts';
import { replaceFile } from '../../platform/files/replace-file.ts';
import { withTrailer } from '../format/checksum-trailer.ts';
import { encodeHashWheel } from '../format/hash-wheel.ts';
import { storeNames } from '../format/meta-files.ts';
import { encodeSchedulesDb, sealSchedulesDb } from '../format/schedules.ts';
import type { Block } from './block.ts';
import { HashedFile } from './hashed-file.ts';
import { companionKey, companionName, encodeCompanionHead } from './index-companion.ts';
import { checksumBytes, noChecksum, pathBesideBlocks } from './index-file.ts';
import type { Loader } from './loader.ts';
import { StateEncoder, writtenBlocks } from './state-encoder.ts';
import type { StoreCore } from './store-core.ts';
import type { StoreKeys } from './store-keys.ts';
import { filePermissions } from './store-parts.ts';

/** These take about a millisecond. */
const summedPerTurn = 50_000;

/** Resolves with the number of changes that the files show. Undefined: nothing was written, and it may work later. */
export async function writeIndex(
  core: StoreCore,
  keys: StoreKeys,
  loader: Loader,
): Promise<number | undefined> {
  await learnCachedSums(core);
  for (const block of [...core.blocks]) {
    if (block.removed || block.settleFirstTime()) continue;
    await loader.load(block, block.firstSequence).catch(() => {});
    // The next loads may push the segment out of the cache.
    block.settleFirstTime();
  }
  const last = writtenBlocks(core).pop();
  if (last === undefined || !core.blocks.every((block) => block.settleFirstTime()))
    return undefined;
  if (!core.guard.trustsState()) return undefined;
  const { changes } = core;
  const sides = sideFiles(core, keys);
  const encoder = new StateEncoder(core);
  try {
    const plain = encoder.indexPieces(await lastChecksum(last, loader));
    const index = keys.meta?.sealEach(plain, core.parts.random) ?? plain;
    return (await writeFiles(core, encoder, index, sides)) ? changes : undefined;
  } finally {
    encoder.close();
  }
}

/** The other segments gave their sums when they left the cache. */
async function learnCachedSums({ blocks, turns }: StoreCore): Promise<void> {
  let records = 0;
  for (const block of [...blocks]) {
    for (const segment of block.segments) {
      if (segment === undefined) continue;
      block.learnSums(segment);
      records += segment.count;
    }
    if (records < summedPerTurn) continue;
    records = 0;
    await turns.next();
  }
}

async function writeFiles(
  core: StoreCore,
  encoder: StateEncoder,
  pieces: Iterable<Buffer>,
  sides: readonly [string, Buffer][],
): Promise<boolean> {
  const { name, disk, committer } = core.parts;
  const fileOf = (fileName: string, key: HighwayKey): HashedFile =>
    new HashedFile(disk, pathBesideBlocks(core, fileName), key, core.turns);
  const index = fileOf(storeNames.index, HighwayKey.from(name));
  const companion = fileOf(companionName, companionKey(name));
  try {
    const hash = await index.write(pieces);
    if (!encoder.isValid) return false;
    await companion.write([encodeCompanionHead(hash), ...encoder.companionPieces()]);
    // The index must not describe changes that are not yet durable in the blocks.
    await committer.whenDurable?.();
    await companion.install();
    for (const [side, bytes] of sides) {
      await replaceFile(disk, pathBesideBlocks(core, side), bytes, filePermissions);
    }
    await index.install();
    return true;
  } finally {
    await index.discard();
    await companion.discard();
  }
}

/** The last bytes that are committed to a block at the moment of the call. */
async function lastChecksum(block: Block, loader: Loader): Promise<Buffer> {
  const end = block.fileSize >= 0 ? block.fileSize : block.appliedSize;
  if (end < checksumBytes) return noChecksum;
  const segment = block.segments.at(-1);
  if (segment?.end !== block.appliedSize || segment.used < checksumBytes || block.fileSize >= 0)
    return loader.read(block, end - checksumBytes, checksumBytes);
  return Buffer.from(segment.buffer.subarray(segment.used - checksumBytes, segment.used));
}

function sideFiles(core: StoreCore, keys: StoreKeys): [string, Buffer][] {
  const { config, timed } = core;
  const stamp = core.lastSequence + 1;
  const files: [string, Buffer][] = [];
  // Without the file, a start reads the TTLs from the messages.
  if (config.allowMsgTtl && !timed.lacksTtls)
    files.push([storeNames.ttls, withTrailer(encodeHashWheel(timed.wheel, stamp))]);
  if (config.allowMsgSchedules) {
    const plain = encodeSchedulesDb({ stamp, entries: timed.schedules.entries() });
    files.push([
      storeNames.schedules,
      sealSchedulesDb(withTrailer(plain), keys.meta, core.parts.random),
    ]);
  }
  return files;
}
