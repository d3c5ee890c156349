import { dirname } from 'node:path';
import { FewAtATime } from '../../base/few-at-a-time.ts';
import type { Disk } from '../../platform/disk.ts';
import { unfinishedSuffix } from '../../platform/files/replace-file.ts';
import type { JournalEntry } from './journal-format.ts';
import type { JournaledFile } from './journaled-file.ts';
import {
  filePermissions,
  isOutOfDescriptors,
  type OpenFiles,
  openWithCapacity,
} from './open-files.ts';
import { writeAll } from './write-all.ts';

/**
 * The resources that the files of a store share: the disk, open descriptors, and the limit on concurrent
 * syncs.
 */
export class FileAccess {
  readonly disk: Disk;
  /** An absolute path. */
  readonly directory: string;
  readonly open: OpenFiles;
  /** Allows one sync beside the journal's. With only two in flight, threads remain free for reads. */
  readonly gate = new FewAtATime(1);
  /** Committed bytes that are not in their files. */
  unwrittenBytes = 0;
  /** The same count for files that only a checkpoint writes. */
  lazyBytes = 0;
  /** The last batch whose bytes lie over their files. */
  applied = 0;
  /** For each file that needs a sync, the first batch that it would lose without one. Only assertions read it. */
  readonly unsyncedSince = new Map<JournaledFile, number>();
  /** Keeps the files that have failed in memory, so that they stay sealed. */
  readonly sealed = new Set<JournaledFile>();
  /** Called for each file that a checkpoint has dealt with. */
  onSynced: () => void = () => {};
  /** The file system cannot sync directories. */
  losesEntries = false;
  /** Called when many bytes will be appended to a new file. */
  onExpected: (file: JournaledFile, bytes: number) => void = () => {};
  /** Returns the journal's entries for a file. */
  entriesOf: (path: string) => Promise<readonly JournalEntry[]> = () => Promise.resolve([]);

  constructor(disk: Disk, directory: string, open: OpenFiles) {
    this.disk = disk;
    this.directory = directory;
    this.open = open;
  }

  /**
   * Writes a temporary file and renames it, without a sync. The journal keeps the content until both steps
   * are synced.
   */
  async replace(path: string, bytes: Buffer): Promise<void> {
    const unfinished = path + unfinishedSuffix;
    try {
      const task = this.disk.writeAndRename?.(unfinished, path, bytes, filePermissions);
      await (task === undefined
        ? this.writeAndRename(unfinished, path, bytes)
        : task.catch((error: unknown) => {
            if (!isOutOfDescriptors(error)) throw error;
            return this.writeAndRename(unfinished, path, bytes);
          }));
    } catch (error) {
      await this.disk.unlink(unfinished).catch(() => {});
      throw error;
    }
    this.open.forget(path);
  }

  private async writeAndRename(unfinished: string, path: string, bytes: Buffer): Promise<void> {
    const handle = await openWithCapacity(this.disk, unfinished, 'w+', () => this.open.makeRoom());
    try {
      await writeAll(handle, bytes, 0);
    } finally {
      await handle.close();
    }
    // Windows cannot replace an open file.
    this.open.forget(path);
    await this.disk.rename(unfinished, path);
  }

  async syncDirectory(path: string, isOneOfMany = false): Promise<void> {
    const { disk, gate } = this;
    const inLine = isOneOfMany ? disk.syncDirectoryInLine?.(path) : undefined;
    const isSynced = await (inLine ?? gate.run(() => disk.syncDirectory(path)));
    if (!isSynced) this.losesEntries = true;
  }

  /**
   * Lists a directory inside the store and its ancestors, without the store's own directory. All paths are
   * absolute.
   */
  directoriesDownTo(path: string): string[] {
    const found: string[] = [];
    for (let at = path; at.length > this.directory.length; at = dirname(at)) found.push(at);
    return found;
  }

  syncDirectoryOf(path: string): Promise<void> {
    return this.syncDirectory(dirname(path));
  }
}
