/**
 * Converts configurations from requests and from definitions on disk into their reported form: complete, with the keys in
 * nats-server's order, and without the empty fields that Go omits.
 */
import type { GoStructValue } from '../../base/go-struct-decode.ts';
import { omitEmpty } from '../../base/omit-empty.ts';
import type { ConsumerConfig } from './consumer-config.ts';
import type {
  Placement,
  RePublish,
  StreamConfig,
  StreamSource,
  SubjectTransformConfig,
} from './stream-config.ts';

/** Optional fields must be listed too, so that a field which is forgotten here fails the type check instead of being dropped. */
type EveryField<Config> = { [Name in keyof Required<Config>]: Config[Name] };

/** Takes a decoded StreamConfig (config-shapes.ts), or any part of one. */
export function streamConfigOf(value: GoStructValue | Partial<StreamConfig>): StreamConfig {
  const given = value as Partial<StreamConfig>;
  return {
    name: given.name ?? '',
    description: omitEmpty(given.description),
    subjects: omitEmpty(given.subjects),
    retention: given.retention ?? 'limits',
    max_consumers: given.max_consumers ?? 0,
    max_msgs: given.max_msgs ?? 0n,
    max_bytes: given.max_bytes ?? 0n,
    max_age: given.max_age ?? 0n,
    max_msgs_per_subject: given.max_msgs_per_subject ?? 0n,
    max_msg_size: omitEmpty(given.max_msg_size),
    discard: given.discard ?? 'old',
    storage: given.storage ?? 'file',
    num_replicas: given.num_replicas ?? 0,
    no_ack: omitEmpty(given.no_ack),
    duplicate_window: omitEmpty(given.duplicate_window),
    placement: given.placement && placementOf(given.placement),
    mirror: given.mirror && sourceOf(given.mirror),
    sources: omitEmpty(given.sources?.map((source) => source && sourceOf(source))),
    compression: given.compression ?? 'none',
    first_seq: omitEmpty(given.first_seq),
    subject_transform: given.subject_transform && transformOf(given.subject_transform),
    republish: given.republish && republishOf(given.republish),
    allow_direct: given.allow_direct ?? false,
    mirror_direct: given.mirror_direct ?? false,
    discard_new_per_subject: omitEmpty(given.discard_new_per_subject),
    sealed: given.sealed ?? false,
    deny_delete: given.deny_delete ?? false,
    deny_purge: given.deny_purge ?? false,
    allow_rollup_hdrs: given.allow_rollup_hdrs ?? false,
    consumer_limits: {
      inactive_threshold: omitEmpty(given.consumer_limits?.inactive_threshold),
      max_ack_pending: omitEmpty(given.consumer_limits?.max_ack_pending),
    },
    allow_msg_ttl: given.allow_msg_ttl ?? false,
    subject_delete_marker_ttl: omitEmpty(given.subject_delete_marker_ttl),
    allow_msg_counter: omitEmpty(given.allow_msg_counter),
    allow_atomic: omitEmpty(given.allow_atomic),
    allow_msg_schedules: omitEmpty(given.allow_msg_schedules),
    persist_mode: given.persist_mode === 'async' ? 'async' : undefined,
    allow_batched: omitEmpty(given.allow_batched),
    metadata: given.metadata && omitEmpty(new Map(given.metadata)),
  } satisfies EveryField<StreamConfig>;
}

function placementOf({ cluster, tags, preferred }: Placement): EveryField<Placement> {
  return {
    cluster: omitEmpty(cluster),
    tags: omitEmpty(tags),
    preferred: omitEmpty(preferred),
  };
}

function transformOf({
  src,
  dest,
}: Partial<SubjectTransformConfig>): EveryField<SubjectTransformConfig> {
  return { src: src ?? '', dest: dest ?? '' };
}

function republishOf({ src, dest, headers_only }: Partial<RePublish>): EveryField<RePublish> {
  return { src: omitEmpty(src), dest: dest ?? '', headers_only: omitEmpty(headers_only) };
}

function sourceOf(given: Partial<StreamSource>): EveryField<StreamSource> {
  const { external, consumer } = given;
  return {
    name: given.name ?? '',
    opt_start_seq: omitEmpty(given.opt_start_seq),
    opt_start_time: given.opt_start_time,
    filter_subject: omitEmpty(given.filter_subject),
    subject_transforms: omitEmpty(given.subject_transforms?.map(transformOf)),
    external: external && { api: external.api ?? '', deliver: external.deliver ?? '' },
    consumer: consumer && {
      name: omitEmpty(consumer.name),
      deliver_subject: omitEmpty(consumer.deliver_subject),
    },
  };
}

/** Takes a decoded ConsumerConfig, or any part of one. */
export function consumerConfigOf(value: GoStructValue | Partial<ConsumerConfig>): ConsumerConfig {
  const given = value as Partial<ConsumerConfig>;
  const { priority_policy } = given;
  return {
    durable_name: omitEmpty(given.durable_name),
    name: omitEmpty(given.name),
    description: omitEmpty(given.description),
    deliver_policy: given.deliver_policy ?? 'all',
    opt_start_seq: omitEmpty(given.opt_start_seq),
    opt_start_time: given.opt_start_time,
    ack_policy: given.ack_policy ?? 'none',
    ack_wait: omitEmpty(given.ack_wait),
    max_deliver: omitEmpty(given.max_deliver),
    backoff: omitEmpty(given.backoff),
    filter_subject: omitEmpty(given.filter_subject),
    filter_subjects: omitEmpty(given.filter_subjects),
    replay_policy: given.replay_policy ?? 'instant',
    rate_limit_bps: omitEmpty(given.rate_limit_bps),
    sample_freq: omitEmpty(given.sample_freq),
    max_waiting: omitEmpty(given.max_waiting),
    max_ack_pending: omitEmpty(given.max_ack_pending),
    flow_control: omitEmpty(given.flow_control),
    headers_only: omitEmpty(given.headers_only),
    max_batch: omitEmpty(given.max_batch),
    max_expires: omitEmpty(given.max_expires),
    max_bytes: omitEmpty(given.max_bytes),
    deliver_subject: omitEmpty(given.deliver_subject),
    deliver_group: omitEmpty(given.deliver_group),
    idle_heartbeat: omitEmpty(given.idle_heartbeat),
    inactive_threshold: omitEmpty(given.inactive_threshold),
    num_replicas: given.num_replicas ?? 0,
    mem_storage: omitEmpty(given.mem_storage),
    direct: omitEmpty(given.direct),
    sourcing: omitEmpty(given.sourcing),
    metadata: given.metadata && omitEmpty(new Map(given.metadata)),
    pause_until: given.pause_until,
    priority_groups: omitEmpty(given.priority_groups),
    priority_policy: priority_policy === 'none' ? undefined : priority_policy,
    priority_timeout: omitEmpty(given.priority_timeout),
  } satisfies EveryField<ConsumerConfig>;
}
