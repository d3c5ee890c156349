/**
 * Compares a stream and its consumers with their backup. The stream may have been in use since, so it may be ahead.
 * Whatever it lacks is an error, unless its own configuration can have removed that. This is pure, and its cases are in
 * compare-stream.test.ts.
 */
import { isDeepStrictEqual } from 'node:util';
import { countOf, type Json, listOf, objectOf, textOf } from '../../base/foreign-json.ts';
import type { SavedConsumer, SavedContents } from './saved-contents.ts';

export interface LiveStream {
  /** The response to STREAM.INFO. Without `deleted` in its state, gaps count as gaps in the saved messages. */
  readonly info: Json;
  readonly consumers: readonly Json[];
  readonly nowMs: number;
}

export interface Difference {
  readonly isError: boolean;
  readonly text: string;
}

/** These settings decide which messages a stream or consumer gets and keeps. */
const essential = [
  'subjects',
  'retention',
  'storage',
  'filter_subject',
  'filter_subjects',
  'deliver_policy',
  'ack_policy',
];
/** A restore changes these. */
const ignored = ['name', 'num_replicas', 'metadata'];

const error = (text: string): Difference => ({ isError: true, text });
const isSet = (limit: unknown): boolean => typeof limit === 'number' && limit > 0;

/** `saved` has the time of the message with which the live stream begins. */
export function* compareStream(saved: SavedContents, live: LiveStream): Generator<Difference> {
  yield* compareMessages(saved, live);
  yield* compareConfigs('it', saved.config, objectOf(live.info.config));
  const infos = new Map(live.consumers.map((info) => [info.name, info]));
  const ageNs = (live.nowMs - Date.parse(textOf(live.info.created))) * 1e6;
  for (const [name, consumer] of saved.consumers) {
    const { direct, sourcing, inactive_threshold: threshold } = consumer.config;
    // Mirrors and sources replace their own consumers.
    if (direct || sourcing) continue;
    const info = infos.get(name);
    if (info !== undefined)
      yield* compareConsumer(`consumer ${name}`, consumer, info, saved.lastSequence);
    else if (isSet(threshold) && ageNs >= Number(threshold))
      yield { isError: false, text: `consumer ${name} is missing, and may have expired` };
    else yield error(`consumer ${name} is missing`);
  }
}

function* compareMessages(saved: SavedContents, live: LiveStream): Generator<Difference> {
  const state = objectOf(live.info.state);
  const [messages, last] = [countOf(state.messages), countOf(state.last_seq)];
  const { lastSequence, sampleTimeMs } = saved;
  const newerGaps = listOf(state.deleted).filter((one) => countOf(one) > lastSequence).length;
  const kept = Math.max(0, messages - (last - lastSequence - newerGaps));
  const isOther = sampleTimeMs !== undefined && sampleTimeMs !== Date.parse(textOf(state.first_ts));
  if (last < lastSequence)
    yield error(`it ends at sequence ${last}, and the backup at ${lastSequence}`);
  else if (messages > 0 && isOther)
    yield error(`its message ${countOf(state.first_seq)} is not the one that was saved`);
  else if (kept < saved.messages) {
    yield removesMessages(saved, live)
      ? {
          isError: false,
          text: 'its limits or its retention policy may have removed saved messages',
        }
      : error(`it has ${kept} of the ${saved.messages} saved messages`);
  }
}

/** Whether the stream may have removed saved messages by itself. */
export function removesMessages(
  saved: SavedContents,
  { info, consumers, nowMs }: LiveStream,
): boolean {
  const { config } = saved;
  if (config.allow_msg_ttl || config.allow_msg_schedules || config.retention === 'interest')
    return true;
  if (isSet(config.max_age) && (nowMs - saved.firstTimeMs) * 1e6 >= Number(config.max_age))
    return true;
  if (
    config.retention === 'workqueue' &&
    consumers.some(({ delivered }) => objectOf(delivered).consumer_seq)
  )
    return true;
  const hasLimit = [config.max_msgs, config.max_bytes, config.max_msgs_per_subject].some(isSet);
  const hasGrown = countOf(objectOf(info.state).last_seq) > saved.lastSequence;
  return hasGrown && (hasLimit || config.allow_rollup_hdrs === true);
}

function* compareConsumer(
  label: string,
  { config, state }: SavedConsumer,
  info: Json,
  lastSequence: number,
): Generator<Difference> {
  yield* compareConfigs(label, config, objectOf(info.config));
  for (const [key, verb] of [
    ['delivered', 'delivered'],
    ['ack_floor', 'acknowledgements'],
  ] as const) {
    const [was, is] = [objectOf(state[key]), objectOf(info[key])];
    const reached = countOf(is.stream_seq);
    const expected = Math.min(countOf(was.stream_seq), lastSequence);
    if (countOf(was.consumer_seq) > 0 && reached < expected) {
      yield error(
        `${label} has ${verb} up to sequence ${reached}, and in the backup up to ${expected}`,
      );
      return;
    }
  }
}

/** Servers of different versions leave out different empty values. */
function* compareConfigs(label: string, saved: Json, live: Json): Generator<Difference> {
  for (const key of new Set([...Object.keys(saved), ...essential])) {
    const [was, is] = [saved[key] || null, live[key] || null];
    if (ignored.includes(key) || isDeepStrictEqual(was ?? {}, is ?? {})) continue;
    const hasOnlyMore = Array.isArray(was) && was.every((one) => listOf(is).includes(one));
    yield {
      isError: essential.includes(key) && !hasOnlyMore,
      text: `${label} has ${key} ${JSON.stringify(is)}, and the backup has ${JSON.stringify(was)}`,
    };
  }
}
