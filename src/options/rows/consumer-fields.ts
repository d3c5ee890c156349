/** A declared consumer: the fields of the API, but for those that only servers set. */
import {
  choice,
  count,
  duration,
  durations,
  type Field,
  flag,
  size,
  text,
  textMap,
  texts,
  time,
} from './definition-fields.ts';

const deliverPolicies = [
  'all',
  'last',
  'new',
  'by_start_sequence',
  'by_start_time',
  'last_per_subject',
];

export const consumerFields: Field[] = [
  { ...text('durable_name', 'The name. Required.'), keys: ['durable_name', 'name'] },
  text('description', 'Free text.'),
  choice('deliver_policy', deliverPolicies, 'Where in the stream the consumer starts.'),
  count('opt_start_seq', 'First sequence, for `by_start_sequence`.'),
  time('opt_start_time', 'First time, for `by_start_time`; RFC 3339.'),
  choice(
    'ack_policy',
    ['explicit', 'all', 'none', 'flow_control'],
    'How messages are acknowledged. The default is `explicit`.',
  ),
  duration('ack_wait', 'How long a message may go unacknowledged.'),
  count('max_deliver', 'Maximum number of deliveries of a message.'),
  durations('backoff', 'Durations in place of `ack_wait`, one for each delivery.'),
  text('filter_subject', 'Select only messages with matching subjects.'),
  texts('filter_subjects', 'Select only messages with matching subjects.'),
  choice(
    'replay_policy',
    ['instant', 'original'],
    'Whether stored messages are delivered at once or at their original pace.',
  ),
  count('rate_limit_bps', 'Maximum delivery rate of a push consumer, in bits per second.'),
  text('sample_freq', 'Percentage of acknowledgements that are reported as metric events.'),
  count('max_waiting', 'Maximum number of waiting pull requests.'),
  count('max_ack_pending', 'Maximum number of unacknowledged messages.'),
  flag('flow_control', 'A push consumer waits for its receiver.'),
  flag('headers_only', 'Deliver no payloads.'),
  count('max_batch', 'Maximum number of messages per pull request.'),
  duration('max_expires', 'Maximum expiry of a pull request.'),
  size('max_bytes', 'Maximum bytes per pull request.'),
  text(
    'deliver_subject',
    'Subject to which messages are delivered. Setting it makes a push consumer.',
  ),
  text('deliver_group', 'Queue group of a push consumer.'),
  duration('idle_heartbeat', 'Heartbeats of a push consumer.'),
  duration(
    'inactive_threshold',
    'The consumer is deleted after it has been inactive for this long.',
  ),
  count('num_replicas', 'Number of replicas. The default is the same as for the stream.'),
  flag('mem_storage', 'Keep the state of the consumer in memory.'),
  textMap(
    'metadata',
    'Arbitrary names and values, and the keys `tnatsd.order`, `tnatsd.order.look_ahead`, `tnatsd.dead_letter` and `tnatsd.stalled_after`.',
  ),
  time('pause_until', 'The consumer is paused until this time (RFC 3339).'),
  texts('priority_groups', 'Names of priority groups.'),
  choice(
    'priority_policy',
    ['none', 'overflow', 'pinned_client', 'prioritized'],
    'Which pull request is served.',
  ),
  duration(
    'priority_timeout',
    'How long a pinned client may be inactive before another one is pinned.',
  ),
];
