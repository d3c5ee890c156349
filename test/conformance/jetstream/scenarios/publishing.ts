/** What a stream answers to messages with headers of all kinds, alone and in batches. */
import type { Scenario, Step } from '../step.ts';
import {
  api,
  by,
  config,
  createStream,
  deleteStream,
  gather,
  publish,
  put,
  quiet,
  scenario,
  streamInfo,
  subscribe,
  take,
  takeSorted,
  until,
  wait,
} from './dsl.ts';

const stores = [{ storage: 'memory' }, { storage: 'file' }];

/** What the last message looks like. */
const last = api('STREAM.MSG.GET.S', '{"last_by_subj":">"}');

const values = ['', '0', '1', '2', '3', '-1', '1.5', 'x', '18446744073709551615', ' 2', '2 '];

const expectations = (name: string): Step[] =>
  values.map((value) => put('s.a', 'm', `${name}: ${value}`));

const headers: string[] = [
  'Nats-Expected-Stream: S',
  'Nats-Expected-Stream: T',
  'Nats-Expected-Stream: ',
  'Nats-Expected-Last-Msg-Id: a',
  'Nats-Expected-Last-Msg-Id: ',
  'Nats-Msg-Id: a',
  'Nats-Msg-Id: a',
  'Nats-Expected-Last-Msg-Id: a',
  'Nats-Expected-Last-Msg-Id: b',
  'nats-msg-id: a',
  'NATS-MSG-ID: a',
  'Nats-Msg-Id:b',
  'Nats-Msg-Id:   b',
  'Nats-Msg-Id: b\r\nNats-Expected-Last-Sequence: 0',
  'Nats-Msg-Id: new\r\nNats-Expected-Last-Sequence: 0',
  'Nats-Msg-Id: c\r\nNats-Msg-Id: d',
  'Nats-Expected-Last-Subject-Sequence: 1\r\nNats-Expected-Last-Subject-Sequence-Subject: s.a',
  'Nats-Expected-Last-Subject-Sequence: 0\r\nNats-Expected-Last-Subject-Sequence-Subject: s.none',
  'Nats-Expected-Last-Subject-Sequence: 0\r\nNats-Expected-Last-Subject-Sequence-Subject: s.*',
  'Nats-Expected-Last-Subject-Sequence: 0\r\nNats-Expected-Last-Subject-Sequence-Subject: s..a',
  'Nats-Expected-Last-Subject-Sequence: 0\r\nNats-Expected-Last-Subject-Sequence-Subject: x.y',
  'Nats-Expected-Last-Subject-Sequence-Subject: s.a',
  'Nats-Rollup: sub',
  'Nats-Rollup: all',
  'Nats-Rollup: bogus',
  'Nats-Rollup: ',
  'Nats-Rollup: SUB',
  'Nats-TTL: 1s',
  'Nats-TTL: 5',
  'Nats-TTL: never',
  'Nats-TTL: 0',
  'Nats-TTL: -1',
  'Nats-TTL: -1s',
  'Nats-TTL: 500ms',
  'Nats-TTL: 1h30m',
  'Nats-TTL: x',
  'Nats-TTL: ',
  'Nats-TTL: 1.5',
  'Nats-TTL: 99999999999999',
  'Nats-TTL: NEVER',
  'Nats-Incr: 1',
  'Nats-Incr: +5',
  'Nats-Incr: -3',
  'Nats-Incr: 0',
  'Nats-Incr: x',
  'Nats-Incr: 1.5',
  'Nats-Incr: ',
  'Nats-Incr: 99999999999999999999999999',
  'Nats-Schedule: @at 2090-01-01T00:00:00Z\r\nNats-Schedule-Target: s.t',
  'Nats-Schedule: @at 2090-01-01T00:00:00Z',
  'Nats-Schedule: @at 2090-01-01T00:00:00Z\r\nNats-Schedule-Target: s.a',
  'Nats-Schedule: @at 2090-01-01T00:00:00Z\r\nNats-Schedule-Target: x.y',
  'Nats-Schedule: @at 2090-01-01T00:00:00Z\r\nNats-Schedule-Target: s.*',
  'Nats-Schedule: @at x\r\nNats-Schedule-Target: s.t',
  'Nats-Schedule: @every 1h\r\nNats-Schedule-Target: s.t',
  'Nats-Schedule: @every 1ms\r\nNats-Schedule-Target: s.t',
  'Nats-Schedule: @every x\r\nNats-Schedule-Target: s.t',
  'Nats-Schedule: @hourly\r\nNats-Schedule-Target: s.t',
  'Nats-Schedule: @yearly\r\nNats-Schedule-Target: s.t',
  'Nats-Schedule: @bogus\r\nNats-Schedule-Target: s.t',
  'Nats-Schedule: 0 0 0 1 1 *\r\nNats-Schedule-Target: s.t',
  'Nats-Schedule: 0 0 1 1 *\r\nNats-Schedule-Target: s.t',
  'Nats-Schedule: 99 0 0 1 1 *\r\nNats-Schedule-Target: s.t',
  'Nats-Schedule: @hourly\r\nNats-Schedule-Target: s.t\r\nNats-Schedule-TTL: 5m',
  'Nats-Schedule: @hourly\r\nNats-Schedule-Target: s.t\r\nNats-Schedule-TTL: x',
  'Nats-Schedule: @hourly\r\nNats-Schedule-Target: s.t\r\nNats-Schedule-Source: s.z',
  'Nats-Schedule: @hourly\r\nNats-Schedule-Target: s.t\r\nNats-Schedule-Source: s.*',
  'Nats-Schedule: @hourly\r\nNats-Schedule-Target: s.t\r\nNats-Schedule-Source: s.a',
  'Nats-Schedule: @hourly\r\nNats-Schedule-Target: s.t\r\nNats-Schedule-Rollup: sub',
  'Nats-Schedule: @hourly\r\nNats-Schedule-Target: s.t\r\nNats-Schedule-Rollup: all',
  'Nats-Schedule: @hourly\r\nNats-Schedule-Target: s.t\r\nNats-Schedule-Time-Zone: UTC',
  'Nats-Schedule: @hourly\r\nNats-Schedule-Target: s.t\r\nNats-Schedule-Time-Zone: Europe/Berlin',
  'Nats-Schedule: 0 0 0 1 1 *\r\nNats-Schedule-Target: s.t\r\nNats-Schedule-Time-Zone: Nowhere/X',
  'Nats-Schedule: @hourly\r\nNats-Schedule-Target: s.t\r\nNats-Rollup: sub',
  'Nats-Schedule: @hourly\r\nNats-Schedule-Target: s.t\r\nNats-TTL: 1h',
  'Nats-Schedule-Target: s.t',
  'Nats-Scheduler: s.x',
  'Nats-Schedule-Next: purge',
  'Nats-Batch-Id: b',
  'Nats-Batch-Id: b\r\nNats-Batch-Sequence: 1\r\nNats-Batch-Commit: 1',
  'Nats-Batch-Id: @b*64@\r\nNats-Batch-Sequence: 1\r\nNats-Batch-Commit: 1',
  'Nats-Batch-Id: @b*65@\r\nNats-Batch-Sequence: 1\r\nNats-Batch-Commit: 1',
  'Nats-Batch-Id: \r\nNats-Batch-Sequence: 1\r\nNats-Batch-Commit: 1',
  'Nats-Batch-Id: c\r\nNats-Batch-Sequence: 1\r\nNats-Batch-Commit: x',
  'Nats-Batch-Id: d\r\nNats-Batch-Sequence: 2\r\nNats-Batch-Commit: 1',
  'Nats-Batch-Id: e\r\nNats-Batch-Sequence: 0\r\nNats-Batch-Commit: 1',
  'Nats-Batch-Id: f\r\nNats-Batch-Sequence: x\r\nNats-Batch-Commit: 1',
  'Nats-Batch-Id: g\r\nNats-Batch-Sequence: 1\r\nNats-Batch-Commit: eob',
  'Nats-Batch-Sequence: 1',
  'Nats-Batch-Commit: 1',
  'Nats-Stream-Source: S 1 > > s.a',
  'Nats-Counter-Sources: {}',
  'Nats-Marker-Reason: MaxAge',
  'Nats-Required-Api-Level: 1',
  'Nats-Required-Api-Level: 9',
  'Nats-Msg-Size: 1',
  'Nats-Sequence: 1',
  'KV-Operation: DEL',
  'Key: value',
  'Key:',
  ': value',
  'no colon',
  'Key: ü',
  'A: 1\r\nA: 2',
  'Big: @x*60000@',
  'Big: @x*70000@',
];

