/**
 * The wire objects of streams, with nats-server's names and in its order, for goJson. 64-bit integers and
 * durations (nanoseconds) are bigint, so that JSON goes through without loss; what Go leaves out when empty
 * is undefined then.
 */
import type { GoInt } from '../../base/go-struct-decode.ts';

export type RetentionPolicy = 'limits' | 'interest' | 'workqueue';
export type DiscardPolicy = 'old' | 'new';
export type StorageType = 'file' | 'memory';
export type StoreCompression = 'none' | 's2';
export type PersistMode = 'default' | 'async';

export interface Placement {
  cluster?: string | undefined;
  tags?: string[] | undefined;
  preferred?: string | undefined;
}

export interface SubjectTransformConfig {
  src: string;
  dest: string;
}

export interface RePublish {
  src?: string | undefined;
  dest: string;
  headers_only?: boolean | undefined;
}

export interface ExternalStream {
  api: string;
  deliver: string;
}

export interface StreamConsumerSource {
  name?: string | undefined;
  deliver_subject?: string | undefined;
}

export interface StreamSource {
  name: string;
  opt_start_seq?: bigint | undefined;
  /** RFC 3339, as it was given. */
  opt_start_time?: string | undefined;
  filter_subject?: string | undefined;
  subject_transforms?: SubjectTransformConfig[] | undefined;
  external?: ExternalStream | undefined;
  consumer?: StreamConsumerSource | undefined;
}

export interface StreamConsumerLimits {
  inactive_threshold?: bigint | undefined;
  max_ack_pending?: GoInt | undefined;
}

/** Always complete and normalised once a stream has it: -1 for no limit, defaults filled in. */
export interface StreamConfig {
  name: string;
  description?: string | undefined;
  subjects?: string[] | undefined;
  retention: RetentionPolicy;
  max_consumers: GoInt;
  max_msgs: bigint;
  max_bytes: bigint;
  max_age: bigint;
  max_msgs_per_subject: bigint;
  max_msg_size?: number | undefined;
  discard: DiscardPolicy;
  storage: StorageType;
  num_replicas: number;
  no_ack?: boolean | undefined;
  duplicate_window?: bigint | undefined;
  placement?: Placement | undefined;
  mirror?: StreamSource | undefined;
  sources?: StreamSource[] | undefined;
  compression: StoreCompression;
  first_seq?: bigint | undefined;
  subject_transform?: SubjectTransformConfig | undefined;
  republish?: RePublish | undefined;
  allow_direct: boolean;
  mirror_direct: boolean;
  discard_new_per_subject?: boolean | undefined;
  sealed: boolean;
  deny_delete: boolean;
  deny_purge: boolean;
  allow_rollup_hdrs: boolean;
  consumer_limits: StreamConsumerLimits;
  allow_msg_ttl: boolean;
  subject_delete_marker_ttl?: bigint | undefined;
  allow_msg_counter?: boolean | undefined;
  allow_atomic?: boolean | undefined;
  allow_msg_schedules?: boolean | undefined;
  persist_mode?: PersistMode | undefined;
  allow_batched?: boolean | undefined;
  metadata?: Map<string, string> | undefined;
}
