/** The streams of a store that goes through much: one for each thing that leaves traces on disk, with its messages and consumers. */
import type { Below } from '../conformance/chunking.ts';

export interface NewMessage {
  readonly subject: string;
  readonly payload: string;
  readonly header: string;
}

export interface ChurnedStream {
  readonly name: string;
  readonly config: object;
  readonly consumers: readonly Record<string, unknown>[];
  /** How often it gets something, beside the others. */
  readonly weight: number;
  /** Undefined: what it has comes from other streams. */
  readonly message?: (below: Below, number: number) => NewMessage;
}

const hourNs = 3_600_000_000_000;
const pull = { ack_policy: 'explicit', ack_wait: hourNs, max_ack_pending: 5000 };

function payload(below: Below, number: number): string {
  const lot = below(40);
  const size = lot === 0 ? below(60_000) : lot < 8 ? below(4000) : below(300);
  // Half of it compresses well.
  const noise = Array.from({ length: Math.min(40, size >> 3) }, () => below(2 ** 32).toString(36));
  return `${number} ${noise.join('')}${'text '.repeat(size / 10)}`;
}

const plain =
  (prefix: string, subjects: number, header = '') =>
  (below: Below, number: number): NewMessage => ({
    subject: `${prefix}.${below(subjects)}.${below(3)}`,
    payload: payload(below, number),
    header: header || (below(5) === 0 ? `Key: value ${number}\r\nOther: ${below(9)}` : ''),
  });

/** One of several headers, most often none. */
const oneOf =
  (prefix: string, subjects: number, headers: readonly string[]) =>
  (below: Below, number: number): NewMessage => {
    const header = headers[below(headers.length * 3)] ?? '';
    return { ...plain(prefix, subjects)(below, number), header };
  };

function keyValue(below: Below, number: number): NewMessage {
  const header =
    [
      'KV-Operation: DEL',
      'KV-Operation: PURGE\r\nNats-Rollup: sub',
      'KV-Operation: PURGE\r\nNats-Rollup: sub\r\nNats-TTL: 1h',
    ][below(30)] ?? '';
  const value = header === '' ? payload(below, number) : '';
  return { subject: `$KV.B.key.${below(800)}`, payload: value, header };
}

/** Chunks, and now and then a description, which replaces the one before. */
function object(below: Below, number: number): NewMessage {
  const name = below(30);
  if (below(6) > 0)
    return {
      subject: `$O.O.C.${name}.${number >> 6}`,
      payload: payload(below, number),
      header: '',
    };
  const info = JSON.stringify({ name: `file ${name}`, bucket: 'O', chunks: 6, number });
  return { subject: `$O.O.M.ZmlsZQ${name}`, payload: info, header: 'Nats-Rollup: sub' };
}

function schedule(below: Below, number: number): NewMessage {
  const soon = new Date(Date.now() + 1000).toISOString();
  const when =
    ['@at 2090-01-01T00:00:00Z', '@every 24h', `@at ${soon}`][below(3)] ??
    '@at 2091-01-01T00:00:00Z';
  return {
    subject: `s.plan.${below(500)}`,
    payload: payload(below, number),
    header: `Nats-Schedule: ${when}\r\nNats-Schedule-Target: s.done.${below(20)}`,
  };
}

const bucket = { allow_rollup_hdrs: true, allow_msg_ttl: true, discard: 'new' };

