/**
 * Compares the folder of a stream, consumer or Raft group with what a journal has for it, after another server has had the store.
 *
 * A file that only tnatsd has written has the journal's bytes as far as it reaches. Where the two have no bytes in common, it is
 * older than the journal. Anything else counts as a change. This needs no key.
 */
import { basename, dirname } from 'node:path';
import type { Disk } from '../../platform/disk.ts';
import { namesIn, readIfThere } from '../../platform/files/read-if-there.ts';
import { blockFileName, blockNumber, storeNames } from '../format/meta-files.ts';
import { entryKinds, type JournalEntry, noBytes } from './journal-format.ts';
import { endOf } from './replay.ts';

export interface LeftJournal {
  readonly disk: Disk;
  /** The store directory, to which all other paths are relative. */
  readonly directory: string;
  /** When the journal was last written, by the clock of the file system. */
  readonly writtenMs: number;
  /** The entries that count, by path. */
  readonly files: ReadonlyMap<string, readonly JournalEntry[]>;
  /** Every content that the journal has for each small file, including those that later ones replace. */
  readonly versions: ReadonlyMap<string, readonly Buffer[]>;
}

/** Whether the other server has written one of these small files of a folder. */
export async function hasForeignFile(
  journal: LeftJournal,
  folder: string,
  names: readonly string[],
): Promise<boolean> {
  for (const name of names) {
    const path = `${folder}/${name}`;
    if (!(await isNewer(journal, path))) continue;
    const file = await contentOf(journal, path);
    if (file.length > 0 && !journal.versions.get(path)?.some((one) => one.equals(file)))
      return true;
  }
  return false;
}

/** Whether it has changed the blocks of a stream or a Raft log. `paths` are the journal's files in that folder. */
export async function hasForeignBlocks(
  journal: LeftJournal,
  folder: string,
  paths: readonly string[],
): Promise<boolean> {
  const messages = `${folder}/${storeNames.messages}`;
  const written = numbersOf(paths.filter((path) => dirname(path) === messages));
  const last = await lastBlock(journal, messages);
  // Without messages, only its definition shows that a stream was deleted and created again.
  if (last === 0 && (await hasForeignFile(journal, folder, [storeNames.meta]))) return true;
  if (written.length > 0 && last > Math.max(...written)) return true;
  for (const number of new Set([...written, last])) {
    if (await isForeignBlock(journal, `${messages}/${blockFileName(number)}`, number >= last))
      return true;
  }
  return false;
}

/** Whether the journal has bytes for this file that are not in it. */
export async function lacksBytes(journal: LeftJournal, path: string): Promise<boolean> {
  const file = await contentOf(journal, path);
  const entries = journal.files.get(path) ?? [];
  return !agrees(file, entries) || reachOf(entries) > file.length;
}

export async function contentOf({ disk, directory }: LeftJournal, path: string): Promise<Buffer> {
  return (await readIfThere(disk, `${directory}/${path}`)) ?? noBytes;
}

async function isForeignBlock(
  journal: LeftJournal,
  path: string,
  isLast: boolean,
): Promise<boolean> {
  const entries = journal.files.get(path);
  if (entries === undefined) return isNewer(journal, path);
  const file = await contentOf(journal, path);
  // Limits remove old blocks, and a replay passes over those.
  if (file.length === 0 && !isLast) return false;
  if (!agrees(file, entries) || leavesGap(file, entries)) return true;
  if (isLast && file.length > reachOf(entries)) return true;
  const overlaps = entries.some(
    ({ position, bytes }) => bytes.length > 0 && position < file.length,
  );
  return file.length > 0 && !overlaps && isNewer(journal, path);
}

/** Whether a replay would leave all bytes that the file has as they are. */
function agrees(file: Buffer, entries: readonly JournalEntry[]): boolean {
  const replayed = Buffer.from(file);
  for (const { position, bytes } of entries) bytes.copy(replayed, position);
  return replayed.equals(file);
}

function leavesGap(file: Buffer, entries: readonly JournalEntry[]): boolean {
  let end = file.length;
  for (const { kind, position, bytes } of entries) {
    if (position > end) return true;
    if (kind === entryKinds.write) end = Math.max(end, position + bytes.length);
  }
  return false;
}

function reachOf(entries: readonly JournalEntry[]): number {
  return (
    endOf(entries) ??
    entries.reduce((end, one) => Math.max(end, one.position + one.bytes.length), 0)
  );
}

async function isNewer(
  { disk, directory, writtenMs }: LeftJournal,
  path: string,
): Promise<boolean> {
  return ((await disk.stat(`${directory}/${path}`))?.mtimeMs ?? 0) > writtenMs;
}

/** The number of the last block with content, or 0. nats-server may add an empty one merely by opening a stream. */
async function lastBlock({ disk, directory }: LeftJournal, messages: string): Promise<number> {
  const folder = `${directory}/${messages}`;
  for (const number of numbersOf(await namesIn(disk, folder)).sort((a, b) => b - a)) {
    if ((await disk.stat(`${folder}/${blockFileName(number)}`))?.size) return number;
  }
  return 0;
}

export function numbersOf(paths: readonly string[]): number[] {
  return paths.flatMap((path) => blockNumber(basename(path)) ?? []);
}
