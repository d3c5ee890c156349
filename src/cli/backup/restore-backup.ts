/**
 * Restores the accounts of a backup. Logins, checksums and names are checked before the first stream is created. At the
 * end, every stream is compared with the backup, including those that were skipped.
 */
import { errorText } from '../../base/error-text.ts';
import { countOf } from '../../base/foreign-json.ts';
import { type Login, placeText } from '../client/login.ts';
import { bringStream } from '../restore/bring-stream.ts';
import { archiveSource } from '../restore/send-archive.ts';
import { isUnused, removeIfUnused } from '../restore/unused-stream.ts';
import { say, withProgress } from '../terminal.ts';
import { findBackup, lastBackupsOf } from './backup-folders.ts';
import { streamsLostBetween } from './lost-streams.ts';
import {
  damageOf,
  type OffloadedStream,
  readManifest,
  type SavedStream,
  streamFolder,
} from './manifest.ts';
import { bucketCommand, completeOffloaded } from './offloaded-streams.ts';
import type { Logins } from './open-logins.ts';
import { differencesOf, scaleConsumers, type Target } from './restored-stream.ts';
import { readDescription } from './saved-contents.ts';

export interface RestoreOptions {
  readonly path: string;
  /** Undefined: all streams. */
  readonly only?: string;
  /** Streams that exist are left as they are, instead of preventing the restore. */
  readonly skipsExisting: boolean;
  /** Accounts without a context, and offloaded streams that do not exist, are left out instead of failing the restore. */
  readonly isPartial: boolean;
  /** Undefined: as in the backup. */
  readonly replicas: number | undefined;
}

interface Step extends SavedStream, Target {
  readonly label: string;
  /** A stream that is about to be replaced does not count. */
  readonly exists: boolean;
  readonly isReplaced?: boolean;
}

/** A backup has the position of a source only in the headers of its messages. */
const mayLackPositions =
  'has sources, and had removed messages before the backup. If the newest copy from a source was among them, it may copy messages of that source again, or skip those that it had not copied yet';

/** Resolves with the errors. */
export async function restoreBackup(
  options: RestoreOptions,
  { logins, errors }: Logins,
): Promise<string[]> {
  const backup = await findBackup(options.path);
  const manifest = await readManifest(backup);
  const all = [...manifest.streams, ...manifest.offloaded];
  const isWanted = ({ stream }: SavedStream): boolean => stream === (options.only ?? stream);
  const planned = await planSteps(backup, manifest.streams.filter(isWanted), all, logins);
  const offloaded = await planSteps(backup, manifest.offloaded.filter(isWanted), all, logins);
  const lost = backup === options.path ? [] : await lastBackupsOf(streamsLostBetween, backup);
  for (const [label, path] of lost) {
    if (!planned.some((step) => step.label === label)) continue;
    const text = `${label} had lost messages or was created again before ${backup}, and ${path} has its earlier messages`;
    if (options.only === undefined) say(`Warning: ${text}`);
    else errors.push(`${text}: name one of these two backups`);
  }
  const steps: Step[] = [];
  for (const step of planned)
    steps.push(
      (await mayReplace(step, options)) ? { ...step, exists: false, isReplaced: true } : step,
    );
  if (errors.length === 0) errors.push(...obstacles(all, steps, offloaded, options));
  errors.push(
    ...(await withProgress('Checking the files', () => damageOf(backup, [...steps, ...offloaded]))),
  );
  if (errors.length > 0) return [...errors, 'nothing was restored'];
  for (const error of manifest.errors) say(`Warning: this backup is incomplete: ${error}`);
  // All go first, or an empty mirror would begin to copy its restored origin.
  const ready = await forEach(steps, 'was not replaced', errors, async (step) => {
    if (step.isReplaced) await removeIfUnused(step.login, step.stream);
  });
  const present = await forEach(ready, 'was not restored', errors, (step) =>
    restore(step, options.replicas),
  );
  await forEach(present, 'could not be compared with the backup', errors, async (step) => {
    errors.push(...(await withProgress(`Comparing ${step.label}`, () => compare(step, options))));
  });
  await forEach(offloaded, 'was not restored', errors, (step) => complete(step, options));
  const how = options.only === undefined ? 'with --skip-existing' : 'the command';
  if (errors.length > 0) return [...errors, `fix the cause, and repeat ${how}`];
  say(`The restore of ${backup} is finished.`);
  return [];
}

/** A stream that was saved without ever having had a message may be the result of an earlier attempt. */
async function mayReplace(step: Step, { skipsExisting }: RestoreOptions): Promise<boolean> {
  if (!step.exists) return false;
  // A stream that does not respond stays, and so does one whose backup is damaged. Both are reported later.
  const info = await step.login.streamInfo(step.stream).catch(() => undefined);
  if (info === undefined || !isUnused(info)) return false;
  return !skipsExisting || !isUnused(await readDescription(step.folder).catch(() => ({})));
}

