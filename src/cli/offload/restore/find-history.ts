/** Finds the id of a stream in the bucket by its name, and the other way round. */

import { mapConcurrently } from '../../../base/concurrently.ts';
import { namesIn } from '../../../platform/files/read-if-there.ts';
import { isOffloadId } from '../../../store/lineage.ts';
import { meantStream } from '../../stream-names.ts';
import { newestDescription } from '../description.ts';
import { Fault, SourceBucket } from '../source-bucket.ts';
import { readHistory } from '../source-history.ts';
import type { RestoreContext } from './restore-context.ts';
import { storeOf } from './target-store.ts';

const readTogether = 8;
const triesMax = 5;

/** The ids of the histories with messages that have the name. */
async function historiesOf(context: RestoreContext): Promise<{ ids: string[]; stream: string }> {
  const { host, settings, request } = context;
  const { account, liveStream = '' } = request;
  const bucket = new SourceBucket(settings, host, request.timeoutMs);
  host.showProgress('Listing the bucket');
  const folders = await bucket.listAll();
  const all = [...folders.keys()].filter(isOffloadId);
  const names = await mapConcurrently(all, readTogether, async (id) => {
    const { objects, record } = await readHistory(bucket, id, (one) => folders.get(one) ?? []);
    if (objects.length === 0) return '';
    const found = await newestDescription(bucket, objects, record, triesMax);
    return found instanceof Fault || found.account !== account ? '' : found.config.name;
  });
  const stream = meantStream(liveStream, names);
  return { ids: all.filter((_, at) => names[at] === stream), stream };
}

/** Rejects unless exactly one history with messages has the name, or the restore of one was begun here. */
export async function findHistory(
  context: RestoreContext,
): Promise<{ id: string; stream: string }> {
  const { ids, stream } = await historiesOf(context);
  const workFolders = await namesIn(context.host.disk, `${storeOf(context)}.restore`);
  const begun = ids.filter((id) => workFolders.includes(id));
  const [id, ...others] = begun.length > 0 ? begun : ids;
  if (id !== undefined && others.length === 0) return { id, stream };
  throw choiceError(context, stream, ids.length);
}

/** A copy may be from an earlier loss. Rejects if the bucket has more histories than the one that was copied and that of the copy itself. */
export async function checkNoOtherHistory(
  context: RestoreContext,
  copiedId: string,
): Promise<void> {
  const { ids, stream } = await historiesOf(context);
  if (ids.filter((id) => id !== copiedId).length > 1)
    throw choiceError(context, stream, ids.length);
}

function choiceError({ request }: RestoreContext, stream: string, count: number): Error {
  const what = count === 0 ? 'no readable history' : `${count} histories`;
  return new Error(
    `the bucket has ${what} of ${request.account} > ${stream}: run "tnatsd offload list", and pass the right one with --id`,
  );
}

export async function streamOfHistory(bucket: SourceBucket, id: string): Promise<string> {
  const { objects, record } = await readHistory(bucket, id);
  const found = await newestDescription(bucket, objects, record, triesMax);
  if (!(found instanceof Fault)) return found.config.name;
  throw new Error(`${id} cannot be read: ${found.text}\n"tnatsd offload list" shows the ids.`);
}
