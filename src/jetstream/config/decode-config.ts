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
    description: given.description || undefined,
    subjects: omitEmpty(given.subjects),
    retention: given.retention ?? 'limits',
    max_consumers: given.max_consumers ?? 0,
    max_msgs: given.max_msgs ?? 0n,
    max_bytes: given.max_bytes ?? 0n,
    max_age: given.max_age ?? 0n,
    max_msgs_per_subject: given.max_msgs_per_subject ?? 0n,
    max_msg_size: given.max_msg_size || undefined,
    discard: given.discard ?? 'old',
    storage: given.storage ?? 'file',
    num_replicas: given.num_replicas ?? 0,
    no_ack: given.no_ack || undefined,
    duplicate_window: given.duplicate_window || undefined,
    placement: given.placement && placementOf(given.placement),
    mirror: given.mirror && sourceOf(given.mirror),
    sources: omitEmpty(given.sources?.map((source) => source && sourceOf(source))),
    compression: given.compression ?? 'none',
    first_seq: given.first_seq || undefined,
    subject_transform: given.subject_transform && transformOf(given.subject_transform),
    republish: given.republish && republishOf(given.republish),
    allow_direct: given.allow_direct ?? false,
    mirror_direct: given.mirror_direct ?? false,
    discard_new_per_subject: given.discard_new_per_subject || undefined,
    sealed: given.sealed ?? false,
    deny_delete: given.deny_delete ?? false,
    deny_purge: given.deny_purge ?? false,
    allow_rollup_hdrs: given.allow_rollup_hdrs ?? false,
    consumer_limits: {
      inactive_threshold: given.consumer_limits?.inactive_threshold || undefined,
      max_ack_pending: given.consumer_limits?.max_ack_pending || undefined,
    },
    allow_msg_ttl: given.allow_msg_ttl ?? false,
    subject_delete_marker_ttl: given.subject_delete_marker_ttl || undefined,
    allow_msg_counter: given.allow_msg_counter || undefined,
    allow_atomic: given.allow_atomic || undefined,
    allow_msg_schedules: given.allow_msg_schedules || undefined,
    persist_mode: given.persist_mode === 'async' ? 'async' : undefined,
    allow_batched: given.allow_batched || undefined,
    metadata: given.metadata && omitEmpty(new Map(given.metadata)),
  } satisfies EveryField<StreamConfig>;
}

function placementOf({ cluster, tags, preferred }: Placement): EveryField<Placement> {
  return {
    cluster: cluster || undefined,
    tags: omitEmpty(tags),
    preferred: preferred || undefined,
  };
}

function transformOf({
  src,
  dest,
}: Partial<SubjectTransformConfig>): EveryField<SubjectTransformConfig> {
  return { src: src ?? '', dest: dest ?? '' };
}

function republishOf({ src, dest, headers_only }: Partial<RePublish>): EveryField<RePublish> {
  return { src: src || undefined, dest: dest ?? '', headers_only: headers_only || undefined };
}

function sourceOf(given: Partial<StreamSource>): EveryField<StreamSource> {
  const { external, consumer } = given;
  return {
    name: given.name ?? '',
    opt_start_seq: given.opt_start_seq || undefined,
    opt_start_time: given.opt_start_time,
    filter_subject: given.filter_subject || undefined,
    subject_transforms: omitEmpty(given.subject_transforms?.map(transformOf)),
    external: external && { api: external.api ?? '', deliver: external.deliver ?? '' },
    consumer: consumer && {
      name: consumer.name || undefined,
      deliver_subject: consumer.deliver_subject || undefined,
    },
  };
}

/** Takes a decoded ConsumerConfig, or any part of one. */
export function consumerConfigOf(value: GoStructValue | Partial<ConsumerConfig>): ConsumerConfig {
  const given = value as Partial<ConsumerConfig>;
  const { priority_policy } = given;
  return {
    durable_name: given.durable_name || undefined,
    name: given.name || undefined,
    description: given.description || undefined,
    deliver_policy: given.deliver_policy ?? 'all',
    opt_start_seq: given.opt_start_seq || undefined,
    opt_start_time: given.opt_start_time,
    ack_policy: given.ack_policy ?? 'none',
    ack_wait: given.ack_wait || undefined,
    max_deliver: given.max_deliver || undefined,
    backoff: omitEmpty(given.backoff),
    filter_subject: given.filter_subject || undefined,
    filter_subjects: omitEmpty(given.filter_subjects),
    replay_policy: given.replay_policy ?? 'instant',
    rate_limit_bps: given.rate_limit_bps || undefined,
    sample_freq: given.sample_freq || undefined,
    max_waiting: given.max_waiting || undefined,
    max_ack_pending: given.max_ack_pending || undefined,
    flow_control: given.flow_control || undefined,
    headers_only: given.headers_only || undefined,
    max_batch: given.max_batch || undefined,
    max_expires: given.max_expires || undefined,
    max_bytes: given.max_bytes || undefined,
    deliver_subject: given.deliver_subject || undefined,
    deliver_group: given.deliver_group || undefined,
    idle_heartbeat: given.idle_heartbeat || undefined,
    inactive_threshold: given.inactive_threshold || undefined,
    num_replicas: given.num_replicas ?? 0,
    mem_storage: given.mem_storage || undefined,
    direct: given.direct || undefined,
    sourcing: given.sourcing || undefined,
    metadata: given.metadata && omitEmpty(new Map(given.metadata)),
    pause_until: given.pause_until,
    priority_groups: omitEmpty(given.priority_groups),
    priority_policy: priority_policy === 'none' ? undefined : priority_policy,
    priority_timeout: given.priority_timeout || undefined,
  } satisfies EveryField<ConsumerConfig>;
}