const streams: Record<string, object> = {
  plain: {},
  allowed: {
    allow_rollup_hdrs: true,
    allow_msg_ttl: true,
    allow_msg_schedules: true,
    allow_atomic: true,
  },
  counter: { allow_msg_counter: true },
  batched: { allow_batched: true, allow_rollup_hdrs: true },
  sealedlike: { deny_delete: true, deny_purge: true, max_msgs: 20, discard: 'new' },
  perSubject: { max_msgs_per_subject: 1, allow_rollup_hdrs: true, allow_msg_ttl: true },
};

const withHeaders = Object.entries(streams).flatMap(([name, more]) =>
  stores.map((storage) =>
    scenario(`publish-${name}-${storage.storage}`, [
      quiet(createStream('S', { ...storage, ...more })),
      ...headers.flatMap((header) => [put('s.a', 'm', header), put('s.a', '', header)]),
      streamInfo('S', '{"subjects_filter":">"}'),
      last,
      ...expectations('Nats-Expected-Last-Sequence'),
      ...expectations('Nats-Expected-Last-Subject-Sequence'),
      put('none', 'x'),
      put('s.a', '@x*1000000@'),
      streamInfo('S', '{"subjects_filter":">"}'),
    ]),
  ),
);

const batch = (id: string, seq: number | string, more = ''): string =>
  `Nats-Batch-Id: ${id}\r\nNats-Batch-Sequence: ${seq}${more === '' ? '' : `\r\n${more}`}`;
