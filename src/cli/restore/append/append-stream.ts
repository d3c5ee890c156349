/** Adds the messages of a backup to a stream that was created again, or was purged. It removes and replaces none of the messages that are there. */
import { errorText } from '../../../base/error-text.ts';
import { countOf, type Json, objectOf, textOf } from '../../../base/foreign-json.ts';
import { gapEndMin } from '../../../jetstream/stream/sequence-gap.ts';
import { counted } from '../../../monitor/findings/wording.ts';
import type { Target } from '../../backup/restored-stream.ts';
import { readContents, readDescription } from '../../backup/saved-contents.ts';
import { ResponseError } from '../../client/client-errors.ts';
import { labelOf } from '../../client/named-stream.ts';
import { type OnProgress, say, withProgress } from '../../terminal.ts';
import { leaveGapIn } from '../reused-sequences.ts';
import { appendByKey } from './append-by-key.ts';
import {
  appendBySource,
  carrierName,
  carrierOf,
  checkRoom,
  drainCarrier,
  fillOwnCarrier,
} from './append-by-source.ts';
import {
  carriersOf,
  earlierCarriersOf,
  removedKey,
  settledDeliveries,
  settledKey,
  unsettledRemovals,
} from './earlier-carriers.ts';
import { type Lacking, lackingMessages } from './lacking-messages.ts';
import { checkAddable, refusal } from './refusals.ts';
import { isKeyed } from './subject-limits.ts';

export async function appendStream(target: Target, isPurged = false): Promise<void> {
  const { login, stream, folder } = target;
  const label = labelOf(target);
  const info = await login.insist(`STREAM.INFO.${stream}`);
  const config = objectOf(info.config);
  const saved = await readDescription(folder);
  const isEmpty = countOf(saved.state.messages) === 0;
  // A counter adds the total of each of its sources, so the saved total comes on top of the new one.
  const byKey = !isEmpty && !config.allow_msg_counter && (await isKeyed(target, config));
  if (!isEmpty) await checkAddable(target, config, byKey);
  const own = await carrierOf(target, info);
  const hasBegun = (await login.streamInfo(own)) !== undefined;
  const leavesOut = hasBegun || (await earlierCarriersOf(target, info, own)).length > 0;
  const lacking = isPurged && !hasBegun ? await lackingMessages(target, config) : undefined;
  const result = await withProgress(`Adding to ${label}`, async (onProgress) => {
    // With interest retention, a message stays only if its consumer is there.
    await addMissingConsumers(target);
    if (isEmpty) return 'The backup has none.';
    if (lacking?.state.messages === 0) return 'None had been purged.';
    const hasGap = hasBegun || (leavesOut && countOf(objectOf(info.state).last_seq) >= gapEndMin);
    const isSuccessor = !isPurged && !hasGap && saved.created !== info.created;
    const wanted = lacking ?? { state: saved.state, has: () => true };
    if (!hasBegun && !(byKey && config.discard === 'new')) checkRoom(info, wanted.state);
    if (isSuccessor) await leaveGapIn(target, info);
    if (!byKey) return appendBySource(target, info, wanted, onProgress);
    return appendByKey(target, config, onProgress);
  });
  if (leavesOut && !isEmpty) await appendLacking(target, true);
  else if (lacking !== undefined) checkNoneDeleted(target, config, lacking);
  say(`Added the saved messages to ${label}. ${result}`);
}

/** In a stream that removes what is acknowledged, such messages are done. */
function checkNoneDeleted(target: Target, config: Json, { state, deleted }: Lacking): void {
  if (deleted === 0 || (config.retention !== 'limits' && state.messages > 0)) return;
  if (state.messages > 0)
    say(`Added ${counted(state.messages, 'purged message')} to ${labelOf(target)}.`);
  throw refusal(
    target,
    `those that are missing (${deleted}) were deleted one by one, and not purged`,
  );
}

/**
 * Checks that a stream still has the messages that an earlier command has added, because it may have been purged since. Resolves
 * with whether it has added any again, and rejects if some are missing that it cannot add.
 */
