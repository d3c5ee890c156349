/** Lives of consumers: what purges, limits, updates, resets, pauses and restarts make of them. */
import type { Scenario, Step } from '../step.ts';
import {
  ack,
  ackAndAsk,
  api,
  by,
  config,
  consumerInfo,
  createConsumer,
  createStream,
  deleteConsumer,
  gather,
  publish,
  pull,
  put,
  quiet,
  saving,
  scenario,
  streamInfo,
  subscribe,
  take,
  takeSorted,
  unsubscribe,
  wait,
} from './dsl.ts';

const ms = 1_000_000;
const subjects = ['s.a', 's.b', 's.a', 's.c', 's.b', 's.a'];

const filled = (more: object = {}): Step[] => [
  quiet(createStream('S', { storage: 'memory', ...more })),
  ...subjects.map((subject, i) => quiet(put(subject, `m${i + 1}`))),
];

/** Every consumer that hears of what happens to the stream. */
const watchers: [string, object][] = [
  ['ALL', {}],
  ['A', { filter_subject: 's.a' }],
  ['AB', { filter_subjects: ['s.a', 's.b'] }],
  ['LAST', { deliver_policy: 'last_per_subject' }],
  ['NONE', { ack_policy: 'none' }],
  ['ACKALL', { ack_policy: 'all' }],
];
const makeWatchers = watchers.map(([name, more]) => quiet(createConsumer('S', name, more)));
const infos = watchers.map(([name]) => consumerInfo('S', name));
const pulls = (batch: number): Step[] =>
  watchers.map(([name]) => pull('S', name, `{"batch":${batch},"no_wait":true}`));

const purges: [string, Step][] = [
  ['all', api('STREAM.PURGE.S')],
  ['subject', api('STREAM.PURGE.S', '{"filter":"s.a"}')],
  ['wider', api('STREAM.PURGE.S', '{"filter":"s.*"}')],
  ['below', api('STREAM.PURGE.S', '{"seq":4}')],
  ['keep', api('STREAM.PURGE.S', '{"keep":1}')],
  ['subject-keep', api('STREAM.PURGE.S', '{"filter":"s.a","keep":1}')],
  ['message', api('STREAM.MSG.DELETE.S', '{"seq":2}')],
  ['first', api('STREAM.MSG.DELETE.S', '{"seq":1}')],
];

/**
 * Not with everything pending where a subject is purged from the middle: nats-server then puts the floor of
 * the consumer's sequences beyond what is pending, and ignores naks of it.
 */
const removals: Scenario[] = purges.flatMap(([name, purge]) =>
  (name.startsWith('subject') ? [0, 2] : [0, 2, 6]).map((batch) =>
    scenario(`consumers-${name}-${batch}`, [
      ...filled(),
      ...makeWatchers,
      ...(batch === 0 ? [] : pulls(batch)),
      purge,
      wait(30),
      ...infos,
      ...pulls(2),
      quiet(put('s.a', 'after')),
      ...infos,
      ...pulls(10),
      ...infos,
    ]),
  ),
);

const limits: Scenario[] = [
  scenario('consumers-limits', [
    ...filled({ max_msgs: 6 }),
    ...makeWatchers,
    ...pulls(2),
    subscribe('advisories', '$JS.EVENT.ADVISORY.CONSUMER.>'),
    quiet(put('s.a', 'm7')),
    wait(30),
    ...infos,
    quiet(put('s.b', 'm8')),
    quiet(put('s.b', 'm9')),
    wait(30),
    takeSorted('advisories', 30),
    ...infos,
    ...pulls(10),
    ...infos,
  ]),
  scenario('consumers-per-subject', [
    ...filled({ max_msgs_per_subject: 1 }),
    ...makeWatchers,
    ...infos,
    ...pulls(1),
    quiet(put('s.a', 'again')),
    quiet(put('s.b', 'again')),
    wait(30),
    ...infos,
    ...pulls(10),
    ...infos,
  ]),
];

