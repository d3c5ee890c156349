/** A consumer's definition as it is stored (meta.inf) and told. */
import { goJson } from '../../base/go-json.ts';
import { rfc3339 } from '../../base/rfc3339.ts';
import type { ConsumerConfig } from './consumer-config.ts';

/** nats-server's order of keys. */
const keys: readonly (keyof ConsumerConfig)[] = [
  'durable_name',
  'name',
  'description',
  'deliver_policy',
  'opt_start_seq',
  'opt_start_time',
  'ack_policy',
  'ack_wait',
  'max_deliver',
  'backoff',
  'filter_subject',
  'filter_subjects',
  'replay_policy',
  'rate_limit_bps',
  'sample_freq',
  'max_waiting',
  'max_ack_pending',
  'flow_control',
  'headers_only',
  'max_batch',
  'max_expires',
  'max_bytes',
  'deliver_subject',
  'deliver_group',
  'idle_heartbeat',
  'inactive_threshold',
  'num_replicas',
  'mem_storage',
  'direct',
  'sourcing',
  'metadata',
  'pause_until',
  'priority_groups',
  'priority_policy',
  'priority_timeout',
];

/** The same configuration with its keys in order. */
export function orderedConfig(config: ConsumerConfig): ConsumerConfig {
  const ordered = {} as ConsumerConfig & Record<string, unknown>;
  for (const key of keys) {
    const value = config[key];
    if (value !== undefined) ordered[key as string] = value;
  }
  return ordered;
}

export function definitionJson(name: string, createdNs: bigint, config: ConsumerConfig): Buffer {
  const document = { Created: rfc3339(createdNs), Name: name, ...orderedConfig(config) };
  return Buffer.from(goJson(document), 'utf8');
}

/** What an ephemeral without a threshold lives without being used. */
export const ephemeralNs = 5_000_000_000n;

const isDurable = ({ durable_name }: ConsumerConfig): boolean => (durable_name ?? '') !== '';

/** As nats-server tells it: an ephemeral always has a threshold. Older versions have not stored it. */
export function reportedConfig(config: ConsumerConfig): ConsumerConfig {
  if (isDurable(config) || (config.inactive_threshold ?? 0n) > 0n) return config;
  return orderedConfig({ ...config, inactive_threshold: ephemeralNs });
}
