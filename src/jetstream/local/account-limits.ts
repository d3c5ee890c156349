/**
 * What an account and the server allow their streams: limits (by tier, where an account has tiers) and what
 * max_bytes of streams reserve of them.
 */

import { reservedBytesOf } from '../config/offload-keys.ts';
import type { StreamConfig } from '../config/stream-config.ts';
import type { SelectedLimits } from '../context/account-tiers.ts';
import { limitsFor, selectLimits } from '../context/account-tiers.ts';
import type { ApiError } from '../errors/api-error.ts';
import { apiError } from '../errors/error-table.ts';
import type { JetStream } from './jetstream.ts';
import type { JsAccount } from './js-account.ts';

const int64Max = (1n << 63n) - 1n;

/** What `max_bytes` of a stream counts: without tiers each replica counts. */
export function reservationOf(tier: string, replicas: number, bytes: bigint): bigint {
  if (bytes <= 0n) return 0n;
  const counted = tier === '' && replicas > 1 ? bytes * BigInt(replicas) : bytes;
  // So the largest limit is no limit for one stream.
  return counted < int64Max ? counted : int64Max;
}

function isOfTier(tier: string, one: number, other: number): boolean {
  return tier === '' || Math.max(1, one) === Math.max(1, other);
}

/** What the other streams of an account reserve of the limit that this configuration counts for; 0 if there is no such limit. */
export function reservedByOthers(
  account: JsAccount,
  { tier, limits }: SelectedLimits,
  config: StreamConfig,
): bigint {
  // To add up takes as long as the account has streams.
  if ((config.storage === 'memory' ? limits.maxMemory : limits.maxStore) < 0n) return 0n;
  let reserved = 0n;
  for (const other of account.configs()) {
    if (other.name === config.name || other.storage !== config.storage) continue;
    if (!isOfTier(tier, other.num_replicas, config.num_replicas)) continue;
    reserved += reservationOf(tier, other.num_replicas, other.max_bytes);
  }
  return reserved;
}

/**
 * Before anything else is looked at when a stream is created; bytes only if the request says where they are to be
 * (`stored`). Throws ApiError.
 */
export function checkNewStreamLimits(
  account: JsAccount,
  config: StreamConfig,
  stored = true,
): void {
  const selected = limitsFor(account, config.num_replicas);
  const { maxStreams } = selected.limits;
  if (maxStreams > 0 && countStreams(account, selected.tier, config) >= maxStreams) {
    throw apiError('JSMaximumStreamsLimit');
  }
  checkMaxConsumers(selected, config);
  if (stored) checkLimits(account, selected, config, reservedByOthers(account, selected, config));
}

function countStreams(account: JsAccount, tier: string, config: StreamConfig): number {
  let count = 0;
  for (const other of account.configs()) {
    if (other.name === config.name) continue;
    if (isOfTier(tier, other.num_replicas, config.num_replicas)) count++;
  }
  return count;
}

function checkMaxConsumers({ limits }: SelectedLimits, { max_consumers }: StreamConfig): void {
  const { maxConsumers } = limits;
  if (maxConsumers > 0 && max_consumers > maxConsumers) throw apiError('JSMaximumConsumersLimit');
}

/** `reserved`: what counts already of the account's limit. Throws ApiError. */
export function checkLimits(
  account: JsAccount,
  selected: SelectedLimits,
  config: StreamConfig,
  reserved: bigint,
  ofServer?: bigint,
): void {
  checkMaxConsumers(selected, config);
  const { limits, tier } = selected;
  const inMemory = config.storage === 'memory';
  const ofAccount = inMemory ? limits.maxMemory : limits.maxStore;
  const counted = reservationOf(tier, config.num_replicas, wantedBytes(config.max_bytes));
  if (ofAccount >= 0n && reserved + counted > ofAccount) throw noCapacityFor(config);
  // In a cluster the servers that get the stream look for themselves.
  if (!account.js.isClustered) checkServerCapacity(account.js, config, ofServer);
}

/** Whether this server can reserve max_bytes for one more stream. Throws ApiError. */
export function checkServerCapacity(
  js: JetStream,
  config: StreamConfig,
  bytes = reservedBytesOf(config),
): void {
  const inMemory = config.storage === 'memory';
  const ofServer = () => BigInt(inMemory ? js.maxMemory : js.maxStore);
  const wanted = js.reserved[config.storage] + wantedBytes(bytes);
  if (wanted > ofServer() && !inMemory) js.findsMoreCapacity();
  if (wanted > ofServer()) throw noCapacityFor(config);
}

function wantedBytes(maxBytes: bigint): bigint {
  return maxBytes < 0n ? 1n : maxBytes;
}

export function noCapacityFor({ storage }: StreamConfig): ApiError {
  return apiError(
    storage === 'memory' ? 'JSMemoryResourcesExceeded' : 'JSStorageResourcesExceeded',
  );
}

/** Whether a stream must state max_bytes, and the most it may; 0: no limit. */
export function maxBytesOf(
  account: JsAccount,
  config: StreamConfig,
): { required: boolean; limit: bigint } {
  const selected = selectLimits(account, config.num_replicas);
  if (selected === undefined) return { required: false, limit: 0n };
  const { maxBytesRequired, memoryMaxStreamBytes, storeMaxStreamBytes } = selected.limits;
  const limit = config.storage === 'memory' ? memoryMaxStreamBytes : storeMaxStreamBytes;
  return { required: maxBytesRequired, limit };
}
