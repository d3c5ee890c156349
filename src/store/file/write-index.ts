/**
 * Writes the state of a store beside its blocks: index.db with thw.db and sched.db, as nats-server has them, and our
 * companion. index-file.ts reads them.
 *
 * The files must show one moment. With few subjects they are encoded at once, so that a busy stream gets them too. With many
 * they are encoded and written piece by piece, and given up if the stream changes meanwhile. Nothing replaces the old files
 * before the new index.db and its companion are complete.
 */

import { HighwayKey } from '../../codec/highway-hash.ts';
import { replaceFile } from '../../platform/files/replace-file.ts';
import { encodeHashWheel } from '../format/hash-wheel.ts';
import { type IndexBlock, IndexDbEncoder, type IndexState } from '../format/index-db.ts';
import { storeNames } from '../format/meta-files.ts';
import { encodeSchedulesDb, sealSchedulesDb } from '../format/schedules.ts';
import { storeSizes } from '../sizes.ts';
import type { Block } from './block.ts';
import { HashedFile } from './hashed-file.ts';
import {
  companionKey,
  companionName,
  encodeCompanion,
  encodeCompanionHead,
} from './index-companion.ts';
import { checksumBytes, noChecksum, pathBesideBlocks } from './index-file.ts';
import type { Loader } from './loader.ts';
import type { StoreCore } from './store-core.ts';
import type { StoreKeys } from './store-keys.ts';
import { filePermissions } from './store-parts.ts';

/** What is to be written. Pieces are encoded when they are asked for, which is allowed while `isCurrent` says so. */
interface Contents {
  readonly index: Iterable<Buffer>;
  readonly companion: Iterable<Buffer>;
  readonly sides: readonly [string, Buffer][];
  readonly isCurrent: () => boolean;
}

/** A block that nothing was written to yet has no file. */
function writtenBlocks(core: StoreCore): Block[] {
  return core.blocks.filter((block) => block.size > 0);
}

/** Writes all of it, as the state is now. False, and nothing written, when the state changed too early. */
export async function writeIndex(
  core: StoreCore,
  keys: StoreKeys,
  loader: Loader,
): Promise<boolean> {
  const last = writtenBlocks(core).pop();
  if (last === undefined) return false;
  for (const block of [...core.blocks]) {
    if (!block.removed && !core.settleFirstTime(block)) {
      await loader.load(block, block.firstSequence).catch(() => {});
    }
  }
  const { changes } = core;
  const checksum = await lastChecksum(last, loader);
  if (core.changes !== changes || last.appliedSize !== last.size) return false;
  if (writtenBlocks(core).pop() !== last) return false;
  if (!core.blocks.every((block) => core.settleFirstTime(block))) return false;
  return writeFiles(core, contentsOf(core, keys, checksum));
}

function contentsOf(core: StoreCore, keys: StoreKeys, checksum: Buffer): Contents {
  const rows = core.turns.share;
  const plain = encodeIndex(core, checksum, rows);
  const index = keys.meta?.sealEach(plain, core.parts.random) ?? plain;
  const companion = encodeCompanion(core, writtenBlocks(core), rows);
  const sides = sideFiles(core, keys);
  if (core.subjects.size <= storeSizes.indexedAtOnce) {
    return { index: joined(index), companion: joined(companion), sides, isCurrent: () => true };
  }
  const version = versionOf(core);
  return { index, companion, sides, isCurrent: () => versionOf(core) === version };
}

const joined = (pieces: Iterable<Buffer>): Buffer[] => [Buffer.concat([...pieces])];

/** Changes with everything that the files show, and with what is staged. */
function versionOf({ changes, subjects, blocks }: StoreCore): string {
  const last = blocks.at(-1);
  return [changes, subjects.index.tree.version, blocks.length, last?.number, last?.size].join();
}

