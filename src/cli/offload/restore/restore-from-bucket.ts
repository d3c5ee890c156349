/**
 * Copies a stream from the bucket: it plans, copies, checks, applies the limits, and then hands the stream over (target-store.ts).
 *
 * What must stay true:
 * - The old objects are only read. The copy has a new id from its first file on, so no sweep or deletion mark of it can reach them.
 * - The store gets the stream by one rename, after the check.
 * - Every step can be repeated after a crash (restore-state.ts).
 */

import { nanosToBigInt } from '../../../base/nanos.ts';
import { rfc3339 } from '../../../base/rfc3339.ts';
import { storeConfigOf } from '../../../jetstream/local/stream.ts';
import { counted, sizeText } from '../../../monitor/findings/wording.ts';
import type { FileStreamStore } from '../../../store/file/file-store.ts';
import type { StoreState } from '../../../store/stream-store.ts';
import type { Description } from '../description.ts';
import { timeText } from '../list-streams.ts';
import { SourceBucket } from '../source-bucket.ts';
import { gapsText, rangesText, sizeOf } from '../source-objects.ts';
import {
  exceededLimit,
  exceededText,
  expiredBeforeNs,
  refuseLoss,
  removeReplaced,
  removeSuperseded,
} from './apply-limits.ts';
import { BadCopyError, checkCopy } from './check-copy.ts';
import { CopyOffload } from './copy-offload.ts';
import { CopyFiller, type FillParts } from './fill-copy.ts';
import type { RestoreContext } from './restore-context.ts';
import { planRestore, type RestorePlan } from './restore-plan.ts';
import { describeCopy, withCopy } from './stream-copy.ts';
import { TargetStore } from './target-store.ts';
import { WorkFolder } from './work-folder.ts';

interface Restore extends Omit<FillParts, 'store' | 'offload'> {
  /** The definition of the new stream. */
  readonly copy: Description;
}

/** Rejects with an error for the operator. */
export async function restoreFromBucket(context: RestoreContext): Promise<void> {
  try {
    await TargetStore.whileLocked(context, (target) => restoreInto(context, target));
  } catch (error) {
    if (!context.host.signal.aborted) throw error;
    throw new Error('the restore was interrupted: repeat the command to continue it');
  }
}

async function restoreInto(context: RestoreContext, target: TargetStore): Promise<void> {
  const { host, settings, request } = context;
  // This comes first, because the server may run again before a failed restore is repeated.
  if (await target.keepObjects(request.id))
    host.say('The stream was deleted in this store. Its old objects will now stay in the bucket.');
  const bucket = new SourceBucket(settings, host, request.timeoutMs);
  const plan = await planRestore(context, bucket);
  const { config } = plan.description;
  const account = request.account ?? plan.description.account;
  const label = `'${account} > ${config.name}'`;
  const folder = new WorkFolder(context, target);
  target.checkAccount(account);
  if (await target.hasStream(account, plan, (await folder.readState())?.id)) {
    await folder.remove();
    return host.say(
      `An earlier attempt has already ${target.isLive ? 'copied' : 'restored'} ${label}.`,
    );
  }
  const source = `${counted(plan.objects.length, 'object')} with ${sizeText(sizeOf(plan.objects))}`;
  host.say(`Restoring ${label} from ${source}, ${sequencesText(plan)}.`);
  const state = await folder.begin(plan, account);
  const copy = describeCopy(context, plan, state);
  const restore = { context, bucket, plan, folder, state, copy };
  if (state.step === 'copying') await withCopy(context, folder, copy, (one) => fill(restore, one));
  const result = await checkAndLimit(restore);
  await folder.moveToStore(state);
  for (const line of await reportOf(restore, label, result)) host.say(line);
}

async function fill(restore: Restore, store: FileStreamStore): Promise<void> {
  const { context, bucket, plan, folder, state, copy } = restore;
  const offload = new CopyOffload(context, state.id, copy, store.offload);
  try {
    await offload.start();
    await new CopyFiller({ context, bucket, plan, folder, state, store, offload }).run();
    // So a restore of the copy can explain its gaps too.
    store.offload.ledger.learn([...plan.removed].filter(({ last }) => last <= plan.last));
    await offload.finish();
  } finally {
    await offload.stop();
  }
}

interface Result extends StoreState {
  /** Some messages are older than `max_age`. */
  readonly hasExpired: boolean;
}

