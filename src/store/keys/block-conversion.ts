/**
 * Brings the message blocks of one directory to a key and a cipher. Their bytes are not interpreted: compressed and
 * damaged blocks stay what they are, and every position in them holds.
 *
 * For another key only the key file is replaced. A plain block, or one of the other cipher, is written again, and then
 * two files must change as one:
 *
 * 1. `<n>.blk.next` is written, and is durable.
 * 2. `<n>.key.next` appears. From here on a start goes forward; before, it drops the staged block.
 * 3. The block takes its name, and after that the key.
 */
import type { Disk, FileHandle } from '../../platform/disk.ts';
import { readIfThere, removeIfThere } from '../../platform/files/read-if-there.ts';
import { replaceFile } from '../../platform/files/replace-file.ts';
import { writeAll } from '../commit/write-all.ts';
import { filePermissions } from '../file/store-parts.ts';
import { keyContexts, type StoreKey } from '../format/cipher.ts';
import {
  blockFileName,
  blockKeyFileName,
  blockNumber,
  stagedSuffix,
} from '../format/meta-files.ts';
import { eachConcurrently } from './each-concurrently.ts';
import { type KeyedFolder, listFolder } from './keyed-folder.ts';
import {
  type ConversionParts,
  isSameSealing,
  type KeyScope,
  nextKey,
  openWithAnyKey,
  type Sealing,
} from './keyring.ts';
import { blockContent } from './plain-files.ts';

const keyFilesTogether = 8;
const pieceBytes = 256 << 10;

export interface BlockConversionParts extends ConversionParts {
  readonly folder: KeyedFolder;
  /** With the blocks. */
  readonly directory: string;
  readonly target: Sealing;
  /** The folder has no meta.key yet, so a block without a key file is plain, whatever it looks like. */
  readonly wasPlain: boolean;
}

/** Blocks that no configured key opens stay as they are; the store reports them. Rejects with the error of the disk. */
export async function convertBlocks(parts: BlockConversionParts): Promise<void> {
  const { disk, directory } = parts;
  await settleStaged(disk, directory);
  const names = await listFolder(disk, directory);
  await removeLoneKeys(disk, directory, names);
  const numbers = names.flatMap((name) => blockNumber(name) ?? []);
  // One block at a time, so that the disk needs room for one.
  let rewriting = Promise.resolve();
  const inTurn = (rewrite: () => Promise<void>): Promise<void> => {
    rewriting = rewriting.then(rewrite);
    return rewriting;
  };
  await eachConcurrently(numbers, keyFilesTogether, async (number) => {
    const path = `${directory}/${blockKeyFileName(number)}`;
    const file = await readIfThere(disk, path);
    if (file === undefined) {
      if (await isPlain(parts, number)) await inTurn(() => rewriteBlock(parts, number, undefined));
      return;
    }
    const scope = scopeOf(parts.folder, number);
    const old = openWithAnyKey(parts.keys, scope, file);
    if (old === undefined || isSameSealing(old.sealing, parts.target)) return;
    if (old.sealing.cipher === parts.target.cipher) {
      const next = nextKey(old.storeKey, parts.target, scope, parts.random);
      await replaceFile(disk, path, next.file, filePermissions);
    } else await inTurn(() => rewriteBlock(parts, number, old.storeKey));
  });
}

function scopeOf({ account, name }: KeyedFolder, number: number): KeyScope {
  return { account, context: keyContexts.block(name, number) };
}

async function isPlain(parts: BlockConversionParts, number: number): Promise<boolean> {
  const path = `${parts.directory}/${blockFileName(number)}`;
  return parts.wasPlain || (await blockContent(parts.disk, path)) !== 'unknown';
}

/** Ends what an earlier start has begun. */
async function settleStaged(disk: Disk, directory: string): Promise<void> {
  // After a kill, what is seen here need not be durable yet.
  await disk.syncDirectory(directory);
  const names = new Set(await listFolder(disk, directory));
  for (const name of names) {
    const number = blockNumber(name);
    if (number === undefined) continue;
    if (names.has(blockKeyFileName(number) + stagedSuffix)) await install(disk, directory, number);
    else if (names.has(name + stagedSuffix))
      await disk.unlink(`${directory}/${name}${stagedSuffix}`);
  }
}

/** A key file may outlive its block. */
async function removeLoneKeys(
  disk: Disk,
  directory: string,
  names: readonly string[],
): Promise<void> {
  const all = new Set(names);
  for (const name of names) {
    const isLone = /^\d+\.key$/.test(name) && !all.has(name.replace('.key', '.blk'));
    if (isLone) await removeIfThere(disk, `${directory}/${name}`);
  }
}

async function rewriteBlock(
  { disk, random, directory, folder, target }: BlockConversionParts,
  number: number,
  old: StoreKey | undefined,
): Promise<void> {
  const block = `${directory}/${blockFileName(number)}`;
  const next = nextKey(old, target, scopeOf(folder, number), random);
  try {
    await withFile(disk.open(block, 'r'), (from) =>
      withFile(disk.open(block + stagedSuffix, 'w', filePermissions), (to) =>
        copyEncrypted(from, to, old, next.key),
      ),
    );
  } catch (error) {
    // On a full disk it takes room that others need.
    await disk.unlink(block + stagedSuffix).catch(() => {});
    throw error;
  }
  await disk.syncDirectory(directory);
  const stagedKey = `${directory}/${blockKeyFileName(number)}${stagedSuffix}`;
  await replaceFile(disk, stagedKey, next.file, filePermissions);
  await install(disk, directory, number);
}

async function install(disk: Disk, directory: string, number: number): Promise<void> {
  for (const name of [blockFileName(number), blockKeyFileName(number)]) {
    const path = `${directory}/${name}`;
    if ((await disk.stat(path + stagedSuffix)) === undefined) continue;
    await disk.rename(path + stagedSuffix, path);
    await disk.syncDirectory(directory);
  }
}

async function copyEncrypted(
  from: FileHandle,
  to: FileHandle,
  old: StoreKey | undefined,
  next: StoreKey,
): Promise<void> {
  const ciphers = [old?.blockCipher(), next.blockCipher()];
  const size = await from.size();
  const buffer = Buffer.allocUnsafeSlow(Math.min(pieceBytes, size));
  for (let position = 0; position < size;) {
    const piece = buffer.subarray(0, await from.read(buffer, 0, buffer.length, position));
    if (piece.length === 0) throw new Error('a block ends before its size');
    for (const cipher of ciphers) cipher?.apply(piece, position);
    await writeAll(to, piece, position);
    position += piece.length;
  }
  await to.sync();
}

async function withFile(
  opening: Promise<FileHandle>,
  work: (handle: FileHandle) => Promise<void>,
): Promise<void> {
  const handle = await opening;
  try {
    await work(handle);
  } finally {
    await handle.close();
  }
}
