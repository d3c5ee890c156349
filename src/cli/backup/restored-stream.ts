/** Scales the consumers of a restored stream, and fetches what is needed to compare it with its backup. */

import { errorText } from '../../base/error-text.ts';
import { countOf, type Json, objectOf, textOf } from '../../base/foreign-json.ts';
import { parseRfc3339, rfc3339 } from '../../base/rfc3339.ts';
import { shellWord } from '../../base/shell-word.ts';
import type { RecoveryRequest } from '../../jetstream/recovery/recovery-protocol.ts';
import { gapEndMin } from '../../jetstream/stream/sequence-gap.ts';
import { ResponseError } from '../client/client-errors.ts';
import type { Login } from '../client/login.ts';
import { askServer, keepersOf, type NamedStream } from '../client/named-stream.ts';
import type { Conversion } from '../restore/converted-archive.ts';
import { compareStream, type Difference } from './compare-stream.ts';
import { removesMessages } from './missing-messages.ts';
import { readContents, readDescription, type SavedContents } from './saved-contents.ts';

export interface Target {
  readonly login: Login;
  readonly stream: string;
  readonly folder: string;
  /** It is set for a copy under another name. */
  readonly conversion?: Conversion;
  /** The flags that choose the saved stream, unless it comes from a backup. */
  readonly sourceFlags?: string;
}

/** For advice, which adds more flags. */
export const restoreCommandOf = ({ stream, sourceFlags = '--backup <dir>' }: Target): string =>
  `tnatsd restore ${shellWord(stream)} ${sourceFlags}`;

/**
 * The server changes only those consumers whose own number of replicas the stream does not allow. This also continues an
 * interrupted command, so it leaves a stream with another number alone, and consumers that were added or scaled since.
 */
export async function scaleConsumers(
  { login, stream, folder }: Target,
  replicas: number,
): Promise<void> {
  const info = await login.whenAvailable(() => login.api(`STREAM.INFO.${stream}`));
  if (objectOf(info.config).num_replicas !== replicas) return;
  let saved: SavedContents | undefined;
  for (const { name, config } of await login.whenAvailable(() => login.consumerInfos(stream))) {
    const { durable_name, num_replicas } = objectOf(config);
    if (!durable_name || !num_replicas || num_replicas === replicas) continue;
    saved ??= await readContents(folder);
    if (saved.consumers.get(textOf(name))?.config.num_replicas !== num_replicas) continue;
    await login.whenAvailable(() =>
      login.api(`CONSUMER.CREATE.${stream}.${textOf(name)}`, {
        stream_name: stream,
        action: 'update',
        config: { ...objectOf(config), num_replicas: replicas },
      }),
    );
  }
}

/** Resolves with undefined if that server cannot carry out the request, like a nats-server. `info` is that of the stream. */
export async function askLeader(
  target: NamedStream,
  info: Json,
  request: RecoveryRequest,
): Promise<Json | undefined> {
  const servers = await keepersOf(target);
  const leader = objectOf(info.cluster).leader;
  const server = servers.find(({ name }) => name === (leader ?? name))?.name;
  if (server === undefined) return undefined;
  return askServer(target, { ...request, server }).catch((error: unknown) => {
    if (!errorText(error).includes('does not know this request')) throw error;
    return undefined;
  });
}

/** How many messages the stream has up to the end of a backup, and the sequence of the last of them. Undefined unless a restore may have left a gap since. */
export async function keptBeforeGap(
  target: Target,
  info: Json,
  through: number,
): Promise<{ messages: number; last: number } | undefined> {
  const last = countOf(objectOf(info.state).last_seq);
  if (last < gapEndMin || last <= through) return undefined;
  const response = await askLeader(target, info, { action: 'count', through });
  return response && { messages: countOf(response.messages), last: countOf(response.last) };
}

export async function differencesOf(target: Target): Promise<Difference[]> {
  const { login, stream, folder, conversion } = target;
  // In this order, the consumers account for all that workers have removed from the stream.
  const info = await login.whenAvailable(() => login.api(`STREAM.INFO.${stream}`));
  const state = objectOf(info.state);
  const through = countOf((await readDescription(folder)).state.last_seq);
  state.kept = (await keptBeforeGap(target, info, through))?.messages;
  const consumers = await login.whenAvailable(() => login.consumerInfos(stream));
  const live = { info, consumers, nowMs: Date.parse(textOf(info.ts)) || Date.now() };
  const saved = converted(await readContents(folder, countOf(state.first_seq)), conversion);
  const isUncertain = state.kept === undefined && state.last_seq !== saved.lastSequence;
  // The list of gaps can be long, so it is only fetched if it decides the result.
  if (state.num_deleted && isUncertain && !removesMessages(saved, live)) {
    const detailed = await login.api(`STREAM.INFO.${stream}`, { deleted_details: true });
    state.deleted = objectOf(detailed.state).deleted;
  }
  const differences = [...compareStream(saved, live)];
  if (!saved.listsMessages || differences.some(({ isError }) => isError)) return differences;
  const sequence = await reusedSequence(target, state);
  if (sequence === undefined) return differences;
  const text = `its message ${sequence} is not the one that was saved, so it lacks the saved messages from there on`;
  return [...differences, { isError: true, text }];
}

/**
 * A stream from an older backup begins like the saved one, and has given the later sequences to new messages. These are younger than
 * all saved ones. `state` is that of the stream.
 */
async function reusedSequence(
  { login, stream, folder }: Target,
  state: Json,
): Promise<number | undefined> {
  const { state: saved } = await readDescription(folder);
  const lastNs = parseRfc3339(textOf(saved.last_ts)) ?? 0n;
  const overlaps =
    countOf(saved.messages) > 0 && countOf(state.first_seq) <= countOf(saved.last_seq);
  if (!overlaps || lastNs <= 0n || state.last_ts === saved.last_ts) return undefined;
  const request = { start_time: rfc3339(lastNs + 1n) };
  const response = await login.insist(`STREAM.MSG.GET.${stream}`, request).catch((error) => {
    // There is no such message, or the server or the user cannot get one by its time.
    if (!(error instanceof ResponseError)) throw error;
    return undefined;
  });
  const { seq, time } = objectOf(response?.message);
  const sequence = countOf(seq);
  if (sequence === 0 || sequence > countOf(saved.last_seq)) return undefined;
  // The clock may have gone back before the last saved message.
  const { sampleTimeMs } = await readContents(folder, sequence);
  return sampleTimeMs === Date.parse(textOf(time)) ? undefined : sequence;
}

function converted(saved: SavedContents, how: Conversion | undefined): SavedContents {
  if (how === undefined) return saved;
  const consumers = [...saved.consumers].filter(([, { config }]) => how.keepsConsumer(config));
  return { ...saved, config: how.config(saved.config), consumers: new Map(consumers) };
}
