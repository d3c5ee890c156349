/**
 * Puts messages back into the blocks of a closed store, which has lost them by damage. Only the blocks that get some are
 * written, each all or nothing. The index goes first, so that the store is found anew from its blocks. `tnatsd.db` stays,
 * because only its sums show a wrong length in a record (length-sums.ts).
 */

import { checkRecord, HighwayKey } from '../../codec/highway-hash.ts';
import { readIfThere, removeIfThere } from '../../platform/files/read-if-there.ts';
import { replaceFile } from '../../platform/files/replace-file.ts';
import { workTurns } from '../../platform/work-turns.ts';
import { isCompressedBlock } from '../format/block-compression.ts';
import { blockFileName, blockKeyFileName, storeNames } from '../format/meta-files.ts';
import { decodeBlockFile, encodeBlockFile } from './block-file.ts';
import { GoneMessages, goneName } from './gone-file.ts';
import { findRecord } from './loader.ts';
import {
  encodeRecord,
  isStubAt,
  kindAt,
  plausibleAt,
  type RecordParts,
  recordKinds,
  recordSize,
  sequenceAt,
  sizeAt,
  viewOf,
} from './record.ts';
import { StoreKeys } from './store-keys.ts';
import { type FileStoreParts, filePermissions } from './store-parts.ts';

export interface RestoredMsg extends RecordParts {
  readonly sequence: number;
}

/** A block of the store as it was open last. */
export interface BlockEnd {
  readonly number: number;
  readonly lastSequence: number;
}

/** `blocks` and `messages` ascending. Rejects with the error of the disk. */
export async function restoreMessages(
  parts: FileStoreParts,
  blocks: readonly BlockEnd[],
  messages: readonly RestoredMsg[],
): Promise<void> {
  const { disk, committer } = parts;
  const folder = `${parts.directory}/${storeNames.messages}`;
  await committer.remove([`${parts.path}/${storeNames.messages}/${storeNames.index}`], async () => {
    await removeIfThere(disk, `${folder}/${storeNames.index}`);
    await disk.syncDirectory(folder);
  });
  const gone = await GoneMessages.read(parts);
  let from = 0;
  for (const block of blocks) {
    let end = from;
    while (
      end < messages.length &&
      (block === blocks.at(-1) || messages[end]!.sequence <= block.lastSequence)
    )
      end++;
    const own = messages.slice(from, end);
    for (const { sequence } of own) gone.restore(block.number, sequence);
    if (own.length > 0) await rewriteBlock(parts, block.number, own);
    from = end;
  }
  if (gone.through === 0) return;
  await committer.retire(`${parts.path}/${storeNames.messages}/${goneName}`);
  await replaceFile(disk, `${folder}/${goneName}`, gone.encode(parts.name), filePermissions);
}

async function rewriteBlock(
  parts: FileStoreParts,
  number: number,
  messages: readonly RestoredMsg[],
): Promise<void> {
  const { disk, committer } = parts;
  const turns = workTurns(parts.scheduler).of(parts.owner ?? '');
  const folder = `${parts.directory}/${storeNames.messages}`;
  const path = `${folder}/${blockFileName(number)}`;
  for (const name of [blockFileName(number), blockKeyFileName(number)]) {
    await committer.retire(`${parts.path}/${storeNames.messages}/${name}`);
  }
  const keys = new StoreKeys(parts);
  const found = await keys.openBlock(number);
  const file = (await readIfThere(disk, path)) ?? Buffer.alloc(0);
  found?.blockCipher().apply(file, 0);
  const plain = isCompressedBlock(file) ? (await decodeBlockFile(file, turns)).plain : file;
  const records = merge(plain, messages, HighwayKey.from(`${parts.name}-${number}`));
  const form = records.some((record) => isStubAt(viewOf(record), 0)) ? 'offloaded' : 'none';
  const { file: merged } = await encodeBlockFile(records, form, undefined, turns);
  const made = found === undefined && file.length === 0 ? keys.newBlock(number) : undefined;
  if (made)
    await replaceFile(disk, `${folder}/${blockKeyFileName(number)}`, made.file, filePermissions);
  (found ?? made?.key)?.blockCipher().apply(merged, 0);
  await replaceFile(disk, path, merged, filePermissions);
}

/** The readable records with the messages in their places, and without any other record of those sequences. */
function merge(plain: Buffer, messages: readonly RestoredMsg[], key: HighwayKey): Buffer[] {
  const view = viewOf(plain);
  const restored = new Set(messages.map(({ sequence }) => sequence));
  const records: Buffer[] = [];
  let next = 0;
  for (const at of recordsIn(plain, key)) {
    const sequence = sequenceAt(view, at);
    const isTombstone = kindAt(view, at) === recordKinds.tombstone;
    while (!isTombstone && next < messages.length && messages[next]!.sequence < sequence) {
      records.push(recordOf(messages[next++]!, key));
    }
    if (!restored.has(sequence)) records.push(plain.subarray(at, at + sizeAt(view, at)));
  }
  return [...records, ...messages.slice(next).map((msg) => recordOf(msg, key))];
}

function* recordsIn(plain: Buffer, key: HighwayKey): Generator<number> {
  const view = viewOf(plain);
  for (let at = 0; at < plain.length; at += sizeAt(view, at)) {
    if (!plausibleAt(view, at, plain.length) || !checkRecord(key, plain, at, sizeAt(view, at))) {
      const skipped = findRecord(plain.subarray(at + 1), key);
      if (skipped < 0) return;
      at += 1 + skipped;
    }
    yield at;
  }
}

function recordOf(msg: RestoredMsg, key: HighwayKey): Buffer {
  const size = recordSize(msg.subject.length, msg.header?.length ?? 0, msg.payload.length);
  const buffer = Buffer.allocUnsafe(size);
  encodeRecord({ buffer, view: viewOf(buffer) }, 0, size, msg.sequence, msg, key);
  return buffer;
}
