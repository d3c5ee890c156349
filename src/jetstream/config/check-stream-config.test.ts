import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeStrictly } from '../../base/go-struct-decode.ts';
import { ApiError } from '../errors/api-error.ts';
import {
  checkFirstSequence,
  checkStreamConfig,
  type StreamCheckContext,
} from './check-stream-config.ts';
import { streamConfigShape } from './config-shapes.ts';
import { streamConfigOf } from './decode-config.ts';
import type { StreamConfig } from './stream-config.ts';

const decoded = (json: string): StreamConfig =>
  streamConfigOf(decodeStrictly(Buffer.from(json), streamConfigShape));

const origin = decoded(
  '{"name":"OTHER","subjects":["o.>"],"max_msg_size":100,"allow_direct":true}',
);
const ring = decoded('{"name":"RING","sources":[{"name":"S"}]}');

const context: StreamCheckContext = {
  random: { below: () => 0, bytes: (n) => Buffer.alloc(n) },
  duplicatesMaxNs: 0n,
  stream: (name) => [origin, ring].find((one) => one.name === name),
  maxBytes: ({ storage }) => ({ required: storage === 'memory', limit: 1000n }),
};

const check = (json: string, pedantic = false, more: Partial<StreamCheckContext> = {}) =>
  checkStreamConfig(decoded(json), { ...context, ...more }, pedantic);

/** `err_code text` of the refusal. */
function refusal(json: string, pedantic = false): string {
  try {
    check(json, pedantic);
  } catch (error) {
    if (error instanceof ApiError) return `${error.errCode} ${error.message}`;
    throw error;
  }
  return 'taken';
}

test('what is left out gets its default, and the given configuration stays as it is', () => {
  const given = decoded('{"name":"S","max_msgs":-7}');
  const config = checkStreamConfig(given, context);
  const { subjects, max_msgs, max_bytes, max_age, num_replicas, duplicate_window } = config;
  assert.deepEqual(
    { subjects, max_msgs, max_bytes, max_age, num_replicas, duplicate_window },
    {
      subjects: ['S'],
      max_msgs: -1n,
      max_bytes: -1n,
      max_age: 0n,
      num_replicas: 1,
      duplicate_window: 120_000_000_000n,
    },
  );
  assert.equal(given.max_msgs, -7n);
  assert.equal(check('{"name":"S","max_age":1000000000}').duplicate_window, 1_000_000_000n);
  const marked = check('{"name":"S","subject_delete_marker_ttl":1000000000,"deny_purge":true}');
  assert.deepEqual(
    [marked.allow_msg_ttl, marked.allow_rollup_hdrs, marked.deny_purge],
    [true, true, false],
  );
  assert.equal(check('{"name":"S","mirror":{"name":"OTHER"}}').mirror_direct, true);
  assert.equal(check('{"name":"S","republish":{"dest":"x.>"}}').republish?.src, '>');
});

