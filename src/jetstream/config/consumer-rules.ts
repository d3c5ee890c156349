/** What the rules about consumers look at besides the configuration itself. */
import type { ConsumerConfig } from './consumer-config.ts';
import type { StreamConfig } from './stream-config.ts';

/** 0 and less: no limit. */
export interface ConsumerRules {
  readonly stream: StreamConfig;
  /** Limits of the server: `max_request_batch`, `max_ack_pending`, `default_max_consumers`. */
  readonly maxRequestBatch: number;
  readonly maxAckPending: number;
  readonly defaultMaxConsumers: number;
  /** Nobody has set `default_max_consumers`, so readers have a limit of their own. */
  readonly hasReaderLimit?: boolean;
  /** Limits of the account, of the tier that the consumer belongs to. */
  readonly account: { readonly maxAckPending: number; readonly maxConsumers: number };
  /** The account has limits by the number of replicas. */
  readonly hasTiers?: boolean;
  /** The consumer was there before: what older servers allowed stays allowed. */
  readonly recovering?: boolean | undefined;
}

/** Whether it is ephemeral and takes no acknowledgements, as those are with which clients watch, list and read in order. */
export function isReaderLike(config: ConsumerConfig): boolean {
  return config.ack_policy === 'none' && !config.durable_name && !config.direct && !config.sourcing;
}

/** As many as the stream has, unless it says otherwise; an ephemeral of old has one. */
export function replicasOf(config: ConsumerConfig, stream: StreamConfig): number {
  const { num_replicas, durable_name } = config;
  if (num_replicas !== 0 && num_replicas <= stream.num_replicas) return num_replicas;
  const single = !durable_name && stream.retention === 'limits' && num_replicas === 0;
  return single ? 1 : stream.num_replicas;
}