/** Resolves with the steps that can go on. It gives up on servers that do not respond, instead of waiting for each stream. */
async function forEach<One extends Step>(
  steps: readonly One[],
  failure: string,
  errors: string[],
  work: (step: One) => Promise<void>,
): Promise<One[]> {
  const done: One[] = [];
  const silent = new Set<Login>();
  for (const step of steps) {
    if (silent.has(step.login)) continue;
    try {
      await work(step);
      done.push(step);
    } catch (error) {
      errors.push(`stream ${step.label} ${failure}: ${errorText(error)}`);
      if (step === steps.at(-1)) break;
      await step.login.streamNames().catch(() => {
        silent.add(step.login);
        errors.push(
          `the servers of ${placeText(step)} do not respond, so its remaining streams were left out`,
        );
      });
    }
  }
  return done.filter(({ login }) => !silent.has(login));
}

async function restore(step: Step, replicas: number | undefined): Promise<void> {
  const { login, stream, folder } = step;
  const isRestored =
    !step.exists && (await bringStream({ login, stream, replicas }, archiveSource(folder)));
  const note = step.isReplaced ? ', in place of a stream that never had a message' : '';
  if (replicas !== undefined) await scaleConsumers(step, replicas);
  say(isRestored ? `Restored ${step.label}${note}` : `Skipped ${step.label}, which exists`);
  if (!step.hasSources || !isRestored) return;
  const { state } = await readDescription(step.folder);
  if (countOf(state.messages) < countOf(state.last_seq))
    say(`Warning: ${step.label} ${mayLackPositions}`);
}

/** It never creates the stream, which would be empty and look restored. */
async function complete(
  step: Step & OffloadedStream,
  { isPartial, replicas, only }: RestoreOptions,
): Promise<void> {
  if (step.exists) return completeOffloaded(step, replicas, say);
  const text = `it is offloaded, and the backup does not have its messages. Get them from the bucket with ${bucketCommand(step.stream, step.offloadId)}`;
  if (only !== undefined) throw new Error(text);
  if (!isPartial) throw new Error(`${text}, or leave the stream out with --partial`);
  say(`Warning: ${step.label} was not restored: ${text}`);
}

/** Resolves with the errors. */
async function compare(step: Step, { only }: RestoreOptions): Promise<string[]> {
  const head = `stream ${step.label} differs from the backup`;
  const errors: string[] = [];
  for (const { isError, text, lacksAll } of await differencesOf(step)) {
    if (isError) errors.push(`${head}: ${text}`);
    else if (lacksAll && step.exists && only !== undefined)
      errors.push(
        `${head}: it has none of the saved messages, and this command has restored nothing`,
      );
    else say(`Warning: ${head}: ${text}`);
  }
  if (errors.length === 0) return [];
  return [
    ...errors,
    `to replace ${step.label} with its backup, delete it, which loses what it holds now`,
  ];
}

async function planSteps<Saved extends SavedStream>(
  backup: string,
  saved: readonly Saved[],
  all: readonly SavedStream[],
  logins: readonly Login[],
): Promise<(Saved & Step)[]> {
  if (saved.length === 0) return [];
  const names = new Map<Login, Set<string>>();
  for (const login of logins) names.set(login, new Set(await login.streamNames()));
  return saved.flatMap((one) => {
    const login = loginFor(one, all, logins);
    if (login === undefined) return [];
    const label = `${placeText(login)} > ${one.stream}`;
    const exists = names.get(login)?.has(one.stream) === true;
    return { ...one, login, label, exists, folder: streamFolder(backup, one) };
  });
}

/** An account that was saved in one domain, and has one context, may be restored into a domain of another name. */
function loginFor(
  { account, domain }: SavedStream,
  saved: readonly SavedStream[],
  logins: readonly Login[],
): Login | undefined {
  const own = logins.filter((login) => login.account === account);
  const exact = own.find((login) => login.domain === domain);
  if (exact !== undefined || own.length !== 1) return exact;
  return saved.some((one) => one.account === account && one.hasDomainFolder) ? undefined : own[0];
}

function* obstacles(
  saved: readonly SavedStream[],
  steps: readonly Step[],
  offloaded: readonly Step[],
  { isPartial, skipsExisting, only }: RestoreOptions,
): Generator<string> {
  const leftOut = new Set(saved.map(placeText));
  for (const step of [...steps, ...offloaded]) leftOut.delete(placeText(step));
  if (isPartial && steps.length + offloaded.length === 0)
    yield only === undefined
      ? 'the backup has no streams of these accounts'
      : `the backup has no stream ${only} in the account of this context: if an older backup has it, name that backup's folder`;
  for (const account of isPartial ? [] : leftOut)
    yield `no context is in the account ${account}: add one, or leave the account out with --partial`;
  for (const { label, exists } of skipsExisting ? [] : steps) {
    if (exists) yield `stream ${label} exists: delete it, or keep it with --skip-existing`;
  }
}