const update = (more: object): Step => createConsumer('S', 'C', more);
const updates: Scenario[] = [
  scenario('consumers-updates', [
    ...filled(),
    quiet(createConsumer('S', 'C', { filter_subject: 's.a' })),
    pull('S', 'C', '{"batch":1,"no_wait":true}'),
    update({ filter_subject: 's.b' }),
    pull('S', 'C', '{"batch":5,"no_wait":true}'),
    consumerInfo('S', 'C'),
    update({ filter_subjects: ['s.a', 's.c'] }),
    consumerInfo('S', 'C'),
    pull('S', 'C', '{"batch":5,"no_wait":true}'),
    update({ filter_subject: 's.*', headers_only: true, max_ack_pending: 5 }),
    ...['s.a', 's.b', 's.c'].map((subject) => quiet(put(subject, 'more'))),
    pull('S', 'C', '{"batch":5,"no_wait":true}'),
    update({ filter_subject: 's.*', max_deliver: 2, ack_wait: 100 * ms }),
    pull('S', 'C', '{"batch":5,"expires":400000000}', 600),
    consumerInfo('S', 'C'),
  ]),
  scenario('consumers-pause', [
    ...filled(),
    quiet(createConsumer('S', 'C')),
    api('CONSUMER.PAUSE.S.C', '{"pause_until":"2090-01-01T00:00:00Z"}'),
    pull('S', 'C', '{"batch":1,"no_wait":true}'),
    pull('S', 'C', '{"batch":1,"expires":100000000}', 250),
    pull('S', 'C', '{"batch":1,"expires":2500000000,"idle_heartbeat":1000000000}', 2700),
    api('CONSUMER.PAUSE.S.C', '{}'),
    pull('S', 'C', '{"batch":1,"no_wait":true}'),
    quiet(
      createConsumer('S', 'P', {
        deliver_subject: 'd.p',
        idle_heartbeat: 1000 * ms,
        pause_until: '2090-01-01T00:00:00Z',
      }),
    ),
    subscribe('p', 'd.p'),
    take('p', 1300),
  ]),
];

const reset = (consumer: string, body?: string): Step => api(`CONSUMER.RESET.S.${consumer}`, body);
const resets: Scenario[] = [
  scenario('consumers-reset', [
    ...filled(),
    quiet(createConsumer('S', 'C')),
    pull('S', 'C', '{"batch":3,"no_wait":true}'),
    ackAndAsk(0, ''),
    reset('C'),
    consumerInfo('S', 'C'),
    pull('S', 'C', '{"batch":2,"no_wait":true}'),
    reset('C', '{"seq":5}'),
    pull('S', 'C', '{"batch":2,"no_wait":true}'),
    ackAndAsk(0, ''),
    ackAndAsk(1, ''),
    reset('C', '{}'),
    reset('C', '{"seq":0}'),
    reset('C', '{"seq":100}'),
    consumerInfo('S', 'C'),
    reset('C', '{"seq":-1}'),
    reset('C', '{"seq":"1"}'),
    reset('C', '{'),
    reset('C', 'x'),
    quiet(createConsumer('S', 'N', { deliver_policy: 'new' })),
    reset('N', '{"seq":1}'),
    reset('N'),
    quiet(createConsumer('S', 'Q', { deliver_policy: 'by_start_sequence', opt_start_seq: 3 })),
    reset('Q', '{"seq":2}'),
    reset('Q', '{"seq":4}'),
    quiet(
      createConsumer('S', 'T', {
        deliver_policy: 'by_start_time',
        opt_start_time: '2020-01-01T00:00:00Z',
      }),
    ),
    reset('T', '{"seq":2}'),
    quiet(createConsumer('S', 'L', { ack_policy: 'all' })),
    pull('S', 'L', '{"batch":3,"no_wait":true}'),
    ackAndAsk(1, ''),
    reset('L'),
    pull('S', 'L', '{"batch":3,"no_wait":true}'),
    reset('NONE'),
  ]),
];

