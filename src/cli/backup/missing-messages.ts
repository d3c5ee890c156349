/**
 * Counts the saved messages that a stream lacks, and how many of them it can have removed by itself. Each rule gives an upper bound, so
 * a stream that only followed its configuration is not reported. This is pure, and its cases are in compare-stream.test.ts.
 */
import { countOf, type Json, listOf, objectOf, textOf } from '../../base/foreign-json.ts';
import { sequencesPerMs } from '../../jetstream/stream/sequence-gap.ts';
import type { SavedContents } from './saved-contents.ts';

export interface LiveStream {
  /** The response to STREAM.INFO. Without `deleted` in its state, gaps count as gaps in the saved messages. */
  readonly info: Json;
  readonly consumers: readonly Json[];
  readonly nowMs: number;
}

const all = Number.POSITIVE_INFINITY;
/** A message of unknown size is taken to be at most as large as the largest recommended `max_payload`. */
const unknownBytesMax = 8 << 20;

export const limitOf = (limit: unknown): number =>
  typeof limit === 'number' && limit > 0 ? limit : all;

/** A state has `kept` if a restore may have left a gap behind the saved messages. The result is a lower bound then. */
function addedMessages(saved: SavedContents, state: Json): number {
  const last = countOf(state.last_seq);
  if (state.kept === undefined) return last - saved.lastSequence;
  const sinceGap = Math.min(last % sequencesPerMs, last - saved.lastSequence);
  return Math.max(countOf(state.messages) - countOf(state.kept), sinceGap);
}

/** How many of the saved messages a stream with this state still has. */
export function keptMessages(saved: SavedContents, state: Json): number {
  if (state.kept !== undefined) return countOf(state.kept);
  const newerGaps = listOf(state.deleted).filter((one) => countOf(one) > saved.lastSequence).length;
  return Math.max(0, countOf(state.messages) - (addedMessages(saved, state) - newerGaps));
}

/** Whether the stream can have removed all that it lacks by itself, with its saved or its present configuration. */
export function removesMessages(saved: SavedContents, live: LiveStream): boolean {
  const state = objectOf(live.info.state);
  const missing = saved.messages - keptMessages(saved, state);
  return [saved.config, objectOf(live.info.config)].some((config) => {
    const byLimits = byTotals(config, saved, state) + bySubject(config, saved, state);
    return missing <= byLimits + byAge(config, saved, live) + byRetention(config, saved, live);
  });
}

function byTotals(config: Json, saved: SavedContents, state: Json): number {
  const added = addedMessages(saved, state);
  const pushing = config.discard === 'new' ? 0 : added;
  const maxBytes = limitOf(config.max_bytes);
  // `max_bytes` stops as soon as the stream fits, so the last message that it removed does not fit in again.
  const newerBytesMax =
    countOf(state.messages) < added ? Math.min(limitOf(config.max_msg_size), unknownBytesMax) : 0;
  const isFull = countOf(state.bytes) + Math.max(saved.messageBytesMax, newerBytesMax) > maxBytes;
  if (isFull && (pushing > 0 || maxBytes < limitOf(saved.config.max_bytes))) return all;
  return Math.max(0, saved.messages + pushing - limitOf(config.max_msgs));
}

/** A limit per subject and the rollup of a subject leave a newer message in the place of those that they remove. */
function bySubject(config: Json, saved: SavedContents, state: Json): number {
  const limit = limitOf(config.max_msgs_per_subject);
  const newer = countOf(state.messages) - keptMessages(saved, state);
  const rollsUp = config.allow_rollup_hdrs === true;
  if (limit === all) return rollsUp && addedMessages(saved, state) > 0 ? all : 0;
  if (countOf(state.num_subjects) < saved.subjects) return newer;
  if (limit < limitOf(saved.config.max_msgs_per_subject)) return all;
  return rollsUp ? newer * limit : newer;
}

function byAge(config: Json, { precedingTimeMs }: SavedContents, { nowMs }: LiveStream): number {
  if (config.allow_msg_ttl || config.allow_msg_schedules) return all;
  if (precedingTimeMs === undefined) return 0;
  return (nowMs - precedingTimeMs) * 1e6 >= limitOf(config.max_age) ? all : 0;
}

function byRetention(config: Json, saved: SavedContents, { info, consumers }: LiveStream): number {
  if (config.retention === 'interest') {
    // Messages also go with the last consumer that wanted them.
    const names = new Set(consumers.map(({ name }) => name));
    if (saved.consumers.size === 0 || [...saved.consumers.keys()].some((one) => !names.has(one)))
      return all;
  } else if (config.retention !== 'workqueue') return 0;
  const done = consumers.reduce((sum, one) => sum + acknowledged(saved, one), 0);
  if (config.retention === 'interest' || limitOf(config.max_msgs_per_subject) < all) return done;
  // The newer jobs that are gone need acknowledgements too, or they would hide a purge.
  const state = objectOf(info.state);
  const newer = countOf(state.messages) - keptMessages(saved, state);
  return Math.max(0, done - Math.max(0, addedMessages(saved, state) - newer));
}

/** How many of the saved messages this consumer can have acknowledged. */
function acknowledged(saved: SavedContents, info: Json): number {
  // The consumer of a mirror or source counts from zero whenever it reconnects.
  if (objectOf(info.config).sourcing) return all;
  const floor = objectOf(saved.consumers.get(textOf(info.name))?.state.ack_floor);
  const settled = countOf(objectOf(info.delivered).consumer_seq) - countOf(info.num_ack_pending);
  // A consumer may have been saved later than the messages, or created again since.
  const belowFloor = Math.max(0, countOf(floor.stream_seq) - saved.firstSequence + 1);
  const earlier = Math.max(0, countOf(floor.consumer_seq) - belowFloor);
  return settled < earlier ? settled : settled - earlier;
}
