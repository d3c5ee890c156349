/**
 * The owner of the life of keys. At a start, after the journal is replayed and before anything is opened, this brings
 * the whole store to the configured key and cipher: from plain text, from `prev_key`, from the other cipher, or from any
 * mixture of them. Everybody else knows one key (definition-key.ts).
 *
 * It keeps no state but the files: a start after a power cut finds what is left to do (survey.ts) and does it
 * (folder-conversion.ts). What must stay true:
 *
 * - Keys that open nothing of an encrypted store change nothing in it.
 * - The journal has nothing for the files that are converted: a replay would write the old bytes into them.
 * - The meta group is begun first and finished last. A server of a cluster does not start without it, so it never takes
 *   part with half of its streams locked.
 */

import { mapConcurrently } from '../../base/concurrently.ts';
import { errorText } from '../../base/error-text.ts';
import type { Logger } from '../../platform/logger.ts';
import { journalDirectoryName } from '../commit/open-committer.ts';
import { isOutOfSpace } from '../commit/write-all.ts';
import { raftGroupCipher } from '../format/cipher.ts';
import { storeNames } from '../format/meta-files.ts';
import { eachConcurrently } from './each-concurrently.ts';
import { beginConversion, convertFolder, type FinishConversion } from './folder-conversion.ts';
import { keptWithPreviousKey } from './kept-streams.ts';
import { findKeyedFolders, type KeyedFolder, labelOf, listFolder } from './keyed-folder.ts';
import type { ConversionParts, NoteKeeper } from './keyring.ts';
import { removeDeleted } from './leftovers.ts';
import { replaceLostKey } from './lost-group-key.ts';
import { type FolderState, needsConversion, surveyFolder } from './survey.ts';

const surveyedTogether = 16;
const convertedTogether = 4;

export interface StoreConversionParts extends ConversionParts {
  /** `<store_dir>/jetstream`. */
  readonly directory: string;
  readonly logger: Logger;
  readonly committer: NoteKeeper;
}

/**
 * Rejects when the disk has no room for the conversion. A stream or Raft group that fails in another way, or needs a key
 * that is not configured, is logged and left for a later start.
 */
export async function convertStore(parts: StoreConversionParts): Promise<void> {
  try {
    await new StoreConversion(parts).run();
  } catch (error) {
    throw isOutOfSpace(error) ? noCapacity(error) : error;
  }
}

function noCapacity(cause?: unknown): Error {
  const text = 'the disk has too little free space to convert the store to the configured key';
  return new Error(`${text}: free up space, and start again with the same keys`, { cause });
}

function someOf([first, ...others]: readonly string[]): string {
  return others.length > 0 ? `${first} and ${others.length} more` : `${first}`;
}

class StoreConversion {
  private readonly parts: StoreConversionParts;
  private readonly failed = new Set<KeyedFolder>();

  constructor(parts: StoreConversionParts) {
    this.parts = parts;
  }

  async run(): Promise<void> {
    const { disk, directory, keys, logger } = this.parts;
    const folders = await findKeyedFolders(disk, directory);
    const states = await mapConcurrently(folders, surveyedTogether, (folder) =>
      this.survey(folder),
    );
    const isWrongKey = !states.includes('current') && !states.includes('stale');
    for (const [i, folder] of folders.entries()) {
      if (states[i] === 'locked' && folder.kind === 'Raft group' && !isWrongKey)
        states[i] = await this.unlockGroup(folder);
    }
    const locked = folders.filter((_, i) => states[i] === 'locked');
    if (locked.length > 0) {
      this.reportLocked(locked, isWrongKey);
      if (isWrongKey) return;
    }
    const due = folders.filter((_, i) => needsConversion(states[i] as FolderState));
    if (due.length > 0) await this.convert(due);
    if (keys.previousKey !== undefined && this.failed.size + locked.length === 0)
      logger.notice(`JetStream store: ${await this.adviceOnPreviousKey()}`);
  }

  private async adviceOnPreviousKey(): Promise<string> {
    try {
      const kept = await keptWithPreviousKey(this.parts, this.parts.directory);
      if (kept.length === 0) return "'prev_key' is no longer needed";
      return `keep 'prev_key' while you may want to restore ${someOf(kept)} from the quarantine`;
    } catch (error) {
      return `keep 'prev_key', because the quarantine may need it and cannot be read: ${errorText(error)}`;
    }
  }