async function writeFiles(core: StoreCore, contents: Contents): Promise<boolean> {
  const { name, disk, committer } = core.parts;
  const fileOf = (fileName: string, key: HighwayKey): HashedFile =>
    new HashedFile(disk, pathBesideBlocks(core, fileName), key, core.turns);
  const index = fileOf(storeNames.index, HighwayKey.from(name));
  const companion = fileOf(companionName, companionKey(name));
  try {
    const hash = await index.write(contents.index, contents.isCurrent);
    if (hash === undefined) return false;
    const pieces = behind(encodeCompanionHead(hash), contents.companion);
    if ((await companion.write(pieces, contents.isCurrent)) === undefined) return false;
    // It must not know more than the blocks.
    await committer.whenDurable?.();
    await companion.install();
    for (const [side, bytes] of contents.sides) {
      await replaceFile(disk, pathBesideBlocks(core, side), bytes, filePermissions);
    }
    await index.install();
    return true;
  } finally {
    await index.discard();
    await companion.discard();
  }
}

function* behind(head: Buffer, rest: Iterable<Buffer>): Generator<Buffer> {
  yield head;
  yield* rest;
}

async function lastChecksum(block: Block, loader: Loader): Promise<Buffer> {
  if (block.size < checksumBytes) return noChecksum;
  const segment = block.segments[block.segments.length - 1];
  if (segment !== undefined && segment.used >= checksumBytes && segment.end === block.size) {
    return Buffer.from(segment.buffer.subarray(segment.used - checksumBytes, segment.used));
  }
  return loader.read(block, block.fileBytes - checksumBytes, checksumBytes);
}

/** The content, `rows` subjects at a time. */
function* encodeIndex(core: StoreCore, checksum: Buffer, rows: number): Generator<Buffer> {
  const { index } = core.subjects;
  const encoder = new IndexDbEncoder(indexState(core), index.size);
  for (let at = 0; at < index.rows; at += rows) {
    if (at > 0) yield encoder.take();
    encoder.subjectsOf(index, at, rows);
  }
  const blocks = writtenBlocks(core);
  const last = blocks.at(-1) as Block;
  encoder.blocks(blocks.map((block) => indexBlock(core, block, block === last)));
  yield* encoder.finish(last.number, checksum);
}

function indexState(core: StoreCore): IndexState {
  const head = core.msgs > 0 ? core.head : undefined;
  return {
    messages: core.msgs,
    bytes: core.bytes,
    firstSequence: core.firstSequence,
    firstTimeHi: head?.firstHi ?? 0,
    firstTimeLo: head?.firstLo ?? 0,
    lastSequence: core.lastSequence,
    lastTimeHi: core.lastHi,
    lastTimeLo: core.lastLo,
  };
}

function indexBlock(core: StoreCore, block: Block, isLast: boolean): IndexBlock {
  // An empty block stands at the end of what was before it, as nats-server has it.
  const end = isLast ? core.lastSequence : block.lastSequence;
  const last = block.msgs > 0 ? block.lastSequence : end;
  return {
    number: block.number,
    bytes: block.bytes,
    firstSequence: block.msgs > 0 ? block.firstSequence : last + 1,
    firstTimeHi: block.firstHi,
    firstTimeLo: block.firstLo,
    lastSequence: last,
    lastTimeHi: block.lastHi,
    lastTimeLo: block.lastLo,
    deleted: block.msgs > 0 && (block.deleted?.size ?? 0) > 0 ? block.deleted : undefined,
    ttls: block.ttls,
    schedules: block.schedules,
  };
}

function sideFiles(core: StoreCore, keys: StoreKeys): [string, Buffer][] {
  const { config, timed } = core;
  const stamp = core.lastSequence + 1;
  const files: [string, Buffer][] = [];
  if (config.allowMsgTtl) files.push([storeNames.ttls, encodeHashWheel(timed.wheel, stamp)]);
  if (config.allowMsgSchedules) {
    const plain = encodeSchedulesDb({ stamp, entries: timed.schedules.entries() });
    files.push([storeNames.schedules, sealSchedulesDb(plain, keys.meta, core.parts.random)]);
  }
  return files;
}
