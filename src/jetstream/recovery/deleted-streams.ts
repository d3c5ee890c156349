/**
 * Keeps the files of deleted streams in quarantine. With `keep_deleted` that holds for all of them, while the disk has space.
 * Without it, only files that an operator may have put back are kept, for a day (meta/reconcile/put-back.ts).
 *
 * They lie in `strays/deleted-<time>/`, where `tnatsd restore` and `tnatsd store` find them like any other orphan. The name of
 * that folder is the only record of their age, so a restart does not make the time longer.
 */
import { formatDuration } from '../../base/duration.ts';
import { errorText } from '../../base/error-text.ts';
import { shellWord } from '../../base/shell-word.ts';
import { Chore, type ChoreRules, never } from '../../platform/chore.ts';
import { certainMs } from '../../platform/clock.ts';
import { namesIn, removeTree } from '../../platform/files/read-if-there.ts';
import { isOutOfSpace } from '../../store/commit/write-all.ts';
import { ownerFile } from '../context/owner-file.ts';
import type { JetStream } from '../local/jetstream.ts';
import type { DeletedCopy, StreamKeeper } from '../local/stream-keeper.ts';
import { removeUnfinishedCopy } from '../replication/move-tree.ts';
import { folderTime, orphansFolder, Quarantine } from '../replication/quarantine.ts';
import { deletedAtMs, deletedNote, leavingFolder } from './deleted-folder.ts';

export const deletedKeptMs = 24 * 3_600_000;
/** How often the clock is compared with the entries, as long as there are any. */
export const deletedCheckMs = 60_000;
/** The same while the free space matters, or an entry is due by a clock that the other servers have not confirmed yet. */
const closeCheckMs = 1000;
/** Deleted streams leave a third of the size of the store free, within these bounds. */
const freeBytes = { least: 64 << 20, most: 4 * 2 ** 30 };

export class DeletedStreams implements StreamKeeper {
  private readonly js: JetStream;
  private readonly directory: string;
  private readonly quarantine: Quarantine;
  private readonly removing: Chore;
  /** The folders that are being filled or restored, and must stay meanwhile. */
  private readonly reserved: string[] = [];
  /** The folder whose removal has begun. */
  private leaving: string | undefined;

  constructor(js: JetStream) {
    const { committer, storeDir, host } = js;
    const { disk, clock, logger } = host;
    this.js = js;
    this.directory = `${storeDir}.quarantine/${orphansFolder}`;
    this.quarantine = new Quarantine({ disk, clock, logger, committer, storeDir });
    const rules: ChoreRules = {
      time: host,
      name: 'Removing deleted streams from quarantine',
      pauses: { first: closeCheckMs, most: deletedCheckMs },
      onError: (text, isNew) => isNew && logger.warn(text),
    };
    this.removing = new Chore(rules, () => this.removeDue());
  }

  get configuredMs(): number {
    return Math.ceil(Number(this.js.host.options.jetstream.keepDeletedNs ?? 0n) / 1e6);
  }

  private get keptMs(): number {
    return this.configuredMs || deletedKeptMs;
  }

  private get keptText(): string {
    const { keptMs } = this;
    return keptMs === deletedKeptMs ? '24 hours' : formatDuration(BigInt(keptMs) * 1_000_000n);
  }

  get lacksSpace(): boolean {
    const { committer, usedStore, maxStore, measureMaxStore, host, storeDir } = this.js;
    if (committer.isOutOfSpace === true || this.js.fullError !== undefined) return true;
    // The default of max_file_store follows the free space, so kept streams would lower it.
    if (measureMaxStore && usedStore > 0.9 * Math.max(maxStore, measureMaxStore())) return true;
    const needed = Math.min(Math.max(usedStore / 3, freeBytes.least), freeBytes.most);
    return (host.availableBytes?.(storeDir) ?? needed) < needed;
  }