const commit = 'Nats-Batch-Commit: 1';

const batches: Scenario[] = stores.map((storage) =>
  scenario(`batches-atomic-${storage.storage}`, [
    quiet(createStream('S', { ...storage, allow_atomic: true, allow_rollup_hdrs: true })),
    subscribe('advisories', '$JS.EVENT.ADVISORY.>'),
    put('s.a', '1', batch('one', 1)),
    put('s.b', '2', batch('one', 2)),
    put('s.c', '3', batch('one', 3, commit)),
    streamInfo('S', '{"subjects_filter":">"}'),
    api('STREAM.MSG.GET.S', '{"seq":1}'),
    api('STREAM.MSG.GET.S', '{"seq":3}'),
    publish('s.a', '1', batch('two', 1)),
    publish('s.a', '2', batch('two', 2)),
    put('s.a', '3', batch('two', 3, 'Nats-Batch-Commit: eob')),
    streamInfo('S'),
    put('s.a', '1', batch('gap', 1)),
    put('s.a', '3', batch('gap', 3)),
    put('s.a', '4', batch('gap', 4, commit)),
    put('s.a', '2', batch('late', 2)),
    put('s.a', '3', batch('late', 3, commit)),
    put('s.a', '1', batch('twice', 1)),
    put('s.a', '1', batch('twice', 1)),
    put('s.a', '2', batch('twice', 2, commit)),
    put('s.a', '1', batch('id', 1, 'Nats-Msg-Id: x')),
    put('s.a', '2', batch('id', 2, `Nats-Msg-Id: y\r\n${commit}`)),
    put('s.a', '1', batch('dup', 1, 'Nats-Msg-Id: x')),
    put('s.a', '2', batch('dup', 2, commit)),
    put('s.a', '1', batch('dup2', 1, 'Nats-Msg-Id: q')),
    put('s.a', '2', batch('dup2', 2, `Nats-Msg-Id: q\r\n${commit}`)),
    put('s.a', '1', batch('last', 1, 'Nats-Expected-Last-Sequence: 0')),
    put('s.a', '2', batch('last', 2, commit)),
    put('s.n', '1', batch('last2', 1, 'Nats-Expected-Last-Subject-Sequence: 0')),
    put('s.n', '2', batch('last2', 2, `Nats-Expected-Last-Subject-Sequence: 0\r\n${commit}`)),
    put('s.o', '1', batch('last3', 1, 'Nats-Expected-Last-Subject-Sequence: 0')),
    put('s.p', '2', batch('last3', 2, `Nats-Expected-Last-Subject-Sequence: 0\r\n${commit}`)),
    put('s.o', '1', batch('last4', 1)),
    put('s.o', '2', batch('last4', 2, `Nats-Expected-Last-Sequence: 1\r\n${commit}`)),
    put('s.o', '1', batch('roll', 1, 'Nats-Rollup: sub')),
    put('s.o', '2', batch('roll', 2, commit)),
    put('s.q', '1', batch('roll2', 1)),
    put('s.o', '2', batch('roll2', 2, `Nats-Rollup: all\r\n${commit}`)),
    put('s.o', '1', batch('lastid', 1, 'Nats-Expected-Last-Msg-Id: x')),
    put('s.o', '2', batch('lastid', 2, commit)),
    put('s.o', '1', batch('stream', 1, 'Nats-Expected-Stream: T')),
    put('s.o', '2', batch('stream', 2, commit)),
    put('s.o', '1', batch('ttl', 1, 'Nats-TTL: 5s')),
    put('s.o', '2', batch('ttl', 2, commit)),
    streamInfo('S', '{"subjects_filter":">"}'),
    takeSorted('advisories'),
    quiet({
      do: 'fill',
      to: 's.many',
      count: 1001,
      header: 'Nats-Batch-Id: big\r\nNats-Batch-Sequence: @i@',
    }),
    put('s.many', 'x', batch('big', 1002, commit)),
    streamInfo('S'),
    ...Array.from({ length: 52 }, (_, i) => put('s.open', 'x', batch(`open${i}`, 1))),
    api('STREAM.UPDATE.S', { name: 'S', subjects: ['s.>'], ...storage }),
    put('s.o', '1', batch('off', 1)),
    takeSorted('advisories'),
    deleteStream('S'),
    quiet(createStream('S', { ...storage, allow_atomic: true, allow_msg_counter: true })),
    put('s.n', '', batch('count', 1, 'Nats-Incr: 1')),
    put('s.n', '', batch('count', 2, `Nats-Incr: 2\r\n${commit}`)),
    last,
  ]),
);

