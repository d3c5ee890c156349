/**
 * The servers create the streams of MQTT again as soon as one device connects, so a restore must expect them to be in use. Such a stream
 * is replaced while it holds no message, and keeps the consumers of the devices. Otherwise the saved sessions, retained messages
 * or queues are added to it.
 */

import { randomUUID } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { mapConcurrently } from '../../base/concurrently.ts';
import {
  countOf,
  type Json,
  listOf,
  objectOf,
  parseObject,
  textOf,
} from '../../base/foreign-json.ts';
import { isCarrierOf } from '../../jetstream/config/carriers.ts';
import { streams } from '../../mqtt/stored/names.ts';
import type { ArchiveEntry } from '../../store/format/snapshot-archive.ts';
import type { Target } from '../backup/restored-stream.ts';
import { readContents } from '../backup/saved-contents.ts';
import { labelOf } from '../client/named-stream.ts';
import { type OnProgress, say, withProgress } from '../terminal.ts';
import {
  carrierName,
  carrierOf,
  drainCarrier,
  fillCarrier,
  setSource,
} from './append/append-by-source.ts';
import { appendQueues } from './append/append-queues.ts';
import { appendStream } from './append/append-stream.ts';
import { presentCounts } from './append/subject-limits.ts';
import { bringStream, type Source } from './bring-stream.ts';
import type { Conversion } from './converted-archive.ts';
import { archiveSource } from './send-archive.ts';
import { readSessionConsumers, sessionHashOf, warnOfAbandoned } from './session-consumers.ts';
import { removeIfUnused } from './unused-stream.ts';

/** Messages for connected devices leave their stream within moments. */
const deliveryWait = { tries: 20, pauseMs: 250 } as const;
const requestsAtOnce = 32;

export const isMqttStream = (name: string): boolean =>
  Object.values(streams).some((one) => one === name);

const isEmpty = ({ state }: Json): boolean => countOf(objectOf(state).messages) === 0;

export interface MqttRules {
  readonly replicas: number | undefined;
  /** Devices may get saved messages for which they were not waiting. */
  readonly mayRepeat: boolean;
  /** The saved queues have not come back under their sequences. */
  readonly hasOtherSequences: boolean;
}

/** Whether an earlier command has begun to add the saved queues. They must not replace the stream then, although it may be empty. */
export async function hasQueueCarrier(target: Target, info: Json | undefined): Promise<boolean> {
  if (target.stream !== streams.messages || info === undefined) return false;
  return (await target.login.streamInfo(await carrierOf(target, info))) !== undefined;
}

export async function restoreMqttStream(
  target: Target,
  { replicas, mayRepeat, hasOtherSequences }: MqttRules,
): Promise<'restored' | 'appended'> {
  const { stream } = target;
  const addQueues = async (): Promise<'appended'> => {
    await withProgress(`Adding to ${labelOf(target)}`, (show) =>
      appendQueues(target, mayRepeat, show),
    );
    return 'appended';
  };
  if (await hasQueueCarrier(target, await target.login.streamInfo(stream))) return addQueues();
  const message = hasOtherSequences && stream === streams.sessions ? withoutSequences : undefined;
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
    if (await replaceIfEmpty(target, replicas, { consumers, lastSequenceMin, message }, isDraining))
      return 'restored';
    await pause(deliveryWait.pauseMs);
  }
  if (!mayAppend && !(await readContents(target.folder)).listsMessages)
    throw new Error(
      'devices use it, and a nats-server before 2.15 has saved it: stop the devices, and delete the stream',
    );
  if (!mayAppend) return addQueues();
  if (stream === streams.retained) await appendStream(target);
  else
    await withProgress(`Adding to ${labelOf(target)}`, (show) =>
      appendSessions(target, message, show),
    );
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

interface Changes {
  readonly consumers: Json[];
  readonly lastSequenceMin: number;
  readonly message: Conversion['message'] | undefined;
}

/** The consumers of devices go into the archive, so the restored stream has them before it takes a message. */
async function replaceIfEmpty(
  target: Target,
  replicas: number | undefined,
  { consumers: addedConsumers, lastSequenceMin, message }: Changes,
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
    message: message ?? ((saved) => saved),
    addedConsumers,
    lastSequenceMin,
  };
  const { listsMessages } = await readContents(folder);
  // An archive of the older format cannot be converted, so it replaces only a stream without consumers.
  const isSpare = (info: Json): boolean =>
    isEmpty(info) &&
    (listsMessages || stream === streams.retained || !objectOf(info.state).consumer_count);
  const source: Source = (to, onProgress) =>
    archiveSource(
      folder,
      listsMessages && (addedConsumers.length > 0 || message) ? conversion : undefined,
    )(to, onProgress);
  return bringStream({ login, stream, replicas }, source, () =>
    removeIfUnused(login, stream, {
      isSpare,
      isDraining: listsMessages ? isDraining : undefined,
      beforeDelete: noteConsumers,
    }),
  );
}

/** No client may publish a session, so they come through a carrier. That of an interrupted attempt may have outdated ones. */
async function appendSessions(
  target: Target,
  message: Changes['message'],
  onProgress: OnProgress,
): Promise<void> {
  const { login, stream } = target;
  for (const name of (await login.streamNames()).filter((one) => isCarrierOf(stream, one))) {
    await setSource(target, name, false);
    await login.api(`STREAM.DELETE.${name}`);
  }
  const { config } = await login.insist(`STREAM.INFO.${stream}`);
  const present = await subjectsOf(target);
  const name = carrierName(stream, [randomUUID()]);
  await fillCarrier(target, name, objectOf(config), (one) =>
    present.has(one.name) ? undefined : (message?.(one) ?? one),
  );
  // More devices have connected during that transfer.
  for (const filter of await subjectsOf(target)) {
    if (!present.has(filter)) await login.insist(`STREAM.PURGE.${name}`, { filter });
  }
  await drainCarrier(target, name, onProgress);
  await login.api(`STREAM.DELETE.${name}`);
  say(`Added the saved sessions to ${labelOf(target)}. Devices that have a new one keep it.`);
}

const subjectsOf = async (target: Target): Promise<Set<string>> =>
  new Set((await presentCounts(target)).keys());

/** A session passes over the queued messages up to a sequence for each filter that it has added later. */
function withoutSequences(entry: ArchiveEntry): ArchiveEntry {
  const record = entry.payload.includes('"since"')
    ? parseObject(entry.payload.toString())
    : undefined;
  if (record === undefined) return entry;
  delete objectOf(record.v5).since;
  return { ...entry, payload: Buffer.from(JSON.stringify(record)) };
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
    const hash = sessionHashOf(name);
    if (hash === undefined || !saved.has(name)) return;
    if ((await recordOf(queues, prefix + hash)).includes(`"${name}"`)) return;
    await login.api(`CONSUMER.DELETE.${stream}.${name}`);
    count++;
    messages += countOf(info.num_pending) + countOf(info.num_ack_pending);
  });
  warnOfAbandoned(count, messages);
}

/** It is empty if there is no such session. */
async function recordOf({ login }: Target, subject: string): Promise<Buffer> {
  const message = await login.message(streams.sessions, { last_by_subj: subject });
  return Buffer.from(textOf(message?.data), 'base64');
}