async function checkAndLimit(restore: Restore): Promise<Result> {
  const { context, bucket, folder, state, copy } = restore;
  try {
    return await withCopy(context, folder, copy, async (store) => {
      await checkCopy(context.host, bucket, store, state);
      return applyLimits(restore, store);
    });
  } catch (error) {
    if (!(error instanceof BadCopyError)) throw error;
    await folder.discard(state);
    throw new Error(
      `the copy has failed its check: ${error.message}\nIt was discarded. Repeat the command to begin anew.`,
    );
  }
}

async function applyLimits(restore: Restore, store: FileStreamStore): Promise<Result> {
  const { context, folder, state, copy, plan } = restore;
  const { host } = context;
  if (state.step === 'copying') state.step = 'limiting';
  await folder.save(state);
  if (plan.record?.replaced.size) await removeSuperseded(host, store, plan.record.replaced);
  await removeReplaced(host, store, copy.config);
  if (plan.objects.length > 0) refuseLoss(store.state(), copy.config, host.clock.nowNs());
  const limit = exceededLimit(store, copy.config);
  if (limit !== undefined && !context.request.appliesLimits) throw new Error(exceededText(limit));
  state.isTrimmed ||= limit !== undefined;
  await folder.save(state);
  await store.updateConfig(storeConfigOf(copy.config));
  await store.settled();
  const result = store.state();
  const firstNs = nanosToBigInt(result.firstTimeHi, result.firstTimeLo);
  return {
    ...result,
    hasExpired:
      result.msgs > 0 && firstNs < (expiredBeforeNs(copy.config, host.clock.nowNs()) ?? 0n),
  };
}

function sequencesText({ first, last }: { first: number; last: number }): string {
  return first > 0 && first <= last
    ? `sequences ${rangesText([{ first, last }])}`
    : `last sequence ${last}`;
}

function removalsText({ record, last }: RestorePlan, { msgs, firstSequence }: StoreState): string {
  if (record === undefined)
    return 'Warning: no record of removals was used, so deleted and purged messages may have returned.';
  const isEarlier = firstSequence < record.first && !record.replaced.has(firstSequence);
  const time = timeText(record.writtenMs);
  return isEarlier || msgs > record.messages + Math.max(0, last - record.last)
    ? `Warning: at ${time} the stream had only ${counted(record.messages, 'message')}, from sequence ${record.first}. Others have returned that it had lost, or had removed before it kept a record.`
    : `Messages that were removed before ${time} are left out.`;
}

async function reportOf(restore: Restore, label: string, result: Result): Promise<string[]> {
  const { plan, state, folder } = restore;
  const { msgs, bytes, firstSequence: first, lastSequence: last } = result;
  const lastTime = rfc3339(nanosToBigInt(result.lastTimeHi, result.lastTimeLo));
  const removed = state.messages - msgs;
  const lines = [
    `${folder.target.isLive ? 'Copied' : 'Restored'} and checked ${label}: ${counted(msgs, 'message')} with ${sizeText(bytes)}, ${sequencesText({ first, last })}. Its new id is ${state.id}.`,
    msgs === 0
      ? 'The stream was empty, and has no consumers. --include-removed restores removed messages whose objects still exist.'
      : `The newest message is from ${lastTime}. Later ones were not restored, and new ones will follow after a gap in the sequences. The stream has no consumers.`,
    removalsText(plan, result),
    plan.first > 1 &&
      !plan.removed.has(plan.first - 1) &&
      `No object has the sequences before ${plan.first}.`,
    plan.gaps.length > 0 && `Warning: ${gapsText(plan.gaps)}.`,
    state.skipped.length > 0 &&
      `Warning: the sequences ${rangesText(state.skipped)} could not be read, and are missing.`,
    removed > 0 &&
      `The limits and rollups of the stream have removed ${counted(removed, 'message')}.`,
    result.hasExpired && 'The server will remove the messages that are older than max_age.',
    ...(folder.target.isLive ? [] : await nextSteps(restore)),
  ];
  return lines.filter((line) => line !== false);
}

/** For the store of a stopped server. */
async function nextSteps({ plan, folder }: Restore): Promise<string[]> {
  const { num_replicas } = plan.description.config;
  const lines = [
    num_replicas > 1 &&
      `The stream had ${num_replicas} replicas, and now has one. Scale it up in its cluster.`,
    (await folder.target.isOfCluster())
      ? 'This store belongs to a cluster. Start the server, and the cluster adopts the stream, unless it still has one of that name.'
      : 'Start the server, or run "tnatsd store adopt" to bring the stream into a cluster.',
  ];
  return lines.filter((line) => line !== false);
}
