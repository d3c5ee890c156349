/**
 * Brings the small files that a meta.key seals to the next one: meta.inf, o.dat, index.db and sched.db. Each is replaced
 * in one step, and shows by itself which key has sealed it, so all of this can be repeated.
 */
import { HighwayKey } from '../../codec/highway-hash.ts';
import type { Random } from '../../platform/clock.ts';
import type { Disk } from '../../platform/disk.ts';
import { readIfThere } from '../../platform/files/read-if-there.ts';
import { replaceFile } from '../../platform/files/replace-file.ts';
import { commitAlone } from '../commit/commit-alone.ts';
import { filePermissions } from '../file/store-parts.ts';
import { unfinishedKey } from '../file/unfinished-note.ts';
import type { StoreKey } from '../format/cipher.ts';
import { closeIndexDb, openIndexDb } from '../format/index-db.ts';
import { metaSum, stagedSuffix, storeNames } from '../format/meta-files.ts';
import { openSchedulesDb, sealSchedulesDb } from '../format/schedules.ts';
import type { KeyedFolder } from './keyed-folder.ts';
import { type ConversionParts, unlessMalformed } from './keyring.ts';
import { isPlainConsumerState, isPlainDefinition, isPlainIndex } from './plain-files.ts';

export interface ResealParts {
  readonly disk: Disk;
  readonly random: Random;
  readonly folder: KeyedFolder;
  /** Undefined: the folder was plain. */
  readonly old: StoreKey | undefined;
  readonly next: StoreKey;
}

/** `done`: the next key has sealed it. `damaged`: no key opens it, and it is not plain. */
function reseal(
  { old, next, random }: ResealParts,
  bytes: Buffer,
  isPlain: (bytes: Buffer) => boolean,
): Buffer | 'done' | 'damaged' {
  if (unlessMalformed(() => next.open(bytes)) !== undefined) return 'done';
  const opened = old && unlessMalformed(() => old.open(bytes));
  if (opened === undefined && old !== undefined && !isPlain(bytes)) return 'damaged';
  return next.seal(opened ?? bytes, random);
}

/** meta.sum changes with it: a staged meta.inf says that the sum is to be its own. A sum that was wrong stays wrong. */
export async function resealDefinition(parts: ResealParts): Promise<void> {
  const { disk, folder } = parts;
  const path = `${folder.directory}/${storeNames.meta}`;
  const sumPath = `${folder.directory}/${storeNames.sum}`;
  let staged = await readIfThere(disk, path + stagedSuffix);
  if (staged === undefined) {
    const meta = await readIfThere(disk, path);
    if (meta === undefined) return;
    const sealed = reseal(parts, meta, isPlainDefinition);
    if (typeof sealed === 'string') return;
    const isWhole = (await readIfThere(disk, sumPath))?.equals(metaSum(folder.name, meta)) === true;
    await replaceFile(disk, isWhole ? path + stagedSuffix : path, sealed, filePermissions);
    if (!isWhole) return;
    staged = sealed;
  }
  await replaceFile(disk, sumPath, metaSum(folder.name, staged), filePermissions);
  await disk.rename(path + stagedSuffix, path);
  await disk.syncDirectory(folder.directory);
}

export async function resealConsumerState(parts: ResealParts): Promise<void> {
  const path = `${parts.folder.directory}/${storeNames.consumerState}`;
  const state = await readIfThere(parts.disk, path);
  // An empty one is that of an untouched consumer, with any key.
  if (state === undefined || state.length === 0) return;
  const sealed = reseal(parts, state, isPlainConsumerState);
  if (typeof sealed !== 'string') await replaceFile(parts.disk, path, sealed, filePermissions);
}

/** It is kept, not rebuilt: it knows what limits have removed, and which blocks there should be. */
export async function resealIndex(parts: ResealParts, directory: string): Promise<void> {
  const { disk, folder } = parts;
  const path = `${directory}/${storeNames.index}`;
  const file = await readIfThere(disk, path);
  if (file === undefined) return;
  const hashKey = HighwayKey.from(folder.name);
  const content = unlessMalformed(() => openIndexDb(hashKey, file));
  const sealed = content === undefined ? 'damaged' : reseal(parts, content, isPlainIndex);
  if (sealed === 'damaged') await removeUseless(disk, directory, path);
  else if (sealed !== 'done') {
    await replaceFile(disk, path, Buffer.concat(closeIndexDb(hashKey, [sealed])), filePermissions);
  }
}

export async function resealSchedules(parts: ResealParts, directory: string): Promise<void> {
  const { disk, old, next, random } = parts;
  const path = `${directory}/${storeNames.schedules}`;
  const file = await readIfThere(disk, path);
  if (file === undefined) return;
  const plain = openSchedulesDb(file, next) ?? openSchedulesDb(file, old);
  if (plain === undefined) await removeUseless(disk, directory, path);
  else await replaceFile(disk, path, sealSchedulesDb(plain, next, random), filePermissions);
}

/** The journal's notes of the purges and limits that a crash has interrupted are sealed like these files. */
export async function resealUnfinished(
  parts: ResealParts,
  journal: ConversionParts['journal'],
): Promise<void> {
  if (journal === undefined) return;
  const key = unfinishedKey(parts.folder.directory.slice(journal.directory.length + 1));
  const notes = journal.committer.takeNotes(key).map((note) => {
    const sealed = reseal(parts, note, () => false);
    return typeof sealed === 'string' ? note : sealed;
  });
  if (notes.length === 0) return;
  await commitAlone(journal.committer, (batch) => {
    batch.voidNotes(key);
    for (const note of notes) batch.note(key, note);
  });
}

/** The store would pass it over and read the blocks, and what is left of it may be plain. */
async function removeUseless(disk: Disk, directory: string, path: string): Promise<void> {
  await disk.unlink(path);
  await disk.syncDirectory(directory);
}
