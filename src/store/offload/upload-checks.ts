/** An object counts as the upload of its messages only when it was read back. If it fails that check, they are uploaded again. */
import { describeFault, rejectionFor } from './bad-object.ts';
import { MismatchError } from './conversions.ts';
import { inspectObject } from './inspect-object.ts';
import { isAccepted, type StreamObject } from './object-list.ts';
import type { OffloadContext } from './offload-context.ts';

/** The objects that count as the upload of messages which are still whole, from the newest on. */
export function objectsOfWhole({ objects, store }: OffloadContext): StreamObject[] {
  const from = store.local
    .wholeBlocks()
    .find(({ msgs, isOffloaded }) => msgs > 0 && !isOffloaded)?.firstSequence;
  if (from === undefined) return [];
  const isNeeded = ({ first, last }: StreamObject): boolean =>
    last <= store.lastSequence && (store.nextLive(Math.max(first, from)) || last + 1) <= last;
  return objects
    .from(from)
    .filter((one) => isAccepted(one) && isNeeded(one))
    .reverse();
}

/** Resolves with what is wrong with the object, or with undefined. Rejects if the bucket or the disk fails. */
export async function checkUpload(
  context: OffloadContext,
  object: StreamObject,
): Promise<string | undefined> {
  const { equal, fault } = await inspectObject(context, object);
  let error = fault;
  for (const { first, last } of equal.missingOf([object])) {
    const lacking = context.store.nextLive(first);
    if (lacking > 0 && lacking <= last) error ??= new MismatchError(lacking, true);
  }
  if (error === undefined) {
    object.isChecked = true;
    return undefined;
  }
  object.rejection = rejectionFor(error);
  const text = `${describeFault(object.key, error)}, so its messages stay on disk and are uploaded again`;
  context.owner.warn(text);
  return text;
}
