/** How a stream ends for good. */
import { dirname } from 'node:path';
import { errorText } from '../../base/error-text.ts';
import type { Backoff } from '../../platform/backoff.ts';
import { Chore, never } from '../../platform/chore.ts';
import { isOutOfSpace } from '../../store/commit/write-all.ts';
import { prepareCleanup } from '../sourcing/consumer-cleanup.ts';
import { reopenStream } from './recover-account.ts';
import type { Stream } from './stream.ts';
import { announceDeleted, describeDeleted, isWorthKeeping } from './stream-keeper.ts';

const reopenings: Backoff = { first: 1000, most: 30_000 };

/**
 * Removes the stream, its consumers and its files, durably. When the disk does not let them go the stream is there again, as after
 * a restart, and this rejects. `hasMoved`: the stream goes on elsewhere, and needs its objects in the bucket.
 */
export function deleteStream(stream: Stream, hasMoved = false): Promise<void> {
  const { account, offload } = stream;
  const remove = (): Promise<void> => removeStream(stream);
  return account.cleanups.withNote(stream, undefined, () =>
    offload === undefined || hasMoved ? remove() : offload.givingUp(remove),
  );
}

async function removeStream(stream: Stream): Promise<void> {
  const { account, name } = stream;
  const { disk, directory } = account.storeParts(name);
  const cleanUp = prepareCleanup(stream);
  account.streams.delete(name);
  try {
    // A cluster has decided before it comes here (meta/reconcile/stream-steps.ts).
    await (!account.js.isClustered && isWorthKeeping(stream)
      ? keepStream(stream)
      : stream.stop(true));
  } catch (error) {
    if ((await disk.stat(directory)) !== undefined) {
      await reopenStream(stream);
      // In a cluster the assignment is gone, so the stream is not needed again.
      if (!account.js.isClustered) reopenWhileOffline(stream);
      throw error;
    }
    // It is gone; a start removes the rest of its files.
    const label = `'${account.name} > ${name}'`;
    account.host.logger.warn(`Files of stream ${label} could not be removed: ${errorText(error)}`);
  }
  account.js.folders.forget(account.directory, name);
  cleanUp();
  // The removal goes on when this sync fails, but must not be confirmed without it.
  const parent = dirname(directory);
  if (stream.config.storage === 'file' && (await disk.stat(parent)) !== undefined)
    await disk.syncDirectory(parent);
}

async function keepStream(stream: Stream): Promise<void> {
  const { account, name } = stream;
  const copy = describeDeleted(stream);
  announceDeleted(stream);
  await stream.stop(false).catch((error: unknown) => {
    if (!isOutOfSpace(error)) throw error;
  });
  const { path } = account.storeParts(name);
  await account.js.deletedStreams?.keep(path, `${account.name} > ${name}`, copy);
}

/** The disk that refused the deletion may also refuse to open the stream for a while. A purge of the account ends the attempts. */
function reopenWhileOffline(stream: Stream): void {
  const { offline, chores, life, host } = stream.account;
  const { name } = stream;
  if (!offline.has(name) || life.isClosed) return;
  const attempt = async (): Promise<number> => {
    if (offline.has(name)) await reopenStream(stream);
    if (offline.has(name)) throw new Error(offline.get(name));
    chores.delete(chore);
    return never;
  };
  const rules = { time: host, name: 'opening the stream', pauses: reopenings };
  const chore: Chore = new Chore(rules, () => life.change(name, attempt));
  chores.add(chore);
  chore.retryLater();
}
