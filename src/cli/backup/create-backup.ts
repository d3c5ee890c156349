/** Saves and validates every stream of the accounts. One that fails does not keep the others from being saved. */
import { rm } from 'node:fs/promises';
import { errorText } from '../../base/error-text.ts';
import { listOf, objectOf, textOf } from '../../base/foreign-json.ts';
import { contextLabel } from '../client/context-file.ts';
import { Login, placeText } from '../client/login.ts';
import { type OnProgress, say, withProgress } from '../terminal.ts';
import { beginBackup, completeBackup, deleteOldBackups, lastBackupsOf } from './backup-folders.ts';
import { streamsGoneBetween, streamsLostBetween } from './lost-streams.ts';
import {
  checksums,
  type OffloadedStream,
  type SavedStream,
  streamFolder,
  writeManifest,
} from './manifest.ts';
import {
  bucketIdOf,
  leftOutText,
  saveOffloaded,
  withoutOffloadedText,
} from './offloaded-streams.ts';
import type { Logins } from './open-logins.ts';
import { saveArchive } from './save-archive.ts';
import { type Configured, originsFirst } from './stream-order.ts';

export interface CreateOptions {
  readonly directory: string;
  /** A context of the system account, to find accounts that the logins leave out. */
  readonly system: string | undefined;
  /** Undefined: nothing is deleted. */
  readonly keep: number | undefined;
  /** Offloaded streams are saved with their messages. */
  readonly includesOffloaded: boolean;
}

interface Found extends Configured {
  readonly login: Login;
}

/** How long all servers have to list their accounts. */
const surveyMs = 5000;
const memoryAdvice = 'a nats-server before 2.15 cannot save a stream in memory';

/** Resolves with the errors; without any, the backup is complete. */
export async function createBackup(
  { directory, system, keep, includesOffloaded }: CreateOptions,
  { logins, errors }: Logins,
): Promise<string[]> {
  if (logins.length === 0) return errors;
  const { folder, time } = await beginBackup(directory);
  if (system !== undefined) errors.push(...(await leftOutAccounts(system, logins)));
  const found: Found[] = [];
  for (const login of logins) found.push(...(await findStreams(login, errors)));
  const streams: SavedStream[] = [];
  const offloaded: OffloadedStream[] = [];
  const silent = new Set<Login>();
  for (const { login, stream, config } of originsFirst(found).reverse()) {
    if (silent.has(login)) continue;
    const { account, domain } = login;
    const hasDomainFolder =
      domain !== '' && logins.some((other) => other !== login && other.account === account);
    const hasSources = listOf(config.sources).length > 0;
    const place = { account, domain, hasDomainFolder, stream, hasSources };
    const offloadId = includesOffloaded ? undefined : bucketIdOf(config);
    const name = `${placeText(login)} > ${stream}`;
    const responds = await forStream(login, stream, errors, async () => {
      if (offloadId !== undefined) {
        const { files, history } = await withProgress(`Uploading ${name}`, () =>
          saveOffloaded(login, stream, streamFolder(folder, place)),
        );
        const note = leftOutText(stream, history ?? offloadId);
        offloaded.push({ ...place, files, offloadId: history ?? offloadId, note });
        if (history === undefined)
          say(
            `Warning: the newest messages of ${name} may not be in the bucket. Upgrade its servers, which cannot upload them on request.`,
          );
        return say(`Warning: ${name} is offloaded. ${note}`);
      }
      const files = await withProgress(`Saving ${name}`, (onProgress) =>
        saveStream(login, stream, streamFolder(folder, place), onProgress),
      );
      if (files === undefined) return say(`Warning: ${name} is left out: ${memoryAdvice}`);
      streams.unshift({ ...place, files });
      say(`Saved and validated ${name}`);
    });
    if (!responds) silent.add(login);
  }
  // An empty cluster must not displace the backups from which it is about to be restored.
  if (streams.length + offloaded.length + errors.length === 0)
    errors.push('these accounts have no streams to save');
  await writeManifest(folder, { time, streams, offloaded, errors });
  const backup = errors.length === 0 ? await completeBackup(folder) : folder;
  const lost = await lastBackupsOf(streamsLostBetween, backup);
  for (const [label, path] of lost)
    say(
      `Warning: ${label} has lost messages or was created again. ${path} has its earlier messages, and is kept. Restore the stream from it, or delete it.`,
    );
  const gone = errors.length === 0 ? await lastBackupsOf(streamsGoneBetween, backup) : [];
  const deleted =
    keep === undefined ? [] : await deleteOldBackups(backup, keep, [...lost.values()]);
  for (const [label, path] of gone) {
    const fate = deleted.includes(path)
      ? 'which --keep has deleted'
      : 'so copy that folder if you still need the stream';
    say(`Warning: ${label} is not in this backup. Its last backup is ${path}, ${fate}.`);
  }
  for (const path of deleted) say(`Deleted the old backup ${path}`);
  if (errors.length > 0) return [...errors, `the backup ${backup} is incomplete`];
  say(`The backup ${backup} is complete${withoutOffloadedText(offloaded)}.`);
  return [];
}

async function findStreams(login: Login, errors: string[]): Promise<Found[]> {
  const found: Found[] = [];
  const names = await login.streamNames().catch((error: unknown) => {
    errors.push(`the streams of ${placeText(login)} cannot be listed: ${errorText(error)}`);
    return [];
  });
  for (const stream of names) {
    const responds = await forStream(login, stream, errors, async () => {
      const info = await login.api(`STREAM.INFO.${stream}`);
      found.push({ login, stream, config: objectOf(info.config) });
    });
    if (!responds) return [];
  }
  return found;
}

/** Notes a failure of `work`, unless the stream was deleted meanwhile. Resolves with whether the servers still respond. */
async function forStream(
  login: Login,
  stream: string,
  errors: string[],
  work: () => Promise<void>,
): Promise<boolean> {
  try {
    await work();
    return true;
  } catch (error) {
    const place = placeText(login);
    const names = await login.streamNames().catch(() => undefined);
    if (names?.includes(stream) !== false)
      errors.push(`stream ${place} > ${stream} was not saved: ${errorText(error)}`);
    if (names === undefined)
      errors.push(
        `the servers of ${place} do not respond, so its remaining streams were not saved`,
      );
    return names !== undefined;
  }
}

/** Resolves with the checksums, or with undefined if the server cannot save this kind of stream. */
async function saveStream(
  login: Login,
  stream: string,
  folder: string,
  onProgress: OnProgress,
): Promise<SavedStream['files'] | undefined> {
  try {
    await saveArchive(login, stream, folder, onProgress);
    return await checksums(folder);
  } catch (error) {
    await rm(folder, { recursive: true, force: true });
    if (errorText(error).endsWith('no impl')) return undefined;
    throw error;
  }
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
