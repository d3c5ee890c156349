/**
 * The servers create the streams of MQTT again as soon as one device connects, so a restore must expect them to be in use. Such a stream
 * is replaced while it holds no message, and keeps the consumers of the devices. Otherwise the saved sessions and retained messages
 * are added to it. Queued messages cannot be added, because sessions refer to them by their sequences.
 */

import { randomUUID } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { mapConcurrently } from '../../base/concurrently.ts';
import { countOf, type Json, listOf, objectOf, textOf } from '../../base/foreign-json.ts';
import { isCarrierOf } from '../../jetstream/config/carriers.ts';
import { counted } from '../../monitor/findings/wording.ts';
import { streams } from '../../mqtt/stored/names.ts';
import type { Target } from '../backup/restored-stream.ts';
import { readContents } from '../backup/saved-contents.ts';
import { isApiError } from '../client/client-errors.ts';
import { labelOf } from '../client/named-stream.ts';
import { type OnProgress, say, withProgress } from '../terminal.ts';
import { carrierName, drainCarrier, fillCarrier, setSource } from './append/append-by-source.ts';
import { appendStream } from './append/append-stream.ts';
import { bringStream, type Source } from './bring-stream.ts';
import type { Conversion } from './converted-archive.ts';
import { archiveSource } from './send-archive.ts';
import { readSessionConsumers } from './session-consumers.ts';
import { removeIfUnused } from './unused-stream.ts';

/** Messages for connected devices leave their stream within moments. */
const deliveryWait = { tries: 20, pauseMs: 250 } as const;
const requestsAtOnce = 32;

export const isMqttStream = (name: string): boolean =>
  Object.values(streams).some((one) => one === name);

const isEmpty = ({ state }: Json): boolean => countOf(objectOf(state).messages) === 0;

export async function restoreMqttStream(
  target: Target,
  replicas: number | undefined,
): Promise<'restored' | 'appended'> {
  const { stream } = target;
  const mayAppend = stream === streams.sessions || stream === streams.retained;
  // A device may create the stream again just after its removal, so these outlast an attempt.
  const consumers: Json[] = [];
  let lastSequenceMin = 0;
  if (stream === streams.messages || stream === streams.releases) {
    // An interrupted restore may have deleted the stream with its consumers.
    const recorded = await readSessionConsumers(target);
    if ((await target.login.streamInfo(stream)) === undefined) consumers.push(...recorded.configs);
    lastSequenceMin = recorded.lastSequence;
  }
  const isDraining = mayAppend ? undefined : watchDeliveries();
  for (let tries = mayAppend ? 1 : deliveryWait.tries; tries > 0; tries--) {
    if (await replaceIfEmpty(target, replicas, { consumers, lastSequenceMin }, isDraining))
      return 'restored';
    await pause(deliveryWait.pauseMs);
  }
  if (!mayAppend && !(await readContents(target.folder)).listsMessages)
    throw new Error(
      'devices use it, and a nats-server before 2.15 has saved it: stop the devices, and delete the stream',
    );
  if (!mayAppend)
    throw new Error(
      `it holds new messages for devices: wait until they are delivered, or give them up with "nats stream purge '${stream}'"`,
    );
  if (stream === streams.retained) await appendStream(target);
  else await withProgress(`Adding to ${labelOf(target)}`, (show) => appendSessions(target, show));
  return 'appended';
}

/**
 * A busy stream is never empty. The function tells whether all messages that the stream had at an earlier call were delivered, which
 * is not so while one waits for a device that is away.
 */
function watchDeliveries(): (info: Json) => boolean {
  let awaited: number | undefined;
  return ({ state }) => {
    const { first_seq, last_seq } = objectOf(state);
    const wereDelivered = awaited !== undefined && countOf(first_seq) > awaited;
    if (awaited === undefined || wereDelivered) awaited = countOf(last_seq);
    return wereDelivered;
  };
}

