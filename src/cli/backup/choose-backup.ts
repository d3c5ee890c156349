/**
 * Chooses the backup for a restore from a directory. Scheduled backups go on after a loss, so the newest one may have been taken of
 * streams that applications have created again, and may lack the others.
 */
import { textOf } from '../../base/foreign-json.ts';
import { type Login, placeText } from '../client/login.ts';
import { meantStream } from '../stream-names.ts';
import { say } from '../terminal.ts';
import { backupsIn, findBackup, kindOf, lastBackupsOf } from './backup-folders.ts';
import { labelOf, streamsGoneBetween, streamsLostBetween } from './lost-streams.ts';
import { readManifest } from './manifest.ts';
import { type Placed, placeStreams, type RestoreOptions } from './restore-plan.ts';

/** For one stream, it is the newest backup that has that stream. */
export async function chooseBackup(
  { path, only }: RestoreOptions,
  logins: readonly Login[],
): Promise<string> {
  const newest = await findBackup(path);
  if (only === undefined || newest === path || (await hasStream(newest, only, logins)))
    return newest;
  for (const backup of (await backupsIn(path)).reverse()) {
    if (kindOf(backup) === 'incomplete') continue;
    if (!(await hasStream(backup, only, logins).catch(() => false))) continue;
    say(`${only} is not in ${newest}, so it comes from its last backup, ${backup}.`);
    return backup;
  }
  return newest;
}

async function hasStream(backup: string, name: string, logins: readonly Login[]): Promise<boolean> {
  const { streams, offloaded } = await readManifest(backup);
  const all = [...streams, ...offloaded];
  const names = placeStreams(backup, all, all, logins).map(({ stream }) => stream);
  return names.includes(meantStream(name, names));
}

export interface Choice {
  readonly backup: string;
  /** When it began. */
  readonly backupMs: number;
  /** The streams that are to be restored from it. */
  readonly planned: readonly Placed[];
}

/** Resolves with errors if the operator may have meant an earlier backup. There are none if a backup was named. */
export async function doubtsAbout(choice: Choice, options: RestoreOptions): Promise<string[]> {
  const { backup, planned } = choice;
  if (backup === options.path) return [];
  const labels = new Set(planned.map(labelOf));
  const doubts = [...(await lastBackupsOf(streamsLostBetween, backup))]
    .filter(([label]) => labels.has(label))
    .map(
      ([label, path]) =>
        `${label} had lost messages or was created again before ${backup}, and ${path} has its earlier messages: name one of these two backups`,
    );
  if (options.only !== undefined) return doubts;
  const places = [...new Set(planned.map(placeText))];
  const gone = [...(await lastBackupsOf(streamsGoneBetween, backup))]
    .filter(([label]) => places.some((place) => label.startsWith(`${place} > `)))
    .map(([label, path]) => `${label} is not in ${backup}, and its last backup is in ${path}`);
  if (gone.length > 0 && (await isOfPresentStreams(choice)))
    return [...doubts, ...gone.map((text) => `${text}: name that backup`)];
  for (const text of gone) say(`Warning: ${text}`);
  return doubts;
}

/** Whether all its streams have existed since before it was taken, so that it has nothing to restore. */
async function isOfPresentStreams({ planned, backupMs }: Choice): Promise<boolean> {
  for (const { login, stream } of planned) {
    const info = await login.streamInfo(stream).catch(() => undefined);
    if (!(Date.parse(textOf(info?.created)) < backupMs)) return false;
  }
  return true;
}