/** The reply subject of a fast batch: id, flow, gap, sequence, operation. */
const fast = (id: string, flow: string, gap: string, seq: string, operation: string): string =>
  `_INBOX.f.${id}.${flow}.${gap}.${seq}.${operation}.$FI`;
const send = (
  seq: string,
  operation: string,
  options: Partial<Record<string, string>> = {},
): Step =>
  publish(
    options.to ?? 's.a',
    `m${seq}`,
    options.header,
    fast(options.id ?? 'one', options.flow ?? '2', options.gap ?? 'ok', seq, operation),
  );

const fastBatches: Scenario[] = stores.map((storage) =>
  scenario(`batches-fast-${storage.storage}`, [
    quiet(createStream('S', { ...storage, allow_batched: true })),
    subscribe('inbox', '_INBOX.f.>'),
    send('1', '0'),
    send('2', '1'),
    send('3', '1'),
    send('4', '2'),
    take('inbox', 60),
    streamInfo('S'),
    send('1', '0', { id: 'eob' }),
    send('2', '1', { id: 'eob' }),
    send('3', '3', { id: 'eob' }),
    take('inbox', 60),
    ...['ok', 'fail'].flatMap((gap) => [
      send('1', '0', { id: `gap${gap}`, gap }),
      send('3', '1', { id: `gap${gap}`, gap }),
      send('4', '2', { id: `gap${gap}`, gap }),
      take('inbox', 60),
    ]),
    send('1', '2', { id: 'single' }),
    take('inbox', 60),
    send('1', '0', { id: 'ping', flow: '10' }),
    send('1', '4', { id: 'ping', flow: '10' }),
    take('inbox', 60),
    send('2', '1', { id: 'unknown' }),
    take('inbox', 60),
    send('1', '0', { id: 'err' }),
    send('2', '1', { id: 'err', header: 'Nats-Expected-Last-Sequence: 1' }),
    send('3', '2', { id: 'err' }),
    take('inbox', 60),
    send('1', '0', { id: 'exp' }),
    send('2', '2', { id: 'exp', header: 'Nats-Expected-Stream: T' }),
    take('inbox', 60),
    send('1', '0', { id: 'ids', header: 'Nats-Msg-Id: a' }),
    send('2', '2', { id: 'ids', header: 'Nats-Msg-Id: a' }),
    take('inbox', 60),
    ...['x', '-1', '9', '5'].flatMap((operation, i) => [
      send('1', operation, { id: `op${i}` }),
      take('inbox', 40),
    ]),
    ...['x', '0', '-1', '70000'].flatMap((flow, i) => [
      send('1', '2', { id: `flow${i}`, flow }),
      take('inbox', 40),
    ]),
    send('1', '2', { id: 'gaps', gap: 'maybe' }),
    take('inbox', 40),
    send('0', '0', { id: 'zero' }),
    send('x', '0', { id: 'nan' }),
    take('inbox', 40),
    publish('s.a', 'x', undefined, '_INBOX.f.short.1.ok.1.$FI'),
    publish(
      's.a',
      'x',
      'Nats-Batch-Id: b\r\nNats-Batch-Sequence: 1',
      fast('mixed', '2', 'ok', '1', '0'),
    ),
    take('inbox', 40),
    streamInfo('S'),
    quiet(api('STREAM.UPDATE.S', { name: 'S', subjects: ['s.>'], ...storage })),
    send('1', '0', { id: 'off' }),
    send('2', '2', { id: 'off' }),
    take('inbox', 40),
  ]),
);