/** Texts as nats-server has them. */
const refused: [json: string, refusal: string][] = [
  ['{}', "10052 stream name is required and can not contain '.', '*', '>', '\\', '/'"],
  ['{"name":"S","num_replicas":6}', '10052 maximum replicas is 5'],
  ['{"name":"S","num_replicas":-1}', '10133 replicas count cannot be negative'],
  ['{"name":"S","max_age":5}', '10052 max age needs to be >= 100ms'],
  [
    '{"name":"S","max_age":100000000,"duplicate_window":200000000}',
    '10052 duplicates window can not be larger then max age',
  ],
  [
    '{"name":"S","deny_purge":true,"allow_rollup_hdrs":true}',
    '10052 roll-ups require the purge permission',
  ],
  [
    '{"name":"S","allow_msg_counter":true,"discard":"new"}',
    '10052 counter stream cannot use discard new',
  ],
  [
    '{"name":"S","discard_new_per_subject":true}',
    '10052 discard new per subject requires discard new policy to be set',
  ],
  [
    '{"name":"S","subject_delete_marker_ttl":5}',
    '10052 subject delete marker TTL must be at least 1 second',
  ],
  [
    '{"name":"S","persist_mode":"async","allow_atomic":true}',
    '10052 async persist mode is not supported with atomic batch publish',
  ],
  ['{"name":"S","subjects":["a..b"]}', '10052 invalid subject'],
  ['{"name":"S","subjects":["a.>","a.b"]}', '10052 subject "a.>" overlaps with "a.b"'],
  ['{"name":"S","subjects":[">"]}', '10052 capturing all subjects requires no-ack to be true'],
  [
    '{"name":"S","subjects":["$JS.API.x"]}',
    '10052 subjects that overlap with jetstream api require no-ack to be true',
  ],
  [
    '{"name":"S","storage":"memory"}',
    '10113 account requires a stream config to have max bytes set',
  ],
  [
    '{"name":"S","max_bytes":1001}',
    '10122 stream max bytes exceeds account limit max stream bytes',
  ],
  [
    '{"name":"S","subject_transform":{"src":"a..b","dest":"c"}}',
    '10155 stream transform source: invalid subject a..b',
  ],
  [
    '{"name":"S","republish":{"src":"x","dest":"S"}}',
    '10052 stream configuration for republish destination forms a cycle',
  ],
  [
    '{"name":"S","placement":{"preferred":"n1"}}',
    '10052 preferred server not permitted in placement',
  ],
  [
    '{"name":"S","mirror":{"name":"OTHER"},"subjects":["a"]}',
    '10034 stream mirrors can not contain subjects',
  ],
  [
    '{"name":"S","mirror":{"name":"OTHER"},"max_msg_size":5}',
    '10030 stream mirror must have max message size >= source',
  ],
  [
    '{"name":"S","sources":[{"name":"OTHER"},{"name":"OTHER"}]}',
    '10140 duplicate source configuration detected',
  ],
  ['{"name":"S","sources":[null]}', '10141 sourced stream name is invalid'],
  ['{"name":"S","sources":[{"name":"RING"}]}', '10052 detected cycle'],
  [
    '{"name":"S","sources":[{"name":"X","external":{"api":"$JS.API","deliver":""}}]}',
    '10021 stream external api prefix $JS.API must not overlap with $JS.API',
  ],
];

test('what breaks a rule is refused as nats-server does', () => {
  for (const [json, text] of refused) assert.equal(refusal(json), text, json);
});

test('pedantic: nothing is changed on the way', () => {
  assert.equal(
    refusal('{"name":"S","max_msgs":-2}', true),
    '10157 pedantic mode: max_msgs must be set to -1',
  );
  assert.equal(
    refusal('{"name":"S","max_age":1000000000}', true),
    '10157 pedantic mode: duplicate window cannot be bigger than max age',
  );
  assert.equal(
    refusal('{"name":"S","republish":{"dest":"x.>"}}', true),
    '10157 pedantic mode: republish source can not be empty',
  );
  assert.equal(refusal('{"name":"S","max_msgs":-1}', true), 'taken');
});

test('the server may bound the window for duplicates', () => {
  const duplicatesMaxNs = 60_000_000_000n;
  assert.equal(check('{"name":"S"}', false, { duplicatesMaxNs }).duplicate_window, duplicatesMaxNs);
  assert.throws(
    () => check('{"name":"S","duplicate_window":61000000000}', false, { duplicatesMaxNs }),
    /duplicates window can not be larger then server limit of 1m0s/,
  );
});

test('a first sequence beyond 2^53 is refused', () => {
  checkFirstSequence(decoded(`{"name":"S","first_seq":${2n ** 53n - 1n}}`));
  assert.throws(
    () => checkFirstSequence(decoded(`{"name":"S","first_seq":${2n ** 53n}}`)),
    /first sequence is too large, maximum allowed is 9007199254740991/,
  );
});

test('subjects with wildcards in different places are not compared each with each', (t) => {
  const subjects = Array.from({ length: 400 }, (_, i) => (i % 2 ? `t.${i}.*` : `t.*.u${i}.x`));
  const split = t.mock.method(String.prototype, 'split');
  check(JSON.stringify({ name: 'S', subjects }));
  const splits = split.mock.callCount();
  t.mock.restoreAll();
  assert.ok(splits < 10 * subjects.length, `${splits} splits`);
  assert.match(
    refusal(JSON.stringify({ name: 'S', subjects: [...subjects, 't.7.u8.x'] })),
    /"t\.\*\.u8\.x" overlaps with "t\.7\.u8\.x"/,
  );
});
