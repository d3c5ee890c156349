/**
 * Keeps the files of deleted streams in quarantine for a day, in case an operator has put them back (put-back.ts).
 * They lie in `strays/deleted-<time>/`, where `tnatsd store` finds them like any other orphan. The name of that folder
 * is the only record of their age, so a restart does not make the day longer.
 */
import { dirname } from 'node:path';
import { errorText } from '../../../base/error-text.ts';
import { parseRfc3339 } from '../../../base/rfc3339.ts';
import { certainMs } from '../../../platform/clock.ts';
import { namesIn, removeTree } from '../../../platform/files/read-if-there.ts';
import type { Waits } from '../../../platform/waits.ts';
import { isOutOfSpace } from '../../../store/commit/write-all.ts';
import { ownerFile } from '../../context/owner-file.ts';
import { removeUnfinishedCopy } from '../../replication/move-tree.ts';
import {
  folderTime,
  orphansFolder,
  type Quarantine,
  type QuarantineParts,
} from '../../replication/quarantine.ts';

const keptHours = 24;
export const deletedKeptMs = keptHours * 3_600_000;
/** How often the clock is compared with the entries, as long as there are any. */
export const deletedCheckMs = 60_000;
/** The same for an entry that is due by a clock that the other servers have not confirmed yet, as after a start. */
const doubtfulCheckMs = 2000;

export interface DeletedStreamsParts extends Omit<QuarantineParts, 'committer'> {
  readonly quarantine: Quarantine;
  readonly delays: Pick<Waits, 'wait'>;
}

export class DeletedStreams {
  private readonly parts: DeletedStreamsParts;
  private readonly root: string;
  private isWatching = false;
  /** There may be entries that have not expired yet. */
  private hasEntries = false;
  private checkAfterMs: number = deletedCheckMs;
  private removing: Promise<void> = Promise.resolve();

  constructor(parts: DeletedStreamsParts) {
    this.parts = parts;
    this.root = `${parts.storeDir}.quarantine`;
  }

  /**
   * Moves a stream that nobody has open into quarantine, or deletes it if the disk has no room for that.
   * `path` is relative to the store. Rejects with any other error of the disk.
   */
  async keep(path: string, label: string): Promise<void> {
    const { disk, clock, logger } = this.parts;
    const entry = `${orphansFolder}/deleted-${folderTime(clock.nowNs())}/${path}`;
    const to = `${this.root}/${entry}`;
    const isKept = await this.move(path, to, label).finally(() => this.watch());
    if (!isKept) return;
    // This is for an operator who moves it back by hand; `tnatsd store restore` does not rely on it.
    await ownerFile.replace(disk, to, { owner: 'detached' }).catch(() => {});
    const command = `tnatsd store restore -sd ${shellWord(dirname(this.root))} --replace ${shellWord(entry)}`;
    logger.warn(
      `Stream '${label}' was deleted in the cluster, but this server still had it. For ${keptHours} hours its files are kept in ${to}. ` +
        `To restore it, create the stream and its consumers again with one replica on this server, stop the server, and run: ${command}`,
    );
  }

  /** Resolves with whether the stream is at `to` now. */
  private async move(path: string, to: string, label: string): Promise<boolean> {
    const { disk, logger, quarantine } = this.parts;
    try {
      return await quarantine.moveTo(path, to);
    } catch (error) {
      if (!isOutOfSpace(error)) throw error;
      await removeUnfinishedCopy(disk, to);
      await quarantine.discard(path);
      // The move may have failed only after the copy was complete.
      if ((await disk.stat(to)) !== undefined) return true;
      logger.warn(
        `Stream '${label}' was deleted in the cluster. Its files on this server are deleted too, because the disk has too little free space to keep them in quarantine: ${errorText(error)}`,
      );
      return false;
    }
  }

  /** Removes the entries that have expired, and goes on doing so until none is left or the server stops. */
  watch(): void {
    this.hasEntries = true;
    if (!this.isWatching) void this.removeUntilEmpty();
  }

  private async removeUntilEmpty(): Promise<void> {
    const { delays, logger } = this.parts;
    let lastError = '';
    this.isWatching = true;
    do {
      this.hasEntries = false;
      this.checkAfterMs = deletedCheckMs;
      this.removing = this.removeExpired().catch((error: unknown) => {
        this.hasEntries = true;
        if (errorText(error) === lastError) return;
        lastError = errorText(error);
        logger.warn(`Deleted streams could not be removed from quarantine: ${lastError}`);
      });
      await this.removing;
    } while (this.hasEntries && (await delays.wait(this.checkAfterMs)));
    this.isWatching = false;
  }

  private async removeExpired(): Promise<void> {
    const { disk, clock, logger } = this.parts;
    const directory = `${this.root}/${orphansFolder}`;
    for (const name of await namesIn(disk, directory)) {
      const sinceMs = keptSinceMs(name);
      if (sinceMs === undefined) continue;
      const dueMs = sinceMs + deletedKeptMs;
      if (certainMs(clock) < dueMs) {
        this.hasEntries = true;
        if (clock.nowMs() >= dueMs) this.checkAfterMs = doubtfulCheckMs;
      } else {
        await removeTree(disk, `${directory}/${name}`);
        logger.notice(`Removed ${directory}/${name} from quarantine after ${keptHours} hours`);
      }
    }
  }

  /** Resolves when no removal is under way. */
  idle(): Promise<void> {
    return this.removing;
  }
}

/** Undefined for a folder that was not named here. Such a folder is never removed. */
function keptSinceMs(folder: string): number | undefined {
  const parts = /^deleted-(.+T\d\d)(\d\d)(\d\d.*)$/.exec(folder);
  const ns = parts === null ? undefined : parseRfc3339(parts.slice(1).join(':'));
  return ns === undefined ? undefined : Number(ns / 1_000_000n);
}

/** The default account is called `$G`, which a shell would expand. */
function shellWord(text: string): string {
  return /^[\w./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}
