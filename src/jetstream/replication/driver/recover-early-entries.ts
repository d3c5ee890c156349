/**
 * After a crash of the process, the early log (store/raft/early-log.ts) has entries that were confirmed and are not in the
 * journal. A start adds them to their logs and syncs them, before any group runs. In the same boot of the machine and the
 * same mount of the store, their members are not in doubt any more. Otherwise they stay in doubt, because the files may have lost
 * their end. The entries are taken all the same: some containers get new ids at each start, and then the files have everything.
 */
import { errorText } from '../../../base/error-text.ts';
import { readIfThere, visibleFoldersIn } from '../../../platform/files/read-if-there.ts';
import { decodeAppendEntry } from '../../../raft/append-entry.ts';
import { StoreFormatError } from '../../../store/format/format-error.ts';
import { storeNames } from '../../../store/format/meta-files.ts';
import {
  bootOf,
  decodeEarlyFiles,
  decodeEra,
  type EarlyEntries,
  earlyFileNames,
} from '../../../store/raft/early-format.ts';
import { removeEarlyFiles } from '../../../store/raft/early-log.ts';
import { type FoundGroup, type GroupFiles, marksFile } from '../../../store/raft/group-files.ts';
import { StagedWrites } from '../../../store/raft/staged-writes.ts';
import { type GroupStore, logDamagedGroup, openGroupFiles } from './open-group-files.ts';

/** Whether the last server that used the store has left an early log. */
export function hasEarlyLog({ disk, storeDir, accountName }: GroupStore): boolean {
  return earlyFileNames.some((name) => disk.existsSync(`${storeDir}/${accountName}/${name}`));
}

/** It never rejects: a member that cannot be recovered stays in doubt. */
export async function recoverEarlyEntries(
  store: GroupStore,
  boot: string | undefined,
): Promise<void> {
  const directory = `${store.storeDir}/${store.accountName}`;
  const writes = new StagedWrites(store.committer, store.timers);
  try {
    await recoverGroups(store, directory, boot, writes);
    await writes.settled();
    await removeEarlyFiles(store.disk, directory);
  } catch (error) {
    store.logger.error(
      `JetStream cannot recover the entries that were not synced before the crash: ${errorText(error)}. The other servers have to supply them`,
    );
  } finally {
    writes.close();
  }
}

async function recoverGroups(
  store: GroupStore,
  directory: string,
  boot: string | undefined,
  writes: StagedWrites,
): Promise<void> {
  const { disk } = store;
  const files: (Buffer | undefined)[] = [];
  for (const name of earlyFileNames) files.push(await readIfThere(disk, `${directory}/${name}`));
  const byRun = new Map<string, EarlyEntries>();
  const folder = `${directory}/${storeNames.groups}`;
  for (const name of await visibleFoldersIn(disk, folder)) {
    const { early } = await marksFile.read(disk, `${folder}/${name}`);
    const era = early === undefined ? undefined : decodeEra(early);
    if (era === undefined) continue;
    const isSameBoot = boot !== undefined && bootOf(era.boot) === bootOf(boot);
    const { entries, isComplete } =
      byRun.get(era.run) ?? decodeEarlyFiles(era.run, files, isSameBoot);
    byRun.set(era.run, { entries, isComplete });
    const group = await openGroupFiles(store, { name, inMemory: false, writes });
    if (group.found.isDamaged) {
      logDamagedGroup(store, name);
      continue;
    }
    const own = entries.get(era.number) ?? [];
    const plain = era.isSealed ? unsealAll(group.files, own) : own;
    if (plain === undefined) continue;
    appendMissing(group.files, group.found, plain);
    if (isComplete && era.boot === boot)
      group.files.saveMarks({ isJoining: false, isInDoubt: false });
  }
}

/** Undefined: the group has lost its key. */
export function unsealAll(files: GroupFiles, sealed: readonly Buffer[]): Buffer[] | undefined {
  try {
    return sealed.map((bytes) => files.unseal(bytes));
  } catch (error) {
    if (error instanceof StoreFormatError) return undefined;
    throw error;
  }
}

/** Entries behind a gap were never confirmed. */
export function appendMissing(
  files: GroupFiles,
  found: FoundGroup,
  plain: readonly Buffer[],
): void {
  const entries = plain.map((bytes) => ({ bytes, entry: decodeAppendEntry(bytes) }));
  const byPrevious = new Map(entries.map((one) => [one.entry.previousIndex, one]));
  let index = (found.snapshot?.index ?? 0) + found.log.length;
  let term = found.log.at(-1)?.term ?? found.snapshot?.term ?? 0;
  for (
    let next = byPrevious.get(index);
    next?.entry.previousTerm === term;
    next = byPrevious.get(index)
  ) {
    // The log takes over the memory of an entry, so it gets a copy.
    files.log.append(++index, Buffer.from(next.bytes));
    term = next.entry.term;
  }
}
