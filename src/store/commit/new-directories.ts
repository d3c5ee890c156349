/**
 * Directories that owners create. They are durable with the next batch, which syncs each parent directory once. So a
 * thousand new streams wait for one sync there, and for the sync of the journal.
 */
import { dirname } from 'node:path';
import type { FileAccess } from './file-access.ts';
import { forEach } from './file-syncs.ts';

const permissions = 0o700;
const syncsAtOnce = 4;

export class NewDirectories {
  private readonly access: FileAccess;
  /** Absolute paths of directories with new entries. */
  private grown = new Set<string>();
  private syncing: Promise<void> | undefined;

  constructor(access: FileAccess) {
    this.access = access;
  }

  /** All are durable. */
  get areSynced(): boolean {
    return this.grown.size === 0 && this.syncing === undefined;
  }

  /** It has entries that are not durable. */
  changed(path: string): void {
    this.grown.add(`${this.access.directory}/${path}`);
  }

  /** Makes it, and those around it. False: it was there. */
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
      // What is no directory is found out by the next step.
      if (code === 'EEXIST') return false;
      throw error;
    }
    this.grown.add(dirname(path));
    return true;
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
      await forEach([...grown], syncsAtOnce, async (path) => {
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
