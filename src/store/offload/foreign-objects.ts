/**
 * Finds objects that a copy of the store has uploaded with other messages. They must not pass for the upload of ours, or a restore
 * would return theirs without a conflict. Two streams that have diverged never agree again. So it compares the last message of each
 * object, from the newest one on, until one is equal. That usually takes two requests after a start or a change of leader.
 */
import { StoredMsg } from '../stored-msg.ts';
import { describeFault, rejectionFor } from './bad-object.ts';
import { isEqual, MismatchError } from './conversions.ts';
import { downloadSegments, downloadTable } from './download.ts';
import { isAccepted, type StreamObject } from './object-list.ts';
import type { OffloadContext } from './offload-context.ts';
import type { RecordRun } from './record-run.ts';

/** Rejects if the bucket or the disk fails. */
export async function rejectForeignObjects(context: OffloadContext): Promise<void> {
  const { objects, owner, store } = context;
  const { all } = objects;
  for (let i = all.length - 1; i >= 0 && !all[i]!.isOwn; i--) {
    const object = all[i]!;
    if (!isAccepted(object) || object.last > store.core.lastSequence) continue;
    try {
      await compareLast(context, object);
      object.isOwn = true;
      return;
    } catch (error) {
      const fault = describeFault(object.key, error);
      if (fault === undefined) throw error;
      object.rejection = rejectionFor(error);
      owner.warn(`${fault}, so its messages are uploaded again`);
    }
  }
}

/** There is nothing to compare if the stream has no whole message in its range. */
async function compareLast(context: OffloadContext, object: StreamObject): Promise<void> {
  const { local, heads } = context.store;
  const block = local.wholeBlocks().findLast((one) => one.previousLive(object.last) > 0);
  const sequence = block?.isOffloaded === false ? block.previousLive(object.last) : 0;
  if (sequence < object.first) return;
  const table = await downloadTable(context, object);
  const index = table.segmentOf(sequence);
  const runs: RecordRun[] = [];
  await downloadSegments(context, { object, table }, [index, index + 1], (run) => runs.push(run));
  const msg = new StoredMsg();
  while (heads.read(sequence, msg) === 'cold') await heads.warm(sequence);
  if (heads.read(sequence, msg) !== 'ok' || msg.isStub) return;
  const at = runs[0]!.find(sequence);
  if (at < 0 || !isEqual(msg, runs[0]!, at)) throw new MismatchError(sequence, at < 0);
}