export async function appendLacking(target: Target, mayAdd: boolean): Promise<boolean> {
  const { login, stream } = target;
  const info = await login.insist(`STREAM.INFO.${stream}`);
  const config = objectOf(info.config);
  if (config.mirror) return false;
  return withProgress(`Comparing ${labelOf(target)}`, async (onProgress) => {
    const carriers = await carriersOf(target, info);
    for (const one of carriers.filter(({ state }) => countOf(objectOf(state).messages) > 0))
      await drainCarrier(target, textOf(objectOf(one.config).name), onProgress);
    const lacking = await lackingMessages(target, config);
    const count = lacking.state.messages + lacking.deleted;
    if (count === 0) return false;
    const gone = `an earlier command has added them, and ${count} of them have been removed since`;
    if (config.retention !== 'limits') {
      const { state } = await login.insist(`STREAM.INFO.${stream}`);
      const settled = await settledDeliveries(target);
      const before = leastNoted(carriers, settledKey, 0);
      // The consumers may have done newer jobs in their place.
      const isPurged =
        unsettledRemovals(objectOf(state), settled) > leastNoted(carriers, removedKey, Infinity);
      if (settled - before >= count && !isPurged) return false;
      // Nothing says which of them the consumers have done.
      if (settled > 0 && settled !== before) throw refusal(target, gone);
    }
    if (config.allow_msg_counter) throw refusal(target, gone);
    if (!mayAdd) throw new Error(`${gone}: add them again with --append`);
    if (lacking.state.messages > 0) await addAgain(target, lacking, onProgress);
    checkNoneDeleted(target, config, lacking);
    say(
      `Added the saved messages to ${labelOf(target)} again, of which ${count} had been removed.`,
    );
    return true;
  });
}

const leastNoted = (carriers: readonly Json[], key: string, ifNone: number): number =>
  Math.min(
    ...carriers.map(({ config }) => Number(objectOf(objectOf(config).metadata)[key] ?? ifNone)),
  );

async function addAgain(target: Target, lacking: Lacking, onProgress: OnProgress): Promise<void> {
  const { login, stream } = target;
  const info = await login.insist(`STREAM.INFO.${stream}`);
  const config = objectOf(info.config);
  const byKey = await isKeyed(target, config);
  await checkAddable(target, config, byKey);
  if (byKey) {
    if (config.discard !== 'new') checkRoom(info, lacking.state);
    await appendByKey(target, config, onProgress);
    return;
  }
  const name = carrierName(stream, [await carrierOf(target, info), objectOf(info.state).last_seq]);
  await fillOwnCarrier(target, info, name, [], lacking);
  await drainCarrier(target, name, onProgress);
  await login.api(`STREAM.DELETE.${name}`);
}

/** Their positions are sequences of the saved stream, which mean nothing in the new one. */
async function savedConsumersOf(folder: string): Promise<Json[]> {
  return [...(await readContents(folder)).consumers.values()].map(({ config }) => {
    if (!textOf(config.deliver_policy).startsWith('by_start')) return config;
    return {
      ...config,
      deliver_policy: 'all',
      opt_start_seq: undefined,
      opt_start_time: undefined,
    };
  });
}

/** Creates those of the saved durable consumers that the stream lacks. It warns of each that the servers refuse. */
export async function addMissingConsumers(target: Target): Promise<void> {
  const { login, stream, folder } = target;
  const configs = await savedConsumersOf(folder);
  const infos = await login.whenAvailable(() => login.consumerInfos(stream));
  const present = new Set(infos.map(({ name }) => name));
  for (const config of configs) {
    const name = textOf(config.durable_name);
    if (name === '' || config.direct || config.sourcing || present.has(name)) continue;
    const request = {
      stream_name: stream,
      action: 'create',
      config: { ...config, num_replicas: 0 },
    };
    await login.insist(`CONSUMER.CREATE.${stream}.${name}`, request).catch((error: unknown) => {
      if (!(error instanceof ResponseError)) throw error;
      say(`Warning: consumer ${name} of ${labelOf(target)} was not created: ${errorText(error)}`);
    });
  }
}