const deliveries: Scenario[] = [
  scenario('consumers-backoff', [
    ...filled(),
    subscribe('advisories', '$JS.EVENT.ADVISORY.CONSUMER.>'),
    quiet(createConsumer('S', 'C', { backoff: [100 * ms, 300 * ms], max_deliver: 3 })),
    pull('S', 'C', '{"batch":2,"no_wait":true}'),
    ack(1, '-NAK {"delay": 600000000}'),
    pull('S', 'C', '{"batch":1,"expires":300000000}', 400),
    consumerInfo('S', 'C'),
    wait(900),
    pull('S', 'C', '{"batch":3,"no_wait":true}'),
    consumerInfo('S', 'C'),
    wait(900),
    pull('S', 'C', '{"batch":5,"no_wait":true}'),
    consumerInfo('S', 'C'),
    takeSorted('advisories', 50),
  ]),
  scenario('consumers-ack-all', [
    ...filled(),
    quiet(createConsumer('S', 'C', { ack_policy: 'all', ack_wait: 300 * ms })),
    pull('S', 'C', '{"batch":4,"no_wait":true}'),
    ackAndAsk(1, ''),
    consumerInfo('S', 'C'),
    ackAndAsk(0, ''),
    ackAndAsk(2, '-NAK'),
    consumerInfo('S', 'C'),
    pull('S', 'C', '{"batch":1,"no_wait":true}'),
    ackAndAsk(0, ''),
    consumerInfo('S', 'C'),
    wait(500),
    pull('S', 'C', '{"batch":5,"no_wait":true}'),
    consumerInfo('S', 'C'),
    ackAndAsk(-1, '+TERM'),
    consumerInfo('S', 'C'),
  ]),
  scenario('consumers-one-at-a-time', [
    ...filled(),
    quiet(createConsumer('S', 'C', { max_ack_pending: 1 })),
    pull('S', 'C', '{"batch":3,"no_wait":true}', 60),
    ackAndAsk(0, '-NAK'),
    pull('S', 'C', '{"batch":3,"expires":100000000}', 250),
    ackAndAsk(0, '+NXT'),
    consumerInfo('S', 'C'),
  ]),
  scenario('consumers-flow-control', [
    ...filled(),
    subscribe('d', 'd.p'),
    createConsumer('S', 'F', {
      deliver_subject: 'd.p',
      ack_policy: 'flow_control',
      flow_control: true,
      idle_heartbeat: 1000 * ms,
      max_ack_pending: 2,
      max_deliver: -1,
    }),
    saving(take('d', 60), { fc: '(\\$JS\\.FC\\.\\S+?)\\|' }),
    consumerInfo('S', 'F'),
    publish('@fc@', '', 'Nats-Last-Consumer: 2\r\nNats-Last-Stream: 2'),
    saving(take('d', 60), { fc2: '(\\$JS\\.FC\\.\\S+?)\\|' }),
    consumerInfo('S', 'F'),
    publish('@fc2@', ''),
    take('d', 60),
    consumerInfo('S', 'F'),
  ]),
  scenario('consumers-inactive', [
    ...filled(),
    quiet(createConsumer('S', 'C', { inactive_threshold: 200 * ms })),
    pull('S', 'C', '{"batch":1,"no_wait":true}'),
    ackAndAsk(0, ''),
    pull('S', 'C', '{"batch":100,"expires":1500000000}', 100),
    consumerInfo('S', 'C'),
    wait(3500),
    consumerInfo('S', 'C'),
  ]),
];

