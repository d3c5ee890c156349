/**
 * Writes the batches of a journal to the files again, in order: bytes to their positions, and small files as a whole.
 * Entries for a file that a later batch has retired are left out. A file with an extent is cut there. Then the files
 * and their directories are synced. Doing all this twice changes nothing.
 *
 * If a file is missing and the journal does not have all of it, it was deleted: the file goes first, and a later batch
 * says so. The same holds for a file whose directory is missing.
 */
import { dirname } from 'node:path';
import { removeIfThere } from '../../platform/files/read-if-there.ts';
import { allFiles } from './each-file.ts';
import type { FileAccess } from './file-access.ts';
import { entryKinds, type JournalBatch, type JournalEntry } from './journal-format.ts';
import { PathMap } from './path-map.ts';
import { isOutOfSpace, writeAll } from './write-all.ts';

const slash = 47;

export interface Replayed {
  /** Files that were written. */
  readonly files: number;
  /** The notes that were not dropped, by key, in order. */
  readonly notes: Map<string, Buffer[]>;
  /** Files that could not be written because the disk is full, with their journal entries. */
  readonly refused: ReadonlyMap<string, readonly JournalEntry[]>;
  /** Describes the files that have less data than they should. */
  readonly errors: string[];
}

/**
 * Rejects with any error of the disk except a full disk. The caller must then assume that nothing was done, and may try
 * again.
 */
export async function replay(
  access: FileAccess,
  batches: readonly JournalBatch[],
): Promise<Replayed> {
  const { files, notes } = gather(batches);
  const synced = batches.every(({ unsynced }) => !unsynced);
  const errors: string[] = [];
  let removed = 0;
  const refused = new Map<string, readonly JournalEntry[]>();
  // A killed process may not have synced the directories that it made, including that of the journal.
  const directories = new Set([access.directory]);
  await allFiles([...files], async ([path, entries]) => {
    const absolute = `${access.directory}/${path}`;
    const directory = dirname(absolute);
    if (await isRemoved(access, absolute, entries)) {
      removed++;
      return;
    }
    for (const step of access.directoriesDownTo(directory)) directories.add(step);
    const end = endOf(entries);
    // Nothing of it was committed.
    if (end === 0) await removeIfThere(access.disk, absolute);
    else if (synced && end !== undefined && !(await reaches(access, absolute, entries, end))) {
      errors.push(`${path} is shorter than the journal says`);
    }
    if (end === 0) return;
    try {
      await redo(access, absolute, entries, end);
    } catch (error) {
      if (!isOutOfSpace(error)) throw error;
      refused.set(path, entries);
    }
  });
  await allFiles([...directories], (directory) => access.disk.syncDirectory(directory));
  return { files: files.size - removed, refused, notes, errors };
}

async function isRemoved(
  { disk }: FileAccess,
  absolute: string,
  entries: readonly JournalEntry[],
): Promise<boolean> {
  if ((await disk.stat(absolute)) !== undefined) return false;
  return !isWhole(entries) || (await disk.stat(dirname(absolute)))?.isDirectory !== true;
}

/** Whether the journal has everything of a file, from its first byte on. */
function isWhole(entries: readonly JournalEntry[]): boolean {
  let end = 0;
  for (const { kind, position, bytes } of entries) {
    if (kind === entryKinds.replace) end = bytes.length;
    else if (position > end) return false;
    else if (kind === entryKinds.extent) end = position;
    else end = Math.max(end, position + bytes.length);
  }
  return true;
}

/** Collects the records that are not void, for each file and for each key. */
export function gather(batches: readonly JournalBatch[]): {
  readonly files: Map<string, JournalEntry[]>;
  readonly notes: Map<string, Buffer[]>;
} {
  const files = new Map<string, JournalEntry[]>();
  const notes = new Map<string, Buffer[]>();
  const seen = new PathMap<true>();
  for (const { entries } of batches) for (const entry of entries) take(entry, files, notes, seen);
  return { files, notes };
}

function take(
  entry: JournalEntry,
  files: Map<string, JournalEntry[]>,
  notes: Map<string, Buffer[]>,
  seen: PathMap<true>,
): void {
  const { kind, path } = entry;
  if (!seen.get(path)) seen.set(path, true);
  if (kind === entryKinds.write || kind === entryKinds.extent) listOf(files, path).push(entry);
  else if (kind === entryKinds.replace) files.set(path, [entry]);
  else if (kind === entryKinds.retire) files.delete(path);
  else if (kind === entryKinds.retireTree) {
    for (const known of seen.inside(path))
      for (const map of [files, notes, seen]) map.delete(known);
  } else if (kind === entryKinds.note) listOf(notes, path).push(entry.bytes);
  else if (kind === entryKinds.dropNotes) notes.delete(path);
}

/** Whether a path is the tree's, or below it. */
export function isInside(path: string, tree: string): boolean {
  if (!path.startsWith(tree)) return false;
  return path.length === tree.length || path.charCodeAt(tree.length) === slash;
}

export function noteEntries(notes: ReadonlyMap<string, readonly Buffer[]>): JournalEntry[] {
  const entries: JournalEntry[] = [];
  for (const [path, list] of notes) {
    for (const bytes of list) entries.push({ kind: entryKinds.note, path, position: 0, bytes });
  }
  return entries;
}

export function listOf<T>(map: Map<string, T[]>, key: string): T[] {
  let list = map.get(key);
  if (list === undefined) {
    list = [];
    map.set(key, list);
  }
  return list;
}

/** Where a file ends, if the journal says so. */
export function endOf(entries: readonly JournalEntry[]): number | undefined {
  let end: number | undefined;
  for (const { kind, position, bytes } of entries) {
    if (kind === entryKinds.extent) end = position;
    else if (end !== undefined) end = Math.max(end, position + bytes.length);
  }
  return end;
}

/** Whether the file contains the bytes that were written to it directly, bypassing the journal. */
async function reaches(
  access: FileAccess,
  absolute: string,
  entries: readonly JournalEntry[],
  end: number,
): Promise<boolean> {
  let size = (await access.disk.stat(absolute))?.size ?? 0;
  for (const { kind, position, bytes } of entries) {
    if (kind !== entryKinds.extent) size = Math.max(size, position + bytes.length);
  }
  return size >= end;
}

/** Writes the entries of one file, truncates it at `end`, and syncs it. The caller syncs its directory. */
export async function redo(
  access: FileAccess,
  absolute: string,
  entries: readonly JournalEntry[],
  end?: number,
): Promise<void> {
  let rest = entries;
  const [first] = entries;
  if (first !== undefined && first.kind === entryKinds.replace) {
    await access.replace(absolute, first.bytes);
    rest = entries.slice(1);
  }
  await access.open.use(
    absolute,
    () => {},
    async (handle) => {
      for (const { position, bytes } of rest) await writeAll(handle, bytes, position);
      if (end !== undefined && (await handle.size()) > end) await handle.truncate(end);
      await handle.sync();
    },
  );
}