/** The consumers of devices go into the archive, so the restored stream has them before it takes a message. */
async function replaceIfEmpty(
  target: Target,
  replicas: number | undefined,
  { consumers: addedConsumers, lastSequenceMin }: { consumers: Json[]; lastSequenceMin: number },
  isDraining: ((info: Json) => boolean) | undefined,
): Promise<boolean> {
  const { login, stream, folder } = target;
  const noteConsumers = async (): Promise<void> => {
    const infos = await login.whenAvailable(() => login.consumerInfos(stream));
    for (const config of infos.map((info) => objectOf(info.config)))
      if (config.durable_name) addedConsumers.unshift(config);
  };
  const conversion: Conversion = {
    config: (saved) => saved,
    keepsConsumer: () => true,
    message: (saved) => saved,
    addedConsumers,
    lastSequenceMin,
  };
  const { listsMessages } = await readContents(folder);
  // An archive of the older format cannot be converted, so it replaces only a stream without consumers.
  const isSpare = (info: Json): boolean =>
    isEmpty(info) &&
    (listsMessages || stream === streams.retained || !objectOf(info.state).consumer_count);
  const source: Source = (to, onProgress) =>
    archiveSource(folder, listsMessages && addedConsumers.length > 0 ? conversion : undefined)(
      to,
      onProgress,
    );
  return bringStream({ login, stream, replicas }, source, () =>
    removeIfUnused(login, stream, {
      isSpare,
      isDraining: listsMessages ? isDraining : undefined,
      beforeDelete: noteConsumers,
    }),
  );
}

/** No client may publish a session, so they come through a carrier. That of an interrupted attempt may have outdated ones. */
async function appendSessions(target: Target, onProgress: OnProgress): Promise<void> {
  const { login, stream } = target;
  for (const name of (await login.streamNames()).filter((one) => isCarrierOf(stream, one))) {
    await setSource(target, name, false);
    await login.api(`STREAM.DELETE.${name}`);
  }
  const { config } = await login.insist(`STREAM.INFO.${stream}`);
  const present = await subjectsOf(target);
  const name = carrierName(stream, [randomUUID()]);
  await fillCarrier(target, name, objectOf(config), (one) =>
    present.has(one.name) ? undefined : one,
  );
  // More devices have connected during that transfer.
  for (const filter of await subjectsOf(target)) {
    if (!present.has(filter)) await login.insist(`STREAM.PURGE.${name}`, { filter });
  }
  await drainCarrier(target, name, onProgress);
  await login.api(`STREAM.DELETE.${name}`);
  say(`Added the saved sessions to ${labelOf(target)}. Devices that have a new one keep it.`);
}

async function subjectsOf({ login, stream }: Target): Promise<Set<string>> {
  const subjects = new Set<string>();
  for (let offset = 0; ; ) {
    const page = await login.insist(`STREAM.INFO.${stream}`, { subjects_filter: '>', offset });
    const more = Object.keys(objectOf(objectOf(page.state).subjects));
    for (const subject of more) subjects.add(subject);
    offset += more.length;
    if (more.length === 0 || offset >= countOf(page.total)) return subjects;
  }
}

/** A device that came back before its session has begun a new one. Its saved consumer would collect messages for ever. */
export async function deleteAbandonedQueues(queues: Target): Promise<void> {
  const { login, stream, folder } = queues;
  const { config } = await login.insist(`STREAM.INFO.${streams.sessions}`);
  const prefix = textOf(listOf(objectOf(config).subjects)[0]).slice(0, -1);
  const infos = await login.whenAvailable(() => login.consumerInfos(stream));
  const saved = (await readContents(folder)).consumers;
  let [count, messages] = [0, 0];
  await mapConcurrently(infos, requestsAtOnce, async (info) => {
    const name = textOf(info.name);
    const [, hash] = /^([0-9A-Za-z]+)_/.exec(name) ?? [];
    if (hash === undefined || !saved.has(name)) return;
    if ((await recordOf(queues, prefix + hash)).includes(`"${name}"`)) return;
    await login.api(`CONSUMER.DELETE.${stream}.${name}`);
    count++;
    messages += countOf(info.num_pending) + countOf(info.num_ack_pending);
  });
  if (count > 0)
    say(
      `Warning: ${counted(count, 'saved MQTT queue')} with ${counted(messages, 'message')} will not be delivered, because the devices have begun new sessions`,
    );
}

/** It is empty if there is no such session. */
async function recordOf({ login }: Target, subject: string): Promise<Buffer> {
  try {
    const request = { last_by_subj: subject };
    const { message } = await login.insist(`STREAM.MSG.GET.${streams.sessions}`, request);
    return Buffer.from(textOf(objectOf(message).data), 'base64');
  } catch (error) {
    if (isApiError(error, 'JSNoMessageFound')) return Buffer.alloc(0);
    throw error;
  }
}
