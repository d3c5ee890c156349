import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compareStream } from './compare-stream.ts';

const at = (sequence: number) => ({ consumer_seq: sequence, stream_seq: sequence });
const position = { delivered: at(3), ack_floor: at(2) };
const epoch = '1970-01-01T00:00:00Z';
const purged = { messages: 0, first_seq: 6 };
const rewritten = { messages: 1, bytes: 40, first_seq: 6, last_seq: 6, num_subjects: 1 };
const queue = { retention: 'workqueue' };
const bucket = (history: number) => ({ max_msgs_per_subject: history, allow_rollup_hdrs: true });
const unsampled = { messages: 2, sampleTimeMs: undefined };
const older = { ...unsampled, listsMessages: false };
const filters = (...filter_subjects: string[]) => ({ filter_subjects });

interface Change {
  /** These two apply to the backup as well. */
  readonly config?: object;
  readonly consumerConfig?: object;
  readonly saved?: object;
  readonly liveConfig?: object;
  readonly state?: object;
  readonly consumer?: object | null;
}

// biome-ignore format: a table
const cases: [string, Change, string][] = [
  ['is equal', {}, ''],
  ['has moved on', { state: { messages: 7, last_seq: 8, deleted: [7] }, consumer: { delivered: at(8) } }, ''],
  ['is empty', { state: { messages: 0, last_seq: 0 }, config: { retention: 'interest' } }, 'error'],
  ['was filled anew', { state: { first_ts: '1970-01-01T00:00:01Z' } }, 'error'],
  ['begins with a message that the backup lacks', { saved: unsampled }, 'error'],
  ['begins later than a backup in the older format ends', { saved: older, state: { first_ts: '1970-01-01T00:00:01Z' } }, 'error'],
  ['begins within a backup in the older format', { saved: older }, ''],
  ['has only newer messages', { saved: unsampled, state: { first_seq: 6, last_seq: 10 }, config: { max_msgs: 5 } }, 'warning'],
  ['was given a limit', { state: { messages: 2 }, liveConfig: { max_msgs: 2 } }, 'warning'],
  ['has a lower limit', { state: { messages: 2, bytes: 80 }, config: { max_bytes: 900 }, liveConfig: { max_bytes: 90 } }, 'warning,warning'],
  ['was given a maximum age', { state: purged, liveConfig: { max_age: 1e9 } }, 'warning'],
  ['was purged below the same limit', { state: purged, config: { max_msgs: 5 } }, 'error'],
  ['has a consumer with more filters', { consumerConfig: filters('a'), consumer: { config: filters('a', 'b') } }, 'error'],
  ['has a consumer with reordered filters', { consumerConfig: filters('b', 'a'), consumer: { config: filters('a', 'b') } }, 'warning'],
  ['was purged', { state: purged }, 'error'],
  ['lacks a saved message', { state: { messages: 7, last_seq: 8, deleted: [2] } }, 'error'],
  ['has expired', { state: purged, config: { max_age: 1e9 } }, 'warning'],
  ['cannot have expired', { state: purged, config: { max_age: 3600e9 } }, 'error'],
  ['was worked off', { state: purged, config: queue, consumer: { delivered: at(5) } }, 'warning'],
  ['was worked off by a source', { state: purged, config: queue, consumer: { config: { sourcing: true } } }, 'warning'],
  ['was purged after fewer deliveries than it had messages', { state: purged, config: queue }, 'error'],
  ['was purged while its deliveries were pending', { state: purged, config: queue, consumer: { delivered: at(5), num_ack_pending: 3 } }, 'error'],
  ['was purged, and had only older messages acknowledged', { saved: { messages: 3, firstSequence: 3 }, state: purged, config: queue }, 'error'],
  ['was purged while a consumer had interest', { state: purged, config: { retention: 'interest' } }, 'error'],
  ['has lost the consumer that had interest', { state: purged, config: { retention: 'interest' }, consumer: null, consumerConfig: { inactive_threshold: 5e9 } }, 'warning,warning'],
  ['was purged and written to far below max_bytes', { state: rewritten, config: { max_bytes: 1e9 } }, 'error'],
  ['was purged and written to at max_bytes', { state: rewritten, config: { max_bytes: 200 } }, 'error'],
  ['has reached max_bytes', { state: { last_seq: 8, bytes: 200 }, config: { max_bytes: 210 } }, 'warning'],
  ['was purged and written to at max_msgs', { state: rewritten, config: { max_msgs: 5 } }, 'error'],
  ['refuses messages at its limit', { state: { last_seq: 8 }, config: { max_msgs: 5, discard: 'new' } }, 'error'],
  ['is a purged bucket with a new key', { state: rewritten, config: bucket(64) }, 'error'],
  ['is a new bucket with one busy key', { state: { ...rewritten, first_seq: 99, last_seq: 99 }, config: bucket(1) }, 'error'],
  ['is a bucket with newer values', { state: { first_seq: 95, last_seq: 99, num_subjects: 5 }, config: bucket(1) }, 'warning'],
  ['is a bucket with a purged key', { saved: { subjects: 1 }, state: rewritten, config: bucket(5) }, 'warning'],
  ['is a bucket with less history', { saved: { subjects: 1 }, state: { messages: 1, num_subjects: 1 }, config: bucket(5), liveConfig: bucket(1) }, 'warning,warning'],
  ['was purged when only its oldest message had expired', { saved: { precedingTimeMs: 59_500 }, state: purged, config: { max_age: 1e9 } }, 'error'],
  ['has reached its limit', { state: { last_seq: 8 }, config: { max_msgs: 5 } }, 'warning'],
  ['has other subjects', { liveConfig: { subjects: ['b'] } }, 'error'],
  ['has more subjects', { liveConfig: { subjects: ['a', 'b'] } }, 'warning'],
  ['lacks a consumer', { consumer: null }, 'error'],
  ['lacks a consumer that can have expired', { consumer: null, consumerConfig: { inactive_threshold: 5e9 } }, 'warning'],
  ['lacks one that cannot', { consumer: null, consumerConfig: { inactive_threshold: 3600e9 } }, 'error'],
  ['has a consumer that is behind', { consumer: { ack_floor: at(0) } }, 'error'],
  ['has a consumer with another filter', { consumer: { config: { filter_subject: 'b' } } }, 'error'],
];

for (const [name, change, expected] of cases) {
  test(`a stream that ${name}: ${expected || 'no difference'}`, () => {
    const config = { subjects: ['a'], ...change.config };
    const consumers = new Map([['C', { config: { ...change.consumerConfig }, state: position }]]);
    const saved = {
      config,
      messages: 5,
      lastSequence: 5,
      subjects: 5,
      messageBytesMax: 40,
      firstSequence: 1,
      precedingTimeMs: 0,
      sampleTimeMs: 0,
      lastTimeMs: 500,
      listsMessages: true,
      consumers,
      ...change.saved,
    };
    const state = { messages: 5, first_seq: 1, first_ts: epoch, last_seq: 5, ...change.state };
    const found = compareStream(saved, {
      info: { config: { ...config, ...change.liveConfig }, state, created: epoch },
      consumers: change.consumer === null ? [] : [{ name: 'C', ...position, ...change.consumer }],
      nowMs: 60_000,
    });
    assert.equal([...found].map(({ isError }) => (isError ? 'error' : 'warning')).join(), expected);
  });
}
