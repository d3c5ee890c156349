/**
 * Offloaded streams in a backup. Their messages may be terabytes, so the server uploads those that the bucket lacks, and only the infos of the stream and its consumers are saved, in a file
 * that the `nats` CLI does not take for a backup. When the stream is back from the bucket, a restore adds the consumers.
 */

import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { errorText } from '../../base/error-text.ts';
import {
  countOf,
  type Json,
  listOf,
  objectOf,
  parseObject,
  textOf,
} from '../../base/foreign-json.ts';
import { parseRfc3339, rfc3339 } from '../../base/rfc3339.ts';
import { shellWord } from '../../base/shell-word.ts';
import { offloadIdKey, offloadKey } from '../../jetstream/config/offload-keys.ts';
import { counted } from '../../monitor/findings/wording.ts';
import type { Login } from '../client/login.ts';
import { compareConfigs } from './compare-stream.ts';
import { checksums, type SavedStream } from './manifest.ts';
import { keptBeforeGap, type Target } from './restored-stream.ts';
import { lossIn } from './save-archive.ts';

const fileName = 'offloaded.json';
/** A consumer with another deliver policy cannot be reset to a sequence. */
const resettable = ['all', 'by_start_sequence', 'by_start_time'];

/** Undefined unless the stream uploads its messages. One that is on its way back to the disk does not, and is saved like any other. */
export function bucketIdOf({ metadata }: Json): string | undefined {
  const { [offloadKey.name]: mode, [offloadIdKey]: id } = objectOf(metadata);
  return mode === 's3' && textOf(id) !== '' ? textOf(id) : undefined;
}

export const bucketCommand = (stream: string, id = ''): string =>
  `"tnatsd restore ${shellWord(stream)} --bucket -c <file> --id ${id}"`;

export const leftOutText = (stream: string, id: string): string =>
  `Its messages are not in this backup, only its definition and its consumers. ${bucketCommand(stream, id)} gets them back from the bucket. "backup create --include-offloaded" saves all.`;

export const withoutOffloadedText = ({ length }: readonly unknown[]): string =>
  length === 0 ? '' : `, without the messages of ${counted(length, 'offloaded stream')}`;

export interface SavedOffloaded {
  readonly files: SavedStream['files'];
  /** The id under which the bucket has all its messages. */
  readonly history: string;
  readonly loss: string | undefined;
}

/** The consumers are read first, so that none is ahead of the stream. Rejects if the bucket does not get all messages. */
export async function saveOffloaded(
  login: Login,
  stream: string,
  folder: string,
): Promise<SavedOffloaded> {
  const consumers = await login.whenAvailable(() => login.consumerInfos(stream));
  const { config, created, state } = await login.api(`STREAM.INFO.${stream}`);
  const uploaded = await uploadThrough(login, stream, countOf(objectOf(state).last_seq));
  await mkdir(folder, { recursive: true, mode: 0o700 });
  const json = JSON.stringify({ config, created, state, consumers }, null, 2);
  await writeFile(join(folder, fileName), `${json}\n`);
  return {
    files: await checksums(folder),
    history: textOf(uploaded.history),
    loss: lossIn(uploaded),
  };
}

/** It gives up when attempts have failed for as long as the timeout. */
async function uploadThrough(login: Login, stream: string, through: number): Promise<Json> {
  for (let endMs = Number.POSITIVE_INFINITY; ;) {
    try {
      const response = await login.api(`STREAM.SNAPSHOT.${stream}`, {
        tnatsd_upload_through: through,
      });
      if (response.uploaded === true) return response;
    } catch (error) {
      endMs = Math.min(endMs, performance.now() + login.timeoutMs);
      if (performance.now() > endMs)
        throw new Error(`the bucket does not have all its messages: ${errorText(error)}`);
      await pause(1000);
    }
  }
}

/** Adds the missing durable consumers to a stream that exists. Rejects if it is not the one that was saved. */
export async function completeOffloaded(
  target: Target & { readonly label: string },
  replicas: number | undefined,
  say: (line: string) => void,
): Promise<void> {
  const { login, stream, folder, label } = target;
  const saved = parseObject(await readFile(join(folder, fileName), 'utf8')) ?? {};
  const live = await login.whenAvailable(() => login.api(`STREAM.INFO.${stream}`));
  const warn = (text: string): void => say(`Warning: ${label}: ${text}`);
  const kept = await keptBeforeGap(target, live, countOf(objectOf(saved.state).last_seq));
  const shared =
    kept?.last || (await lastShared(target, objectOf(saved.state), objectOf(live.state)));
  for (const text of compareOffloaded(saved, live, shared)) warn(text);
  const infos = await login.whenAvailable(() => login.consumerInfos(stream));
  const present = new Map(infos.map((info) => [info.name, info]));
  for (const consumer of listOf(saved.consumers).map(objectOf)) {
    const { durable_name, direct, sourcing } = objectOf(consumer.config);
    // Mirrors and sources replace their own consumers.
    if (!durable_name || direct || sourcing) continue;
    const info =
      present.get(consumer.name) ?? (await createConsumer(target, consumer, live, replicas));
    const warning = await position(target, consumer, info, shared);
    if (warning !== undefined) warn(warning);
  }
  say(
    `Restored the consumers of ${label}. Its messages are not in the backup, and were not compared`,
  );
}