export const churnedStreams: readonly ChurnedStream[] = [
  {
    name: 'PLAIN',
    // With direct gets its mirror would answer for it.
    config: { subjects: ['p.>'], allow_direct: false, duplicate_window: hourNs / 2 },
    consumers: [
      { name: 'explicit', ...pull },
      { name: 'filtered', ...pull, filter_subjects: ['p.1.>', 'p.2.0'], max_deliver: 3 },
      { name: 'all', ...pull, ack_policy: 'all' },
      {
        name: 'none',
        ack_policy: 'none',
        deliver_policy: 'last_per_subject',
        filter_subject: 'p.>',
      },
      { name: 'late', ...pull, deliver_policy: 'by_start_sequence', opt_start_seq: 20 },
      { name: 'paused', ...pull, pause_until: '2090-01-01T00:00:00Z' },
      { name: 'push', ...pull, deliver_subject: 'd.push', filter_subject: 'p.3.>' },
      {
        name: 'group',
        ...pull,
        deliver_subject: 'd.group',
        deliver_group: 'g',
        headers_only: true,
      },
      { name: 'brief', ...pull, inactive_threshold: hourNs, backoff: [hourNs, 2 * hourNs] },
    ],
    weight: 4,
    message: plain('p', 30),
  },
  {
    name: 'PACKED',
    config: { subjects: ['z.>'], compression: 's2' },
    consumers: [{ name: 'explicit', ...pull }],
    weight: 4,
    message: plain('z', 500),
  },
  {
    name: 'LAST',
    config: { subjects: ['l.>'], max_msgs_per_subject: 3, compression: 's2' },
    consumers: [
      { name: 'explicit', ...pull, deliver_policy: 'last_per_subject', filter_subject: 'l.>' },
    ],
    weight: 2,
    message: plain('l', 700),
  },
  {
    name: 'ROUND',
    config: { subjects: ['r.>'], max_msgs: 6000, max_bytes: 8_000_000, max_age: 24 * hourNs },
    consumers: [{ name: 'explicit', ...pull }],
    weight: 2,
    message: plain('r', 9),
  },
  {
    name: 'FULL',
    config: {
      subjects: ['f.>'],
      discard: 'new',
      discard_new_per_subject: true,
      max_msgs_per_subject: 40,
      max_msgs: 100_000,
      first_seq: 1_000_000,
    },
    consumers: [],
    weight: 1,
    message: plain('f', 60),
  },
  {
    name: 'TTL',
    config: {
      subjects: ['t.>'],
      allow_msg_ttl: true,
      allow_rollup_hdrs: true,
      subject_delete_marker_ttl: hourNs,
    },
    consumers: [{ name: 'explicit', ...pull }],
    weight: 1,
    message: oneOf('t', 200, [
      'Nats-TTL: 1s',
      'Nats-TTL: 1h',
      'Nats-TTL: never',
      'Nats-Rollup: sub',
    ]),
  },
  {
    name: 'PLAN',
    config: { subjects: ['s.>'], allow_msg_schedules: true, allow_msg_ttl: true },
    consumers: [],
    weight: 0.5,
    message: schedule,
  },
  {
    name: 'SUM',
    config: { subjects: ['c.>'], allow_msg_counter: true, max_msgs_per_subject: 50 },
    consumers: [],
    weight: 0.5,
    message: (below) => ({
      subject: `c.${below(40)}`,
      payload: '',
      header: `Nats-Incr: ${below(100) - 30}`,
    }),
  },
  {
    name: 'WORK',
    config: { subjects: ['w.>'], retention: 'workqueue' },
    consumers: [
      { name: 'even', ...pull, filter_subject: 'w.*.0' },
      { name: 'odd', ...pull, filter_subject: 'w.*.1' },
    ],
    weight: 2,
    message: plain('w', 10),
  },
  {
    name: 'CARE',
    config: { subjects: ['i.>'], retention: 'interest' },
    consumers: [
      { name: 'most', ...pull, filter_subject: 'i.*.0' },
      { name: 'some', ...pull, filter_subject: 'i.1.>' },
    ],
    weight: 1,
    message: plain('i', 4),
  },
  {
    name: 'KV_B',
    config: { subjects: ['$KV.B.>'], ...bucket, max_msgs_per_subject: 5, deny_delete: true },
    consumers: [],
    weight: 2,
    message: keyValue,
  },
  {
    name: 'OBJ_O',
    config: { subjects: ['$O.O.C.>', '$O.O.M.>'], ...bucket },
    consumers: [],
    weight: 1,
    message: object,
  },
  {
    name: 'MIRROR',
    config: { mirror: { name: 'PLAIN' } },
    consumers: [{ name: 'explicit', ...pull }],
    weight: 0,
  },
  {
    name: 'GATHERED',
    config: {
      sources: [
        { name: 'PACKED', filter_subject: 'z.1.>' },
        { name: 'LAST', subject_transforms: [{ src: 'l.>', dest: 'from.l.>' }] },
      ],
    },
    consumers: [],
    weight: 0,
  },
];