  private partsFor({ kind }: KeyedFolder): ConversionParts {
    const { disk, random, keys, committer, directory } = this.parts;
    return {
      journal: { committer, directory },
      disk,
      random,
      keys: kind === 'Raft group' ? { ...keys, cipher: raftGroupCipher } : keys,
    };
  }

  private async survey(folder: KeyedFolder): Promise<FolderState> {
    try {
      if (!folder.name.startsWith('.')) return await surveyFolder(this.partsFor(folder), folder);
      await removeDeleted(this.parts.disk, folder.directory);
    } catch (error) {
      this.fail(folder, error);
    }
    return 'empty';
  }

  private async unlockGroup(folder: KeyedFolder): Promise<FolderState> {
    try {
      if (!(await replaceLostKey(this.partsFor(folder), folder))) return 'locked';
    } catch (error) {
      this.fail(folder, error);
      return 'locked';
    }
    this.parts.logger.warn(
      `JetStream store: ${storeNames.key} of ${labelOf(folder)} was damaged or missing, and was replaced`,
    );
    return this.survey(folder);
  }

  private reportLocked(locked: readonly KeyedFolder[], isWrongKey: boolean): void {
    const which = someOf(locked.map(labelOf));
    const hint = isWrongKey
      ? "; nothing was converted. If you changed 'key', set 'prev_key' to the old key"
      : '';
    this.parts.logger.error(`JetStream store: no configured key can decrypt ${which}${hint}`);
  }

  private async convert(due: readonly KeyedFolder[]): Promise<void> {
    const { logger, committer } = this.parts;
    if (committer.isResumed) throw noCapacity();
    const streams = due.filter(({ kind }) => kind === 'stream').length;
    const counts = `streams: ${streams}, Raft groups: ${due.length - streams}`;
    logger.notice(`JetStream store: converting to the configured key and cipher (${counts})`);
    await this.warnOfKeptFiles();
    const meta = due.find(
      ({ kind, name }) => kind === 'Raft group' && name === storeNames.metaGroup,
    );
    let finishMeta: FinishConversion | undefined;
    if (meta !== undefined) finishMeta = await beginConversion(this.partsFor(meta), meta);
    await this.convertAll(due.filter((folder) => folder !== meta));
    await finishMeta?.();
    if (this.failed.size === 0) logger.notice('JetStream store: converted');
  }

  private async convertAll(folders: readonly KeyedFolder[]): Promise<void> {
    const left = new Set(folders);
    const convertLeft = (concurrency: number): Promise<void> =>
      eachConcurrently([...left], concurrency, async (folder) => {
        await this.convertOne(folder);
        left.delete(folder);
      });
    // Where there is no room for several blocks, there may be for one.
    await convertLeft(convertedTogether).catch(() => convertLeft(1));
  }

  /** Rejects only for want of room. */
  private async convertOne(folder: KeyedFolder): Promise<void> {
    const level = folder.kind === 'stream' ? 'notice' : 'debug';
    this.parts.logger[level](`  Converting ${labelOf(folder)}`);
    try {
      await convertFolder(this.partsFor(folder), folder);
    } catch (error) {
      if (isOutOfSpace(error)) throw error;
      this.fail(folder, error);
    }
  }

  private fail(folder: KeyedFolder, error: unknown): void {
    this.failed.add(folder);
    this.parts.logger.error(
      `JetStream store: ${labelOf(folder)} cannot be converted to the configured key: ${errorText(error)}`,
    );
  }

  /** They may be the last copy of something, and are kept as they were found. */
  private async warnOfKeptFiles(): Promise<void> {
    const { disk, directory, logger } = this.parts;
    const journal = `${directory}/${journalDirectoryName}`;
    const kept = (await listFolder(disk, journal))
      .filter((name) => name.endsWith('.damaged'))
      .map((name) => `${journal}/${name}`);
    const quarantine = `${directory}.quarantine`;
    if ((await disk.stat(quarantine)) !== undefined) kept.push(quarantine);
    for (const path of kept) {
      logger.warn(
        `JetStream store: ${path} was not converted, and may contain unencrypted data or need the previous key: delete it when it is no longer needed`,
      );
    }
  }
}
