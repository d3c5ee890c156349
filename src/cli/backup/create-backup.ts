/** Takes one backup, and deletes the old ones that it displaces. */
import { errorText } from '../../base/error-text.ts';
import { listOf, objectOf, textOf } from '../../base/foreign-json.ts';
import { isOutOfSpace } from '../../store/commit/write-all.ts';
import { contextLabel } from '../client/context-file.ts';
import { Login, placeText } from '../client/login.ts';
import { say } from '../terminal.ts';
import { beginBackup, lastBackupsOf, nextBackup, renameBackup } from './backup-folders.ts';
import { BackupRun } from './backup-run.ts';
import { streamsGoneBetween, streamsLostBetween } from './lost-streams.ts';
import { lossesIn, type SavedStream, writeManifest } from './manifest.ts';
import { withoutOffloadedText } from './offloaded-streams.ts';
import { deleteOldBackups, makeRoom } from './old-backups.ts';
import type { Logins } from './open-logins.ts';

export interface CreateOptions {
  readonly directory: string;
  /** A context of the system account, to find accounts that the logins leave out. */
  readonly system: string | undefined;
  /** Undefined: nothing is deleted. */
  readonly keep: number | undefined;
  /** Offloaded streams are saved with their messages. */
  readonly includesOffloaded: boolean;
}

/** How long all servers have to list their accounts. */
const surveyMs = 5000;

/** Resolves with the errors; without any, the backup is complete. */
export async function createBackup(
  { directory, system, keep, includesOffloaded }: CreateOptions,
  { logins, errors }: Logins,
): Promise<string[]> {
  if (logins.length === 0) return errors;
  const { folder, time } = await nextBackup(directory);
  const run = new BackupRun({ folder, logins, includesOffloaded, errors });
  const isGone = (saved: SavedStream): boolean => run.isGone(saved);
  const room = async (): Promise<boolean> =>
    keep !== undefined && makeRoom({ latest: folder, isGone, lost: new Map(), say });
  await withRoom(room, () => beginBackup(folder));
  if (system !== undefined) errors.push(...(await leftOutAccounts(system, logins)));
  await run.saveAll(room);
  const { streams, offloaded } = run.contents;
  const losses = lossesIn([...streams, ...offloaded]);
  errors.push(...losses);
  // An empty cluster must not displace the backups from which it is about to be restored.
  if (streams.length + offloaded.length + errors.length === 0)
    errors.push('these accounts have no streams to save');
  await withRoom(room, () => writeManifest(folder, { time, streams, offloaded, errors })).catch(
    (error: unknown) => {
      run.lacksSpace ||= isOutOfSpace(error);
      errors.push(`the manifest was not written: ${errorText(error)}`);
    },
  );
  const latest = errors.length === 0 ? await renameBackup(folder, 'complete') : folder;
  if (errors.length === 0) await run.reportCompletion();
  const lost = await lastBackupsOf(streamsLostBetween, latest);
  if (keep !== undefined) await deleteOldBackups({ latest, isGone, lost, say }, keep);
  await warnOfLastBackups(latest, errors.length === 0);
  if (losses.length > 0)
    errors.push(
      'restore a damaged stream from an earlier backup, or run "tnatsd repair <stream> --accept-loss"',
    );
  if (run.lacksSpace)
    errors.push(
      `${directory} is full: enlarge its volume, or delete the oldest backups and the folders ending in -kept that you do not need`,
    );
  if (errors.length > 0) return [...errors, `the backup ${latest} is incomplete`];
  say(`The backup ${latest} is complete${withoutOffloadedText(offloaded)}.`);
  return [];
}

/** Repeats a write that finds the disk full, for as long as room can be made. */
async function withRoom(room: () => Promise<boolean>, write: () => Promise<void>): Promise<void> {
  for (;;) {
    try {
      return await write();
    } catch (error) {
      if (!isOutOfSpace(error) || !(await room())) throw error;
    }
  }
}

async function warnOfLastBackups(latest: string, isComplete: boolean): Promise<void> {
  const advice = 'Restore the stream from there if you need it. --keep does not delete it.';
  for (const [label, path] of await lastBackupsOf(streamsLostBetween, latest))
    say(
      `Warning: ${label} has lost messages or was created again, and ${path} has its earlier messages. ${advice}`,
    );
  for (const [label, path] of isComplete ? await lastBackupsOf(streamsGoneBetween, latest) : [])
    say(`Warning: ${label} is not in this backup. Its last backup is in ${path}. ${advice}`);
}

/** An error for each account that has streams in some domain, and no login there. */
async function leftOutAccounts(system: string, logins: readonly Login[]): Promise<string[]> {
  try {
    const admin = await Login.read(system, surveyMs);
    const accounts = await admin.closeAfter(accountsWithStreams(admin));
    for (const login of logins) accounts.delete(placeText(login));
    return [...accounts].map(
      (account) => `the account ${account} has streams that were not saved: add a context for it`,
    );
  } catch (error) {
    return [`context "${contextLabel(system)}": ${errorText(error)}`];
  }
}

async function accountsWithStreams(system: Login): Promise<Set<string>> {
  const responses = await system.requestAll('$SYS.REQ.SERVER.PING.JSZ', {
    accounts: true,
    streams: true,
    limit: 1_000_000,
  });
  if (!responses.some(({ data }) => data !== undefined))
    throw new Error('no server listed its accounts: --system needs a user of the system account');
  return new Set(
    responses.flatMap(({ server, data }) => {
      const domain = textOf(objectOf(server).domain);
      return listOf(objectOf(data).account_details)
        .map(objectOf)
        .filter(({ stream_detail }) => listOf(stream_detail).length > 0)
        .map(({ id, name }) => placeText({ account: textOf(id) || textOf(name), domain }));
    }),
  );
}
