/** Saves and validates every stream of the accounts. One that fails does not keep the others from being saved. */
import { rm } from 'node:fs/promises';
import { errorText } from '../../base/error-text.ts';
import { listOf, objectOf, parseObject, textOf } from '../../base/foreign-json.ts';
import { beginBackup, completeBackup, deleteOldBackups } from './backup-folders.ts';
import { checksums, type SavedStream, streamFolder, writeManifest } from './manifest.ts';
import { Login, runNats } from './nats-cli.ts';
import { openLogins } from './open-logins.ts';
import { type Configured, originsFirst } from './stream-order.ts';

export interface CreateOptions {
  readonly directory: string;
  readonly contexts: readonly string[];
  /** A context of the system account, to find accounts that `contexts` leave out. */
  readonly system: string | undefined;
  /** Undefined: nothing is deleted. */
  readonly keep: number | undefined;
}

interface Found extends Configured {
  readonly login: Login;
}

/** Resolves with the errors; without any, the backup is complete. */
export async function createBackup(
  { directory, contexts, system, keep }: CreateOptions,
  say: (line: string) => void,
): Promise<string[]> {
  const { logins, errors } = await openLogins(contexts);
  if (logins.length === 0) return errors;
  const { folder, time } = await beginBackup(directory);
  if (system !== undefined) errors.push(...(await leftOutAccounts(system, logins)));
  const found: Found[] = [];
  for (const login of logins) found.push(...(await findStreams(login, errors)));
  const streams: SavedStream[] = [];
  for (const { login, stream, config } of originsFirst(found).reverse()) {
    if (config.storage === 'memory') {
      say(`Warning: ${login.account} > ${stream} is left out: the CLI saves no streams in memory`);
      continue;
    }
    await forStream(login, stream, errors, async () => {
      const hasSources = listOf(config.sources).length > 0;
      streams.unshift({ ...(await saveStream(login, stream, folder)), hasSources });
      say(`Saved and validated ${login.account} > ${stream}`);
    });
  }
  // An empty cluster must not displace the backups from which it is about to be restored.
  if (streams.length + errors.length === 0) errors.push('these accounts have no streams to save');
  await writeManifest(folder, { time, streams, errors });
  const backup = errors.length === 0 ? await completeBackup(folder) : folder;
  for (const path of keep === undefined ? [] : await deleteOldBackups(backup, keep))
    say(`Deleted the old backup ${path}`);
  if (errors.length > 0) return [...errors, `the backup ${backup} is incomplete`];
  say(`The backup ${backup} is complete.`);
  return [];
}

async function findStreams(login: Login, errors: string[]): Promise<Found[]> {
  const found: Found[] = [];
  const names = await login.streamNames().catch((error: unknown) => {
    errors.push(`the streams of ${login.account} cannot be listed: ${errorText(error)}`);
    return [];
  });
  for (const stream of names) {
    await forStream(login, stream, errors, async () => {
      const info = parseObject(await login.run(['stream', 'info', '--json', '--', stream]));
      found.push({ login, stream, config: objectOf(info?.config) });
    });
  }
  return found;
}

/** Notes a failure of `work`, unless the stream was deleted meanwhile. */
async function forStream(
  login: Login,
  stream: string,
  errors: string[],
  work: () => Promise<void>,
): Promise<void> {
  try {
    await work();
  } catch (error) {
    const names = await login.streamNames().catch(() => [stream]);
    if (names.includes(stream))
      errors.push(`stream ${login.account} > ${stream} was not saved: ${errorText(error)}`);
  }
}

async function saveStream(
  login: Login,
  stream: string,
  backup: string,
): Promise<Omit<SavedStream, 'hasSources'>> {
  const folder = streamFolder(backup, login.account, stream);
  try {
    await login.run(['backup', 'stream', '--no-progress', '--consumers', '--', stream, folder]);
    await runNats(['--no-context', 'backup', 'validate', '--no-progress', folder]);
    return { account: login.account, stream, files: await checksums(folder) };
  } catch (error) {
    await rm(folder, { recursive: true, force: true });
    throw error;
  }
}

/** An error for each account that has streams on some server, and no login. */
async function leftOutAccounts(system: string, logins: readonly Login[]): Promise<string[]> {
  try {
    const accounts = await accountsWithStreams(await Login.open(system));
    for (const { account } of logins) accounts.delete(account);
    return [...accounts].map(
      (account) => `the account ${account} has streams that were not saved: add a context for it`,
    );
  } catch (error) {
    return [`context "${system}": ${errorText(error)}`];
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
  const details = responses.flatMap(({ data }) => listOf(objectOf(data).account_details));
  return new Set(
    details
      .map(objectOf)
      .filter(({ stream_detail }) => listOf(stream_detail).length > 0)
      .map(({ id, name }) => textOf(id) || textOf(name)),
  );
}