const levels = ['5', '', '0'].map((level) => `Nats-Required-Api-Level: ${level}`);

/** The API level that messages of a batch require, and what of it is stored. */
const batchLevels = scenario('batches-levels', [
  quiet(createStream('S', { storage: 'memory', allow_batched: true, allow_atomic: true })),
  subscribe('inbox', '_INBOX.f.>'),
  ...levels.flatMap((header, i) => [
    send('1', '0', { id: `f${i}` }),
    send('2', '2', { id: `f${i}`, header }),
    take('inbox', 40),
    put('s.b', '1', batch(`a${i}`, 1, header)),
    put('s.b', '2', batch(`a${i}`, 2, `${header}\r\n${commit}`)),
  ]),
  ...Array.from({ length: 12 }, (_, i) => api('STREAM.MSG.GET.S', `{"seq":${i + 1}}`)),
]);

/** Things that happen of themselves: expiry with markers, schedules. */
const inTime: Scenario[] = stores.flatMap((storage) => [
  scenario(`publish-expiry-${storage.storage}`, [
    quiet(
      createStream('S', {
        ...storage,
        allow_msg_ttl: true,
        max_age: 60_000_000_000,
        subject_delete_marker_ttl: 6_000_000_000,
        allow_rollup_hdrs: true,
      }),
    ),
    put('s.a', 'short', 'Nats-TTL: 1s'),
    put('s.b', 'long', 'Nats-TTL: 1h'),
    put('s.b', 'short', 'Nats-TTL: 1s'),
    put('s.c', 'never', 'Nats-TTL: never'),
    // Their time is raised to that of markers.
    wait(1200),
    streamInfo('S', '{"subjects_filter":">","deleted_details":true}'),
    api('STREAM.MSG.GET.S', '{"last_by_subj":"s.a"}'),
    api('STREAM.MSG.GET.S', '{"last_by_subj":"s.b"}'),
    api('STREAM.PURGE.S', '{"filter":"s.c"}'),
    streamInfo('S', '{"subjects_filter":">"}'),
    api('STREAM.MSG.GET.S', '{"last_by_subj":"s.c"}'),
    api('STREAM.MSG.DELETE.S', '{"seq":2}'),
    streamInfo('S', '{"subjects_filter":">"}'),
    api('STREAM.MSG.GET.S', '{"last_by_subj":"s.b"}'),
    wait(4000),
    quiet(until(streamInfo('S'), '"last_seq":6,')),
    api('STREAM.MSG.GET.S', '{"last_by_subj":"s.a"}'),
    api('STREAM.MSG.GET.S', '{"last_by_subj":"s.b"}'),
  ]),
  scenario(`publish-schedules-${storage.storage}`, [
    quiet(createStream('S', { ...storage, allow_msg_schedules: true, allow_msg_ttl: true })),
    put('s.src', 'from the source', 'X: y'),
    put('s.past', 'now', 'Nats-Schedule: @at 2020-01-01T00:00:00Z\r\nNats-Schedule-Target: s.t1'),
    wait(300),
    put(
      's.copy',
      '',
      'Nats-Schedule: @at 2020-01-01T00:00:00Z\r\nNats-Schedule-Target: s.t3\r\nNats-Schedule-Source: s.src',
    ),
    wait(300),
    put(
      's.every',
      'tick',
      'Nats-Schedule: @every 1s\r\nNats-Schedule-Target: s.t2\r\nNats-Schedule-TTL: 5m\r\nOwn: kept',
    ),
    until(api('STREAM.MSG.GET.S', '{"last_by_subj":"s.t2"}'), '"subject"'),
    api('STREAM.MSG.GET.S', '{"last_by_subj":"s.t1"}'),
    api('STREAM.MSG.GET.S', '{"last_by_subj":"s.t3"}'),
    api('STREAM.MSG.GET.S', '{"last_by_subj":"s.past"}'),
    api('STREAM.MSG.GET.S', '{"last_by_subj":"s.copy"}'),
    streamInfo('S', '{"subjects_filter":">"}'),
  ]),
]);

