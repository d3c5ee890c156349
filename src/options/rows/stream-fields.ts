/** A declared stream: the fields of the API, but for `sealed`, with which none can be created. */
import { consumerFields } from './consumer-fields.ts';
import {
  assets,
  block,
  blocks,
  choice,
  count,
  duration,
  type Field,
  flag,
  size,
  text,
  textMap,
  texts,
  time,
} from './definition-fields.ts';

const transformFields = [
  text('src', 'Subjects that are changed.'),
  text('dest', 'What they become.'),
];

const sourceFields = [
  text('name', 'The origin.'),
  count('opt_start_seq', 'First sequence.'),
  time('opt_start_time', 'First time; RFC 3339.'),
  text('filter_subject', 'Only these messages.'),
  blocks('subject_transforms', transformFields, 'Only these messages, under other subjects.'),
  block(
    'external',
    [text('api', 'Prefix of its API.'), text('deliver', 'Prefix of its deliveries.')],
    'The origin is in another account or domain.',
  ),
  block(
    'consumer',
    [text('name', 'Its name.'), text('deliver_subject', 'Where it delivers.')],
    'A consumer of the origin that is there already.',
  ),
];

/** Those that buckets have, too. */
export const sharedFields = {
  description: text('description', 'Free text.'),
  maxBytes: size('max_bytes', 'Most bytes.'),
  storage: choice('storage', ['file', 'memory'], 'Where it is kept.'),
  replicas: {
    ...count('num_replicas', 'Replicas, in a cluster.'),
    keys: ['num_replicas', 'replicas'],
  },
  placement: block(
    'placement',
    [text('cluster', 'Name of a cluster.'), texts('tags', 'Tags that its servers must have.')],
    'Where it is placed.',
  ),
  compression: choice('compression', ['none', 's2'], 'Compression of its files.', {
    true: 's2',
    false: 'none',
    s2compression: 's2',
  }),
  republish: block(
    'republish',
    [...transformFields, flag('headers_only', 'Without payloads.')],
    'Publish what is stored once more.',
  ),
  metadata: textMap('metadata', 'Free texts, and the key `tnatsd.read_consistency`.'),
} satisfies Record<string, Field>;

export const streamFields: Field[] = [
  text('name', 'Its name; required.'),
  texts('subjects', 'What it stores; its name if left out.'),
  assets('consumers', consumerFields, 'Its durable consumers.'),
  choice(
    'retention',
    ['limits', 'interest', 'workqueue'],
    'Whether acknowledgements remove messages.',
    { work: 'workqueue' },
  ),
  ...Object.values(sharedFields),
  count('max_consumers', 'Most consumers.'),
  count('max_msgs', 'Most messages.'),
  duration('max_age', 'How long a message is kept.'),
  count('max_msgs_per_subject', 'Most messages of a subject.'),
  size('max_msg_size', 'Largest message.'),
  choice('discard', ['old', 'new'], 'Which messages a limit costs.'),
  flag('discard_new_per_subject', 'Refuse new messages at `max_msgs_per_subject`.'),
  flag('no_ack', 'Do not answer publishers.'),
  duration('duplicate_window', 'How long message ids are remembered.'),
  block('mirror', sourceFields, 'The stream that it copies.'),
  blocks('sources', sourceFields, 'Streams that it takes messages from.'),
  count('first_seq', 'Sequence of its first message.'),
  block('subject_transform', transformFields, 'Store messages under other subjects.'),
  flag('allow_direct', 'Answer direct gets.'),
  flag('mirror_direct', 'A mirror answers direct gets for its origin.'),
  flag('deny_delete', 'No message may be deleted.'),
  flag('deny_purge', 'It may not be purged.'),
  flag('allow_rollup_hdrs', 'A message may replace earlier ones.'),
  block(
    'consumer_limits',
    [
      duration('inactive_threshold', 'Default and largest value.'),
      count('max_ack_pending', 'Default and largest value.'),
    ],
    'Limits of its consumers.',
  ),
  flag('allow_msg_ttl', 'Messages may have a lifetime of their own.'),
  duration('subject_delete_marker_ttl', 'Lifetime of the marker for a subject that has expired.'),
  flag('allow_msg_counter', 'Its subjects are counters.'),
  flag('allow_atomic', 'Take atomic batches.'),
  flag('allow_msg_schedules', 'Take scheduled messages.'),
  choice('persist_mode', ['default', 'async'], 'When messages are written.'),
  flag('allow_batched', 'Take fast batches.'),
];
