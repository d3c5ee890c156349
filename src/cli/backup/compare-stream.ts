/**
 * Compares a stream and its consumers with their backup. The stream may have been in use since, so it may be ahead.
 * Whatever it lacks is an error, unless its own configuration can have removed that. This is pure, and its cases are in
 * compare-stream.test.ts.
 */
import { isDeepStrictEqual } from 'node:util';
import { countOf, type Json, listOf, objectOf, textOf } from '../../base/foreign-json.ts';
import { zeroTimeText } from '../../base/rfc3339.ts';
import { keptMessages, type LiveStream, limitOf, removesMessages } from './missing-messages.ts';
import type { SavedConsumer, SavedContents } from './saved-contents.ts';

export interface Difference {
  readonly isError: boolean;
  readonly text: string;
  /** No saved message is left to show that it is the same stream. */
  readonly lacksAll?: boolean;
  /** It is the saved stream, and somebody has removed saved messages that can be added again. */
  readonly isPurged?: boolean;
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
    else if (ageNs >= limitOf(threshold))
      yield { isError: false, text: `consumer ${name} is missing, and may have expired` };
    else yield error(`consumer ${name} is missing`);
  }
}

function* compareMessages(saved: SavedContents, live: LiveStream): Generator<Difference> {
  const state = objectOf(live.info.state);
  const [messages, last] = [countOf(state.messages), countOf(state.last_seq)];
  const { lastSequence } = saved;
  const kept = keptMessages(saved, state);
  if (last < lastSequence)
    yield error(`it ends at sequence ${last}, and the backup at ${lastSequence}`);
  else if (messages > 0 && beginsDifferently(saved, state))
    yield error(
      `it is another stream, because its message ${countOf(state.first_seq)} is not the one that was saved`,
    );
  else if (kept < saved.messages) {
    yield removesMessages(saved, live)
      ? {
          isError: false,
          text: 'its limits or its retention policy may have removed saved messages',
          lacksAll: kept === 0,
        }
      : {
          isError: true,
          text: `it has ${kept} of the ${saved.messages} saved messages`,
          // The totals of a counter may include those that were purged.
          isPurged: saved.config.allow_msg_counter !== true,
        };
  }
}

/** A message that the stream still has, and that is not newer than the backup, must be in the backup. */
function beginsDifferently(saved: SavedContents, state: Json): boolean {
  if (countOf(state.first_seq) > saved.lastSequence) return false;
  const timeMs = Date.parse(textOf(state.first_ts));
  if (saved.listsMessages || saved.sampleTimeMs !== undefined) return timeMs !== saved.sampleTimeMs;
  return saved.lastTimeMs > 0 && timeMs > saved.lastTimeMs;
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

/** A consumer whose pause was ended has Go's zero time. */
const unlessEmpty = (value: unknown): unknown => (value && value !== zeroTimeText ? value : null);

/** Servers of different versions leave out different empty values. */
export function* compareConfigs(label: string, saved: Json, live: Json): Generator<Difference> {
  for (const key of new Set([...Object.keys(saved), ...essential])) {
    const [was, is] = [unlessEmpty(saved[key]), unlessEmpty(live[key])];
    if (ignored.includes(key) || isDeepStrictEqual(was ?? {}, is ?? {})) continue;
    const hasAll = Array.isArray(was) && was.every((one) => listOf(is).includes(one));
    const isHarmless = hasAll && (key === 'subjects' || was.length === listOf(is).length);
    yield {
      isError: essential.includes(key) && !isHarmless,
      text: `${label} has ${key} ${JSON.stringify(is)}, and the backup has ${JSON.stringify(was)}`,
    };
  }
}
