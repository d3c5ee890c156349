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
  text('dest', 'The subjects that replace them.'),
];

const sourceFields = [
  text('name', 'Name of the origin stream.'),
  count('opt_start_seq', 'First sequence.'),
  time('opt_start_time', 'First time; RFC 3339.'),
  text('filter_subject', 'Select only messages with matching subjects.'),
  blocks(
    'subject_transforms',
    transformFields,
    'Copy only matching messages, and change their subjects.',
  ),
  block(
    'external',
    [
      text('api', 'Prefix of the JetStream API of the origin.'),
      text('deliver', 'Prefix of the subjects on which the origin delivers.'),
    ],
    'The origin is in another account or domain.',
  ),
  block(
    'consumer',
    [
      text('name', 'Name of the consumer.'),
      text('deliver_subject', 'Subject on which the consumer delivers.'),
    ],
    'An existing consumer of the origin stream to use.',
  ),
];

/** The fields that buckets have too. */
export const sharedFields = {
  description: text('description', 'Free text.'),
  maxBytes: size('max_bytes', 'Maximum size in bytes.'),
  storage: choice('storage', ['file', 'memory'], 'Whether data is stored in files or in memory.'),
  replicas: {
    ...count('num_replicas', 'Number of replicas in a cluster.'),
    keys: ['num_replicas', 'replicas'],
  },
  placement: block(
    'placement',
    [text('cluster', 'Name of a cluster.'), texts('tags', 'Tags that the servers must have.')],
    'Cluster and server tags on which the replicas are placed.',
  ),
  compression: choice('compression', ['none', 's2'], 'Compression of the stored files.', {
    true: 's2',
    false: 'none',
    s2compression: 's2',
  }),
  republish: block(
    'republish',
    [...transformFields, flag('headers_only', 'Republish only the headers.')],
    'Republish each message after it is stored.',
  ),
  metadata: textMap(
    'metadata',
    'Arbitrary names and values, and the keys `tnatsd.read_consistency`, `tnatsd.durability`, `tnatsd.offload` and `tnatsd.offload.local_bytes`.',
  ),
} satisfies Record<string, Field>;

export const streamFields: Field[] = [
  text('name', 'The name. Required.'),
  texts('subjects', 'Subjects that the stream stores. The default is the name of the stream.'),
  assets('consumers', consumerFields, 'Durable consumers of the stream.'),
  choice(
    'retention',
    ['limits', 'interest', 'workqueue'],
    'Whether acknowledgements remove messages.',
    { work: 'workqueue' },
  ),
  ...Object.values(sharedFields),
  count('max_consumers', 'Maximum number of consumers.'),
  count('max_msgs', 'Maximum number of messages.'),
  duration('max_age', 'How long a message is kept.'),
  count('max_msgs_per_subject', 'Maximum number of messages per subject.'),
  size('max_msg_size', 'Maximum size of a message.'),
  choice('discard', ['old', 'new'], 'Whether old or new messages are discarded at a limit.'),
  flag('discard_new_per_subject', 'Refuse new messages at `max_msgs_per_subject`.'),
  flag('no_ack', 'Do not send acknowledgements to publishers.'),
  duration('duplicate_window', 'How long message ids are remembered.'),
  block('mirror', sourceFields, 'The stream to mirror.'),
  blocks('sources', sourceFields, 'Streams from which messages are copied.'),
  count('first_seq', 'Sequence number of the first message.'),
  block('subject_transform', transformFields, 'Store messages under other subjects.'),
  flag('allow_direct', 'Allow direct get requests.'),
  flag('mirror_direct', 'A mirror responds to direct get requests for its origin stream.'),
  flag('deny_delete', 'No message may be deleted.'),
  flag('deny_purge', 'The stream cannot be purged.'),
  flag('allow_rollup_hdrs', 'A message may replace earlier ones.'),
  block(
    'consumer_limits',
    [
      duration('inactive_threshold', 'Default and largest value.'),
      count('max_ack_pending', 'Default and largest value.'),
    ],
    'Limits for the consumers of the stream.',
  ),
  flag('allow_msg_ttl', 'Each message may have its own TTL.'),
  duration('subject_delete_marker_ttl', 'TTL of the marker for a subject that has expired.'),
  flag('allow_msg_counter', 'The subjects of the stream are counters.'),
  flag('allow_atomic', 'Accept atomic batches.'),
  flag('allow_msg_schedules', 'Accept scheduled messages.'),
  choice(
    'persist_mode',
    ['default', 'async'],
    'It is accepted and has no effect, because all streams share one journal.',
  ),
  flag('allow_batched', 'Accept fast batches.'),
];
