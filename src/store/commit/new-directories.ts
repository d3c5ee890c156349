/**
 * Directories that owners create. They are durable with the next batch, which syncs each parent directory once. So a
 * thousand new streams wait for one sync there, and for the sync of the journal.
 *
 * A directory that exists is not always durable, because the process that made it may have been killed before its next
 * batch. So the directories around a new one are synced too, once each, and after a crash so are those that are found.
 */

import { dirname } from 'node:path';
import { mapConcurrently } from '../../base/concurrently.ts';
import type { FileAccess } from './file-access.ts';

const permissions = 0o700;
const syncsAtOnce = 4;
const rememberedMax = 10_000;

export class NewDirectories {
  private readonly access: FileAccess;
  /** Absolute paths of directories with new entries. */
  private grown = new Set<string>();
  private syncing: Promise<void> | undefined;
  /** Directories whose entry in their parent is durable, or will be with the next batch. */
  private readonly remembered = new Set<string>();
  private readonly afterCrash: boolean;

  constructor(access: FileAccess, afterCrash: boolean) {
    this.access = access;
    this.afterCrash = afterCrash;
  }

  /** Whether all new directory entries are durable. */
  get areSynced(): boolean {
    return this.grown.size === 0 && this.syncing === undefined;
  }

  /** Records that a directory has entries that are not durable. */
  changed(path: string): void {
    this.grown.add(`${this.access.directory}/${path}`);
  }

  /** Creates a directory and its ancestors. Resolves with false if it already existed. */
  make(path: string): Promise<boolean> {
    return this.makeAt(`${this.access.directory}/${path}`);
  }

  private async makeAt(path: string): Promise<boolean> {
    const { disk } = this.access;
    try {
      await disk.mkdir(path, { permissions });
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (code === 'ENOENT' && path.length > this.access.directory.length) {
        await this.makeAt(dirname(path));
        return this.makeAt(path);
      }
      if (code !== 'EEXIST') throw error;
      // If it is not a directory, the next step finds that out.
      if (this.afterCrash) this.syncWayTo(path);
      return false;
    }
    this.remembered.delete(path);
    this.syncWayTo(path);
    return true;
  }

  private syncWayTo(path: string): void {
    const { remembered, access } = this;
    if (remembered.size >= rememberedMax) remembered.clear();
    for (const step of access.directoriesDownTo(path)) {
      if (remembered.has(step)) continue;
      remembered.add(step);
      this.grown.add(dirname(step));
    }
  }

  /** Rejects with an error of the disk; then they are still to be synced. */
  async sync(): Promise<void> {
    while (this.syncing !== undefined) await this.syncing.catch(() => {});
    if (this.areSynced) return;
    this.syncing = this.syncNow().finally(() => {
      this.syncing = undefined;
    });
    await this.syncing;
  }

  private async syncNow(): Promise<void> {
    const { grown, access } = this;
    this.grown = new Set();
    try {
      await mapConcurrently([...grown], syncsAtOnce, async (path) => {
        try {
          await access.disk.syncDirectory(path);
        } catch (error) {
          // It was removed meanwhile.
          if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
        }
      });
    } catch (error) {
      for (const path of grown) this.grown.add(path);
      throw error;
    }
  }
}
