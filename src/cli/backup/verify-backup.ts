import { counted, spanText } from '../../monitor/findings/wording.ts';
import { placeText } from '../client/login.ts';
import { findBackup } from './backup-folders.ts';
import { damageOf, readManifest } from './manifest.ts';
import { leftOutText, withoutOffloadedText } from './offloaded-streams.ts';

/** Checks that a backup is complete, unchanged and recent. It needs no server. Resolves with the errors. */
export async function verifyBackup(
  path: string,
  ageMsMax: number | undefined,
  say: (line: string) => void,
): Promise<string[]> {
  const backup = await findBackup(path);
  const { time, streams: whole, offloaded, errors: missing } = await readManifest(backup);
  const streams = [...whole, ...offloaded];
  const ageMs = Math.max(0, Date.now() - Date.parse(time));
  const errors = missing.map((error) => `${backup} is incomplete: ${error}`);
  errors.push(...(await damageOf(backup, streams)));
  if (ageMsMax !== undefined && ageMs > ageMsMax)
    errors.push(`${backup} is ${spanText(ageMs)} old: read the log of the scheduled backup`);
  const accounts = counted(new Set(streams.map(({ account }) => account)).size, 'account');
  const contents = `${counted(streams.length, 'stream')} of ${accounts}${withoutOffloadedText(offloaded)}`;
  for (const one of offloaded)
    say(
      `Warning: ${placeText(one)} > ${one.stream} is offloaded. ${leftOutText(one.stream, one.offloadId)}`,
    );
  if (errors.length === 0)
    say(`The backup ${backup} is intact. It has ${contents}, and is ${spanText(ageMs)} old.`);
  return errors;
}
