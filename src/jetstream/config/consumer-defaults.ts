/**
 * What a consumer's configuration has where the request says nothing, or nonsense that nats-server corrects.
 * Pedantic requests are refused instead of corrected. Order and texts of nats-server.
 */

import { minute, second } from '../../base/duration.ts';
import { parseRfc3339, rfc3339 } from '../../base/rfc3339.ts';
import type { ApiError } from '../errors/api-error.ts';
import { apiError } from '../errors/error-table.ts';
import type { ConsumerConfig } from './consumer-config.ts';
import { ephemeralNs } from './consumer-definition.ts';
import type { ConsumerRules } from './consumer-rules.ts';

const maxWaitingDefault = 512;
const ackWaitDefaultNs = 30n * second;
const maxAckPendingDefault = 1000;

const pinnedDefaultNs = 2n * minute;
/** Heartbeats of consumers that are acknowledged by flow control. */
export const flowControlHeartbeatNs = second;

const pedantically = (text: string): ApiError => apiError('JSPedantic', text);

/** Changes the configuration. Throws ApiError. */
export function setConsumerDefaults(
  config: ConsumerConfig,
  rules: ConsumerRules,
  pedantic: boolean,
): void {
  correctNegatives(config, pedantic);
  const pauseNs = parseRfc3339(config.pause_until ?? '');
  // In UTC.
  if (pauseNs !== undefined) config.pause_until = rfc3339(pauseNs);
  const pull = !config.deliver_subject;
  if (pull && !config.max_waiting) config.max_waiting = maxWaitingDefault;
  setAckWait(config, pedantic);
  takeStreamLimits(config, rules, pedantic);
  if (!config.durable_name) config.inactive_threshold ||= ephemeralNs;
  if (!config.max_ack_pending && config.ack_policy !== 'none') {
    config.max_ack_pending = ackPendingDefault(rules);
  }
  if (pull && !config.max_batch && rules.maxRequestBatch > 0) {
    if (pedantic)
      throw pedantically("max_request_batch must be set if it's JetStream limits are set");
    config.max_batch = rules.maxRequestBatch;
  }
  if (config.priority_policy === 'pinned_client' && !config.priority_timeout) {
    config.priority_timeout = pinnedDefaultNs;
  }
  if (config.ack_policy === 'flow_control' && !pedantic) {
    config.flow_control = true;
    config.idle_heartbeat ||= flowControlHeartbeatNs;
  }
}

/** Fields that may not be negative, or not below -1; what they become then, and what pedants are told. */
const floors = [
  ['max_waiting', 0],
  ['max_ack_pending', -1],
  ['max_batch', 0],
  ['max_expires', 0],
  ['max_bytes', 0],
  ['idle_heartbeat', 0],
  ['inactive_threshold', 0],
  ['priority_timeout', 0],
] as const;

function correctNegatives(config: ConsumerConfig, pedantic: boolean): void {
  const refuse = (text: string): void => {
    if (pedantic) throw pedantically(text);
  };
  const { max_deliver = 0 } = config;
  if (max_deliver < -1) refuse('max_deliver must be set to -1');
  if (max_deliver === 0 || max_deliver < -1) config.max_deliver = -1;
  for (const [key, floor] of floors) {
    if ((config[key] ?? 0) >= floor) continue;
    refuse(floor === 0 ? `${key} must not be negative` : `${key} must be set to ${floor}`);
    (config as unknown as Record<string, unknown>)[key] = floor === 0 ? undefined : floor;
  }
}

function setAckWait(config: ConsumerConfig, pedantic: boolean): void {
  const { ack_policy, backoff = [] } = config;
  if (!config.ack_wait && (ack_policy === 'explicit' || ack_policy === 'all')) {
    config.ack_wait = ackWaitDefaultNs;
  }
  const [first] = backoff;
  if (first === undefined) return;
  if (pedantic && (config.ack_wait ?? 0n) !== first) {
    throw pedantically('first backoff value has to equal batch AckWait');
  }
  config.ack_wait = first;
}

function takeStreamLimits(config: ConsumerConfig, rules: ConsumerRules, pedantic: boolean): void {
  const { max_ack_pending = 0, inactive_threshold = 0n } = rules.stream.consumer_limits;
  if (!config.max_ack_pending) {
    if (pedantic && max_ack_pending > 0) throw pedantically(unset('max_ack_pending'));
    config.max_ack_pending = max_ack_pending;
  }
  if (config.inactive_threshold) return;
  if (pedantic && inactive_threshold > 0n) throw pedantically(unset('inactive_threshold'));
  config.inactive_threshold = inactive_threshold;
}

const unset = (key: string): string => `${key} must be set if it's configured in stream limits`;

function ackPendingDefault({ maxAckPending, account }: ConsumerRules): number {
  let pending = maxAckPendingDefault;
  if (maxAckPending > 0) pending = Math.min(pending, maxAckPending);
  if (account.maxAckPending > 0) pending = Math.min(pending, account.maxAckPending);
  return pending;
}