const retentions: Scenario[] = [
  scenario('consumers-interest', [
    quiet(createStream('S', { storage: 'memory', retention: 'interest' })),
    quiet(createConsumer('S', 'A', { filter_subject: 's.a' })),
    quiet(createConsumer('S', 'B', { filter_subjects: ['s.b', 's.c'] })),
    quiet(createConsumer('S', 'C', { filter_subject: 's.c', ack_policy: 'none' })),
    ...['s.a', 's.b', 's.c', 's.d', 's.a'].map((subject) => put(subject, 'x')),
    streamInfo('S', '{"deleted_details":true}'),
    pull('S', 'C', '{"batch":5,"no_wait":true}'),
    streamInfo('S', '{"deleted_details":true}'),
    pull('S', 'B', '{"batch":5,"no_wait":true}'),
    ackAndAsk(1, ''),
    streamInfo('S', '{"deleted_details":true}'),
    createConsumer('S', 'B', { filter_subject: 's.a' }),
    streamInfo('S', '{"deleted_details":true}'),
    quiet(deleteConsumer('S', 'B')),
    streamInfo('S', '{"deleted_details":true}'),
    pull('S', 'A', '{"batch":5,"no_wait":true}'),
    ackAndAsk(0, '+TERM'),
    streamInfo('S', '{"deleted_details":true}'),
    quiet(deleteConsumer('S', 'A')),
    streamInfo('S', '{"deleted_details":true}'),
  ]),
  scenario('consumers-work-queue', [
    quiet(createStream('S', { storage: 'memory', retention: 'workqueue' })),
    ...['s.a', 's.b', 's.a', 's.c'].map((subject) => quiet(put(subject, 'x'))),
    createConsumer('S', 'A', { filter_subject: 's.a', max_deliver: 1, ack_wait: 100 * ms }),
    createConsumer('S', 'B', { filter_subject: 's.b' }),
    createConsumer('S', 'X', { filter_subject: 's.*' }),
    pull('S', 'A', '{"batch":1,"no_wait":true}'),
    wait(300),
    streamInfo('S'),
    consumerInfo('S', 'A'),
    pull('S', 'A', '{"batch":1,"no_wait":true}'),
    ackAndAsk(0, ''),
    streamInfo('S', '{"deleted_details":true}'),
    quiet(deleteConsumer('S', 'A')),
    streamInfo('S'),
    createConsumer('S', 'A', { filter_subject: 's.a' }),
    pull('S', 'A', '{"batch":5,"no_wait":true}'),
    ackAndAsk(0, ''),
    streamInfo('S'),
  ]),
];

const restarts: Scenario[] = [
  scenario('consumers-restart', [
    ...filled({ storage: 'file' }),
    ...makeWatchers,
    ...pulls(3),
    quiet(createConsumer('S', 'D', { ack_wait: 400 * ms })),
    pull('S', 'D', '{"batch":4,"no_wait":true}'),
    ackAndAsk(1, ''),
    wait(500),
    pull('S', 'D', '{"batch":1,"no_wait":true}'),
    ...infos,
    { do: 'restart' },
    ...infos,
    ...pulls(10),
    ...infos,
    consumerInfo('S', 'D'),
    wait(1600),
    pull('S', 'D', '{"batch":10,"no_wait":true}'),
    consumerInfo('S', 'D'),
  ]),
];

const twoAccounts = `${config}accounts {
  JS { jetstream: enabled, users: [{user: js, password: p}]
    exports: [
      {service: "$JS.API.>", response_type: stream}
      {service: "$JS.ACK.>"}
      {stream: "d.>"}
      {service: "$JS.FC.>"}
    ] }
  APP { users: [{user: app, password: p}]
    imports: [
      {service: {account: JS, subject: "$JS.API.>"}}
      {service: {account: JS, subject: "$JS.ACK.>"}}
      {service: {account: JS, subject: "$JS.FC.>"}}
      {stream: {account: JS, subject: "d.>"}}
    ] }
}
no_auth_user: js
`;
const accounts: Scenario[] = [
  scenario(
    'consumers-imported',
    [
      ...filled(),
      quiet(createConsumer('S', 'C')),
      { do: 'connect', as: 'app', options: { user: 'app', pass: 'p' } },
      by('app', api('CONSUMER.INFO.S.C')),
      by('app', pull('S', 'C', '{"batch":2,"no_wait":true}')),
      by('app', ackAndAsk(0, '')),
      by('app', ackAndAsk(1, '-NAK')),
      by('app', pull('S', 'C', '{"batch":10,"expires":100000000}', 250)),
      by('app', gather('$JS.API.CONSUMER.MSG.NEXT.S.C', '{"batch":1,"no_wait":true}')),
      consumerInfo('S', 'C'),
      quiet(createConsumer('S', 'P', { deliver_subject: 'd.p', ack_policy: 'none' })),
      by('app', subscribe('p', 'd.p')),
      by('app', take('p', 60)),
      consumerInfo('S', 'P'),
      by('app', unsubscribe('p')),
      consumerInfo('S', 'P'),
    ],
    twoAccounts,
  ),
];

export const consumers = [
  ...removals,
  ...limits,
  ...updates,
  ...resets,
  ...deliveries,
  ...retentions,
  ...restarts,
  ...accounts,
];
