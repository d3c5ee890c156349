/** What may change of a consumer that is there; order and texts of nats-server. */

import { goJson } from '../../base/go-json.ts';
import { parseRfc3339 } from '../../base/rfc3339.ts';
import type { ApiError } from '../errors/api-error.ts';
import { apiError } from '../errors/error-table.ts';
import { copyLevel } from './asset-metadata.ts';
import { checkBackoff } from './check-consumer-config.ts';
import { checkConsumerKeysUpdate } from './check-feature-keys.ts';
import type { ConsumerConfig } from './consumer-config.ts';
import { reportedConfig } from './consumer-definition.ts';
import { consumerConfigOf } from './decode-config.ts';

/**
 * `hasInterest`: somebody listens on the deliver subject there is. Throws ApiError: JSConsumerCreate with the
 * reason, or an error of its own.
 */
export function checkConsumerUpdate(
  now: ConsumerConfig,
  next: ConsumerConfig,
  hasInterest: boolean,
): void {
  if (sameConsumerConfig(now, next)) return;
  for (const [key, what] of fixed) {
    if (!isSame(now[key], next[key])) throw refused(`${what} can not be updated`);
  }
  checkDeliverSubject(now.deliver_subject ?? '', next.deliver_subject ?? '', hasInterest);
  if (!isSame(now.max_waiting, next.max_waiting)) throw refused('max waiting can not be updated');
  checkBackoff(next);
  checkConsumerKeysUpdate(now, next);
}

const fixed = [
  ['deliver_policy', 'deliver policy'],
  ['mem_storage', 'storage type'],
  ['direct', 'direct'],
  ['sourcing', 'sourcing'],
  ['opt_start_seq', 'start sequence'],
  ['opt_start_time', 'start time'],
  ['ack_policy', 'ack policy'],
  ['replay_policy', 'replay policy'],
  ['idle_heartbeat', 'heart beats'],
  ['flow_control', 'flow control'],
] as const;

type Fixed = (typeof fixed)[number][0] | 'max_waiting';
type Value = ConsumerConfig[Fixed];

/** What is not there is the same as zero. Times are compared as times. */
function isSame(a: Value, b: Value): boolean {
  if (a === b || (!a && !b)) return true;
  if (typeof a !== 'string' || typeof b !== 'string') return false;
  const [left, right] = [parseRfc3339(a), parseRfc3339(b)];
  return left !== undefined && left === right;
}

function refused(text: string): ApiError {
  return apiError('JSConsumerCreate', text);
}

function checkDeliverSubject(now: string, next: string, hasInterest: boolean): void {
  if (now === next) return;
  if (now === '') throw refused('can not update pull consumer to push based');
  if (next === '') throw refused('can not update push consumer to pull based');
  if (hasInterest) throw apiError('JSConsumerNameExist');
}

/** Equal in all but what servers write into the metadata; times as they were written. */
export function sameConsumerConfig(a: ConsumerConfig, b: ConsumerConfig): boolean {
  return isIdentical(copyLevel(a, b), copyLevel(b, b));
}

/** Equal in their metadata too. */
export function isIdentical(a: ConsumerConfig, b: ConsumerConfig): boolean {
  const [one, other] = [consumerConfigOf(a), consumerConfigOf(b)];
  for (const key of Object.keys(one) as (keyof ConsumerConfig)[]) {
    if (one[key] !== other[key] && goJson(one[key]) !== goJson(other[key])) return false;
  }
  return true;
}

/** Whether a consumer that runs with this configuration has what is assigned to it. */
export function followsAssigned(running: ConsumerConfig, assigned: ConsumerConfig): boolean {
  return sameConsumerConfig(reportedConfig(assigned), reportedConfig(running));
}
