/**
 * After a crash of the process, the receipt log (store/raft/receipt-log.ts) has entries that the journal lacks. A start adds them to
 * their logs and syncs them, before any group runs.
 *
 * An entry is taken only if it has the member's stored term, and follows its last entry. That is what the member would do if the
 * leader's message arrived again, so it is safe however old the files are. Entries of earlier terms are not needed, because a new term
 * becomes durable after them.
 */

import { mapConcurrently } from '../../../base/concurrently.ts';
import { errorText } from '../../../base/error-text.ts';
import { readIfThere } from '../../../platform/files/read-if-there.ts';
import { decodeAppendEntry } from '../../../raft/append-entry.ts';
import { storeNames } from '../../../store/format/meta-files.ts';
import { removeEarlyFiles } from '../../../store/raft/early-log.ts';
import {
  decodeReceiptFiles,
  type ReceivedEntries,
  receiptFileNames,
} from '../../../store/raft/receipt-log.ts';
import { StagedWrites } from '../../../store/raft/staged-writes.ts';
import {
  type GroupStore,
  groupPathOf,
  logDamagedGroup,
  openGroupFiles,
} from './open-group-files.ts';
import { appendMissing, unsealAll } from './recover-early-entries.ts';

const groupsAtOnce = 16;

/** It never rejects. */
export async function recoverReceivedEntries(store: GroupStore): Promise<void> {
  const { disk } = store;
  const directory = `${store.storeDir}/${store.accountName}`;
  const paths = receiptFileNames.map((name) => `${directory}/${name}`);
  if (!paths.some((path) => disk.existsSync(path))) return;
  const writes = new StagedWrites(store.committer, store.timers);
  try {
    const files = await Promise.all(paths.map((path) => readIfThere(disk, path)));
    await mapConcurrently([...decodeReceiptFiles(files)], groupsAtOnce, ([name, received]) =>
      recoverGroup(store, writes, name, received).catch((error: unknown) => complain(store, error)),
    );
    await writes.settled();
    await removeEarlyFiles(disk, directory, receiptFileNames);
  } catch (error) {
    complain(store, error);
  } finally {
    writes.close();
  }
}

function complain({ logger }: GroupStore, error: unknown): void {
  logger.warn(
    `JetStream cannot recover the last deliveries before the crash, so consumers may repeat them: ${errorText(error)}`,
  );
}

async function recoverGroup(
  store: GroupStore,
  writes: StagedWrites,
  name: string,
  { isSealed, entries }: ReceivedEntries,
): Promise<void> {
  const definition = `${store.storeDir}/${groupPathOf(store, name)}/${storeNames.meta}`;
  if ((await store.disk.stat(definition)) === undefined) return;
  const { files, found } = await openGroupFiles(store, { name, inMemory: false, writes });
  if (found.isDamaged) {
    logDamagedGroup(store, name);
    // The damage is cut off now, so the group will not find it when it opens.
    files.saveMarks({ isJoining: found.isJoining, isInDoubt: true, early: found.early });
    return;
  }
  const plain = isSealed ? (unsealAll(files, entries) ?? []) : entries;
  const ofTerm = plain.filter((bytes) => decodeAppendEntry(bytes).term === found.term);
  appendMissing(files, found, ofTerm);
}
