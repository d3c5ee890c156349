/** The wire objects of consumers; see stream-config.ts for the conventions. */
import type { GoInt } from '../../base/go-struct-decode.ts';

export type DeliverPolicy =
  'all' | 'last' | 'new' | 'by_start_sequence' | 'by_start_time' | 'last_per_subject';
export type AckPolicy = 'none' | 'all' | 'explicit' | 'flow_control';
export type ReplayPolicy = 'instant' | 'original';
export type PriorityPolicy = 'none' | 'overflow' | 'pinned_client' | 'prioritized';

/** Complete and normalised once a consumer has it. */
export interface ConsumerConfig {
  durable_name?: string | undefined;
  name?: string | undefined;
  description?: string | undefined;
  deliver_policy: DeliverPolicy;
  opt_start_seq?: bigint | undefined;
  /** RFC 3339. */
  opt_start_time?: string | undefined;
  ack_policy: AckPolicy;
  ack_wait?: bigint | undefined;
  max_deliver?: GoInt | undefined;
  backoff?: bigint[] | undefined;
  filter_subject?: string | undefined;
  filter_subjects?: string[] | undefined;
  replay_policy: ReplayPolicy;
  rate_limit_bps?: bigint | undefined;
  sample_freq?: string | undefined;
  max_waiting?: GoInt | undefined;
  max_ack_pending?: GoInt | undefined;
  flow_control?: boolean | undefined;
  headers_only?: boolean | undefined;
  max_batch?: GoInt | undefined;
  max_expires?: bigint | undefined;
  max_bytes?: GoInt | undefined;
  deliver_subject?: string | undefined;
  deliver_group?: string | undefined;
  idle_heartbeat?: bigint | undefined;
  inactive_threshold?: bigint | undefined;
  num_replicas: number;
  mem_storage?: boolean | undefined;
  direct?: boolean | undefined;
  sourcing?: boolean | undefined;
  metadata?: Map<string, string> | undefined;
  /** RFC 3339. */
  pause_until?: string | undefined;
  priority_groups?: string[] | undefined;
  priority_policy?: PriorityPolicy | undefined;
  priority_timeout?: bigint | undefined;
}
