/**
 * `tnatsd offload discard` deletes a history that no server uses. The objects that later histories have claimed stay, and from then on
 * their servers delete them as they remove the messages. An interrupted command can be repeated.
 */
import { mapConcurrently } from '../../base/concurrently.ts';
import { counted, digits, sizeText } from '../../monitor/findings/wording.ts';
import type { OffloadOptions } from '../../options/types.ts';
import { S3Bucket } from '../../s3/s3-bucket.ts';
import {
  claimOf,
  discardedKey,
  folderOf,
  isOurKey,
  ownerKey,
} from '../../store/offload/bucket-keys.ts';
import { releaseClaims } from '../../store/offload/deletions.ts';
import { putJson } from '../../store/offload/small-objects.ts';
import type { CommandHost } from './command-host.ts';
import { timeText } from './list-streams.ts';
import { SourceBucket } from './source-bucket.ts';
import { objectsOf, sizeOf } from './source-objects.ts';

export interface DiscardRequest {
  readonly id: string;
  /** Without this, the command only says what it would do. */
  readonly isConfirmed: boolean;
  /** The operator knows that its last server is gone. */
  readonly isForced: boolean;
  readonly timeoutMs: number;
}

const deletedTogether = 8;

/** Resolves with whether it is discarded. Rejects with an error for the operator. */
export async function discardHistory(
  host: CommandHost,
  settings: OffloadOptions,
  request: DiscardRequest,
): Promise<boolean> {
  const { id } = request;
  const source = new SourceBucket(settings, host, request.timeoutMs);
  host.showProgress('Listing the bucket');
  const folders = await source.listAll();
  const listed = (folders.get(id) ?? []).filter(({ key }) => isOurKey(key));
  const claimed = [...folders].filter(([, all]) => all.some(({ key }) => claimOf(key)?.by === id));
  if (listed.length + claimed.length === 0)
    throw new Error(`the bucket has nothing with the id ${id}: "offload list" shows the ids`);
  const folder = folderOf(listed);
  const owner = await source.ownerOf(id, folder);
  if (owner !== undefined && owner.overdueMs > host.clock.nowMs() && !request.isForced)
    throw new Error(
      `${id} may still be in use: ${owner.name} was last seen at ${timeText(owner.renewedMs)}\n` +
        `Repeat the command after ${timeText(owner.overdueMs)}. If you know that this store is gone, use --force.`,
    );
  const allNames = (folders.get('names') ?? []).map(({ key }) => key);
  const names = allNames.filter((key) => key.endsWith(id));
  const isReplaced =
    folder.isDiscarded ||
    folder.claims.length > 0 ||
    names.some((key) => hasNewerNamesake(key, allNames));
  if (!isReplaced && !request.isForced)
    throw new Error(
      `no later history has taken the place of ${id}, so a stopped server may still need its objects\n` +
        'If you have moved its store, start that server first. If you know that the store is gone, use --force.',
    );
  const through = Math.max(0, ...folder.claims.map((claim) => claim.through));
  const objects = objectsOf(listed);
  const due = objects.filter(({ first }) => first > through);
  const heirs = folder.claims.filter((claim) => claim.through > 0).map(({ by }) => by);
  if (owner !== undefined)
    host.say(`It was last used at ${timeText(owner.renewedMs)} by ${owner.name}.`);
  if (due.length < objects.length)
    host.say(
      `Keeping ${counted(objects.length - due.length, 'object')} for ${heirs.join(' and ')}.`,
    );
  const what = `${counted(due.length, 'object')} with ${sizeText(sizeOf(due))}`;
  if (!request.isConfirmed) {
    host.say(`This would delete ${what} for good. To do that, repeat the command with --yes.`);
    return false;
  }
  const bucket = new S3Bucket(settings, host, { attemptsMax: 5 });
  const keys = [...due, ...folder.records]
    .map(({ key }) => key)
    .concat(names, folder.leases, ownerKey(id));
  await putJson(bucket, discardedKey(id), {}, host.signal);
  let begun = 0;
  await mapConcurrently(keys, deletedTogether, (key) => {
    host.showProgress(`Deleting object ${digits(++begun)} of ${digits(keys.length)}`);
    return bucket.delete(key, host.signal);
  });
  for (const [history] of claimed) await releaseClaims(bucket, history, id, host.signal);
  if (folder.claims.length === 0) await bucket.delete(discardedKey(id), host.signal);
  host.say(`Discarded ${id}, and deleted ${what}.`);
  return true;
}

function hasNewerNamesake(key: string, keys: readonly string[]): boolean {
  const [name, created] = key.split('-');
  return keys.some(
    (other) => other.startsWith(`${name}-`) && Number(other.split('-')[1]) > Number(created),
  );
}