  async keep(path: string, label: string, copy?: DeletedCopy): Promise<void> {
    const { disk, clock, logger } = this.js.host;
    const folder = `deleted-${folderTime(clock.nowNs())}`;
    const to = `${this.directory}/${folder}/${path}`;
    await this.reserve(folder, async () => {
      if (!(await this.move(path, to, label))) return;
      // A restore works without these two files. The second is for an operator who moves the folder back by hand.
      if (copy !== undefined) await deletedNote.replace(disk, to, copy).catch(() => {});
      if (this.js.isClustered)
        await ownerFile.replace(disk, to, { owner: 'detached' }).catch(() => {});
      const time = this.keptText;
      const command = `tnatsd restore ${shellWord(path.split('/').at(-1) ?? '')}`;
      const how = `its files are kept in ${to}. To get it back, run: ${command}`;
      if (this.configuredMs > 0)
        logger.notice(`Stream '${label}' was deleted. For up to ${time} ${how}`);
      else
        logger.warn(
          `Stream '${label}' was deleted in the cluster, but this server still had it. For ${time} ${how}`,
        );
    });
  }

  async reserve(folder: string, work: () => Promise<void>): Promise<void> {
    if (folder === this.leaving) throw new Error('that copy has just expired');
    this.reserved.push(folder);
    try {
      await work();
    } finally {
      this.reserved.splice(this.reserved.indexOf(folder), 1);
      this.watch();
    }
  }

  /** Resolves with whether the stream is at `to` now. */
  private async move(path: string, to: string, label: string): Promise<boolean> {
    const { disk, logger } = this.js.host;
    try {
      return await this.quarantine.moveTo(path, to);
    } catch (error) {
      if (!isOutOfSpace(error)) throw error;
      await removeUnfinishedCopy(disk, to);
      await this.quarantine.discard(path);
      // The move may have failed only after the copy was complete.
      if ((await disk.stat(to)) !== undefined) return true;
      logger.warn(
        `Stream '${label}' was deleted. Its files on this server are deleted too, because the disk has too little free space to keep them in quarantine: ${errorText(error)}`,
      );
      return false;
    }
  }

  watch(): void {
    // `store fold` does not know for how long the configuration keeps them.
    if (this.js.host.options.onlyFolds !== true) this.removing.wake();
  }

  /** Removes the oldest first. Resolves with the time until the next check. */
  private async removeDue(): Promise<number> {
    const { disk, clock, logger } = this.js.host;
    const names = await namesIn(disk, this.directory);
    if (names.includes(leavingFolder)) await removeTree(disk, `${this.directory}/${leavingFolder}`);
    for (const name of names) {
      const sinceMs = deletedAtMs(name);
      if (sinceMs === undefined || this.reserved.includes(name)) continue;
      const dueMs = sinceMs + this.keptMs;
      const hasExpired = certainMs(clock) >= dueMs;
      const isOptional = this.configuredMs > 0;
      if (!hasExpired && !(isOptional && this.lacksSpace))
        return isOptional || clock.nowMs() >= dueMs ? closeCheckMs : deletedCheckMs;
      await this.remove(name);
      const removed = `Removed ${this.directory}/${name} from quarantine`;
      if (hasExpired) logger.notice(`${removed} after ${this.keptText}`);
      else logger.warn(`${removed} early, because the disk has too little free space`);
    }
    return never;
  }

  /** The folder is renamed first, so that the remains of an interrupted removal are never restored. */
  private async remove(name: string): Promise<void> {
    const { disk } = this.js.host;
    const [from, to] = [`${this.directory}/${name}`, `${this.directory}/${leavingFolder}`];
    this.leaving = name;
    try {
      await disk.rename(from, to);
    } catch (error) {
      if (!isOutOfSpace(error)) throw error;
      return removeTree(disk, from);
    }
    await disk.syncDirectory(this.directory);
    await removeTree(disk, to);
  }

  stop(): Promise<void> {
    return this.removing.stop();
  }
}