/** The last sequence before any message that is newer than the backup. A stream that has begun again has such messages under old sequences. */
async function lastShared({ login, stream }: Target, saved: Json, live: Json): Promise<number> {
  const savedNs = parseRfc3339(textOf(saved.last_ts)) ?? 0n;
  const hasNewer = (parseRfc3339(textOf(live.last_ts)) ?? 0n) > savedNs;
  if (!hasNewer) return countOf(live.last_seq);
  if (countOf(live.messages) === 0 || savedNs <= 0n)
    return Math.max(0, countOf(live.first_seq) - 1);
  try {
    const request = { start_time: rfc3339(savedNs + 1n), next_by_subj: '>' };
    const { message } = await login.whenAvailable(() =>
      login.api(`STREAM.MSG.GET.${stream}`, request),
    );
    return countOf(objectOf(message).seq) - 1;
  } catch (error) {
    if (errorText(error).includes('no message found')) return countOf(live.last_seq);
    throw error;
  }
}

/** Returns the warnings. Throws for a stream that does not come from the bucket, such as one that a client has created anew. */
function compareOffloaded(saved: Json, live: Json, last: number): string[] {
  const [was, is] = [objectOf(saved.state), objectOf(live.state)];
  const [savedLast, first] = [countOf(was.last_seq), countOf(is.first_seq)];
  const beginsLater = first > countOf(was.first_seq);
  const sharesNothing = last < savedLast && last < Math.max(1, first);
  if (
    countOf(was.messages) > 0 &&
    (sharesNothing || (beginsLater && last < first && live.created !== saved.created))
  )
    throw new Error(
      `the stream of that name is not the one that was saved. Delete it, and get the messages from the bucket with ${bucketCommand(textOf(objectOf(saved.config).name), bucketIdOf(objectOf(saved.config)))}`,
    );
  const differences = [...compareConfigs('it', objectOf(saved.config), objectOf(live.config))];
  const warnings = differences.map(({ text }) => text);
  if (last < savedLast)
    warnings.push(
      `its saved history ends at sequence ${last}, and had reached ${savedLast} at the time of the backup`,
    );
  if (countOf(was.messages) > 0 && beginsLater)
    warnings.push(
      `it begins at sequence ${countOf(is.first_seq)}, and began at ${countOf(was.first_seq)} at the time of the backup`,
    );
  return warnings;
}

function createConsumer(
  { login, stream }: Target,
  { name, config }: Json,
  live: Json,
  replicas: number | undefined,
): Promise<Json> {
  const own = countOf(objectOf(config).num_replicas);
  const fits = replicas === undefined && own <= countOf(objectOf(live.config).num_replicas);
  return login.whenAvailable(() =>
    login.api(`CONSUMER.CREATE.${stream}.${textOf(name)}`, {
      stream_name: stream,
      action: 'create',
      config: { ...objectOf(config), num_replicas: fits ? own : 0 },
    }),
  );
}

/**
 * Moves a consumer behind its saved ack floor, unless it has delivered anything, so this also continues an interrupted command. Resolves
 * with a warning if that is not possible.
 */
async function position(
  { login, stream }: Target,
  saved: Json,
  live: Json,
  lastSequence: number,
): Promise<string | undefined> {
  const [name, policy] = [textOf(saved.name), textOf(objectOf(live.config).deliver_policy)];
  const delivered = objectOf(live.delivered);
  if (countOf(delivered.consumer_seq) > 0) return undefined;
  if (!resettable.includes(policy))
    return `consumer ${name} has the deliver policy "${policy}", and begins anew by that policy`;
  const floor = Math.min(countOf(objectOf(saved.ack_floor).stream_seq), lastSequence);
  if (floor > countOf(delivered.stream_seq))
    await login.whenAvailable(() =>
      login.api(`CONSUMER.RESET.${stream}.${name}`, { seq: floor + 1 }),
    );
  return undefined;
}
