/** A consumer's definition as it is stored (meta.inf) and told. */
import { goJson } from '../../base/go-json.ts';
import { rfc3339 } from '../../base/rfc3339.ts';
import type { ConsumerConfig } from './consumer-config.ts';
import { consumerConfigOf } from './decode-config.ts';

export function definitionJson(name: string, createdNs: bigint, config: ConsumerConfig): Buffer {
  const document = { Created: rfc3339(createdNs), Name: name, ...consumerConfigOf(config) };
  return Buffer.from(goJson(document), 'utf8');
}

/** What an ephemeral without a threshold lives without being used. */
export const ephemeralNs = 5_000_000_000n;

const isDurable = ({ durable_name }: ConsumerConfig): boolean => (durable_name ?? '') !== '';

/** As nats-server tells it: an ephemeral always has a threshold. Older versions have not stored it. */
export function reportedConfig(config: ConsumerConfig): ConsumerConfig {
  if (isDurable(config) || (config.inactive_threshold ?? 0n) > 0n) return config;
  return consumerConfigOf({ ...config, inactive_threshold: ephemeralNs });
}
