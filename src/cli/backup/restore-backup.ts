/** Restores the accounts of a backup. Logins, checksums and names are checked before the first stream is created. */
import { errorText } from '../../base/error-text.ts';
import { findBackup } from './backup-folders.ts';
import { damageOf, readManifest, type SavedStream, streamFolder } from './manifest.ts';
import type { Login } from './nats-cli.ts';
import { openLogins } from './open-logins.ts';

export interface RestoreOptions {
  readonly path: string;
  readonly contexts: readonly string[];
  /** Streams that exist are left as they are, instead of preventing the restore. */
  readonly skipsExisting: boolean;
  /** Accounts without a context are left out, instead of preventing the restore. */
  readonly isPartial: boolean;
  /** Undefined: as in the backup. */
  readonly replicas: number | undefined;
}

interface Step extends SavedStream {
  readonly login: Login;
  readonly exists: boolean;
}

/** A restored origin has a new creation time, by which its readers take it for another stream. */
const copiesAgain =
  'has sources, and copies all messages of a restored origin again. If the origins still have all the messages that you need, delete this stream and create it again to remove the duplicates';

/** Resolves with the errors. */
export async function restoreBackup(
  options: RestoreOptions,
  say: (line: string) => void,
): Promise<string[]> {
  const backup = await findBackup(options.path);
  const manifest = await readManifest(backup);
  const { logins, errors } = await openLogins(options.contexts);
  const steps = await planSteps(manifest.streams, logins);
  if (errors.length === 0) errors.push(...obstacles(manifest.streams, steps, options));
  errors.push(...(await damageOf(backup, steps)));
  if (errors.length > 0) return [...errors, 'nothing was restored'];
  for (const error of manifest.errors) say(`Warning: this backup is incomplete: ${error}`);
  for (const step of steps) {
    const name = `${step.account} > ${step.stream}`;
    try {
      if (!step.exists) await restoreStream(backup, step, options.replicas);
      say(step.exists ? `Skipped ${name}, which exists` : `Restored ${name}`);
      if (step.hasSources && !step.exists) say(`Warning: ${name} ${copiesAgain}`);
    } catch (error) {
      errors.push(`stream ${name} was not restored: ${errorText(error)}`);
    }
  }
  if (errors.length > 0) return [...errors, 'fix the cause, and repeat with --skip-existing'];
  say(`The restore of ${backup} is finished.`);
  return [];
}

async function planSteps(saved: readonly SavedStream[], logins: readonly Login[]): Promise<Step[]> {
  const targets = new Map<string, { login: Login; names: Set<string> }>();
  for (const login of logins)
    targets.set(login.account, { login, names: new Set(await login.streamNames()) });
  return saved.flatMap((one) => {
    const target = targets.get(one.account);
    return target ? { ...one, login: target.login, exists: target.names.has(one.stream) } : [];
  });
}

function* obstacles(
  saved: readonly SavedStream[],
  steps: readonly Step[],
  { isPartial, skipsExisting }: RestoreOptions,
): Generator<string> {
  const leftOut = new Set(saved.map(({ account }) => account));
  for (const { account } of steps) leftOut.delete(account);
  if (isPartial && steps.length === 0) yield 'the backup has no streams of these accounts';
  for (const account of isPartial ? [] : leftOut)
    yield `no context is in the account ${account}: add one, or leave the account out with --partial`;
  for (const { account, stream, exists } of skipsExisting ? [] : steps) {
    if (exists)
      yield `stream ${account} > ${stream} exists: delete it, or keep it with --skip-existing`;
  }
}

async function restoreStream(
  backup: string,
  { login, account, stream }: Step,
  replicas: number | undefined,
): Promise<void> {
  const flags = ['--no-progress', ...(replicas === undefined ? [] : [`--replicas=${replicas}`])];
  await login.run(['backup', 'restore', 'stream', ...flags, streamFolder(backup, account, stream)]);
}