const counters = stores.map((storage) =>
  scenario(`publish-counters-${storage.storage}`, [
    quiet(createStream('S', { ...storage, allow_msg_counter: true, allow_direct: true })),
    ...['1', '+2', '-5', '100000000000000000000', '-0', '007'].flatMap((value) => [
      put('s.c', '', `Nats-Incr: ${value}`),
      api('STREAM.MSG.GET.S', '{"last_by_subj":"s.c"}'),
    ]),
    put('s.d', '', 'Nats-Incr: 1\r\nNats-Rollup: sub'),
    put('s.d', '', 'Nats-Incr: 1\r\nNats-Msg-Id: a'),
    put('s.d', '', 'Nats-Incr: 1\r\nNats-Msg-Id: a'),
    put('s.d', '', 'Nats-Incr: 1\r\nNats-Expected-Last-Sequence: 3'),
    put('s.d', '', 'Nats-Incr: 1\r\nNats-TTL: 1s'),
    put('s.d', '', 'Nats-Incr: 1\r\nOther: x'),
    put('s.d', 'body', 'Nats-Incr: 1'),
    put('s.d', ''),
    streamInfo('S', '{"subjects_filter":">"}'),
  ]),
);

const transforms = scenario('publish-transforms', [
  quiet(
    createStream('S', {
      subjects: ['s.>'],
      subject_transform: { src: 's.*.*', dest: 'moved.{{wildcard(2)}}.{{wildcard(1)}}' },
      republish: { src: 'moved.>', dest: 'again.>' },
    }),
  ),
  quiet(createStream('R', { republish: { src: 'r.*', dest: 'out.$1', headers_only: true } })),
  subscribe('again', 'again.>'),
  subscribe('out', 'out.>'),
  put('s.a.b', 'one', 'Key: v'),
  put('s.a', 'two'),
  put('s.a.b', 'three'),
  put('r.a', 'headers only', 'K: v'),
  put('r.a.b', 'not republished'),
  put('r.a', 'once more'),
  take('again'),
  take('out'),
  streamInfo('S', '{"subjects_filter":">"}'),
  api('STREAM.MSG.GET.S', '{"seq":1}'),
  api('STREAM.MSG.GET.S', '{"seq":2}'),
  gather('$JS.API.DIRECT.GET.S', '{"seq":1}'),
]);

const importedSubjects = `${config}accounts {
  JS { jetstream: enabled, users: [{user: js, password: p}], exports: [{service: "s.>", response_type: stream}] }
  APP { users: [{user: app, password: p}]
    imports: [{service: {account: JS, subject: "s.>"}}], exports: [{service: "s.>", response_type: stream}] }
  FAR { users: [{user: far, password: p}], imports: [{service: {account: APP, subject: "s.>"}}] }
}
no_auth_user: js
`;

const fastImported = scenario(
  'batches-fast-imported',
  [
    quiet(createStream('S', { allow_batched: true })),
    ...['app', 'far'].flatMap((id): Step[] => [
      { do: 'connect', as: id, options: { user: id, pass: 'p' } },
      by(id, subscribe(id, '_INBOX.f.>')),
      by(id, send('1', '0', { id, flow: '10' })),
      by(id, take(id, 60)),
      by(id, send('2', '2', { id, flow: '10' })),
      by(id, take(id, 60)),
    ]),
    last,
  ],
  importedSubjects,
);

export const publishing: Scenario[] = [
  ...withHeaders,
  ...batches,
  ...fastBatches,
  fastImported,
  batchLevels,
  ...inTime,
  ...counters,
  transforms,
];
