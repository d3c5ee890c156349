/**
 * JetStream's configuration, usage and limits, as several monitoring documents report them. Keys and order are those
 * of nats-server.
 */

import { omitEmpty } from '../base/omit-empty.ts';
import { apiLevel } from '../base/version.ts';
import type { JetStream } from '../jetstream/local/jetstream.ts';
import type { JsAccount } from '../jetstream/local/js-account.ts';
import { clusterOf } from '../jetstream/meta/cluster-of.ts';

export interface JetStreamConfigDocument {
  max_memory: number;
  max_storage: number;
  store_dir: string | undefined;
  sync_interval: bigint | undefined;
  sync_always: boolean | undefined;
  domain: string | undefined;
  compress_ok: boolean | undefined;
  unique_tag: string | undefined;
  strict: boolean | undefined;
}

export interface JetStreamStats {
  memory: number;
  storage: number;
  reserved_memory: bigint;
  reserved_storage: bigint;
  accounts: number;
  ha_assets: number;
  api: { level: number; total: number; errors: number; inflight: number | undefined };
}

export function jetStreamConfig(js: JetStream): JetStreamConfigDocument {
  const { jetstream } = js.host.options;
  return {
    max_memory: js.maxMemory,
    max_storage: js.maxStore,
    store_dir: js.storeDir,
    sync_interval: omitEmpty(jetstream.syncIntervalNs),
    sync_always: omitEmpty(jetstream.syncAlways),
    domain: omitEmpty(jetstream.domain),
    compress_ok: true,
    unique_tag: omitEmpty(jetstream.uniqueTag),
    strict: omitEmpty(jetstream.strict),
  };
}

export function jetStreamStats(js: JetStream): JetStreamStats {
  return {
    memory: Math.max(0, js.usedMemory),
    storage: Math.max(0, js.usedStore),
    reserved_memory: js.reserved.memory,
    reserved_storage: js.reserved.file,
    accounts: js.accounts.size,
    ha_assets: clusterOf(js)?.groups.all.size ?? 0,
    api: {
      level: apiLevel,
      total: js.apiTotal,
      errors: js.apiErrors,
      inflight: omitEmpty(js.apiInflight),
    },
  };
}

/** Sums over all streams of all accounts. */
export function jetStreamTotals(js: JetStream) {
  const totals = {
    streams: 0,
    consumers: 0,
    messages: 0,
    bytes: 0,
    streamsLed: 0,
    consumersLed: 0,
  };
  for (const account of js.accounts.values()) {
    for (const { store, consumers, leads } of account.streams.values()) {
      const { msgs, bytes } = store.state();
      totals.streams++;
      totals.messages += msgs;
      totals.bytes += bytes;
      if (leads) totals.streamsLed++;
      for (const consumer of consumers.listed()) {
        totals.consumers++;
        if (consumer.leads) totals.consumersLed++;
      }
    }
  }
  return totals;
}

/** The statistics of one account. "Reserved" is its limit, and the largest number stands for no limit. */
export function accountStats(owner: JsAccount): JetStreamStats {
  const { account } = owner;
  const usage = owner.usage.ofCluster?.of('') ?? owner.usage;
  const { apiTotal, apiErrors } = owner.usage.ofCluster?.requests() ?? owner;
  const { spec } = account;
  const limits = spec?.jetstream;
  const tiered = spec?.jetstreamTiers !== undefined;
  const allowed = (limit: bigint) => (tiered ? 0n : BigInt.asUintN(64, limit));
  return {
    memory: usage.memory,
    storage: usage.store,
    reserved_memory: allowed(limits?.maxMemory ?? -1n),
    reserved_storage: allowed(limits?.maxStore ?? -1n),
    accounts: 0,
    ha_assets: 0,
    api: { level: 0, total: apiTotal, errors: apiErrors, inflight: undefined },
  };
}

export function jetStreamLimits({ host }: JetStream): object {
  const { limits } = host.options.jetstream;
  return {
    max_request_batch: omitEmpty(limits.maxRequestBatch),
    max_ack_pending: omitEmpty(limits.maxAckPending),
    max_ha_assets: omitEmpty(limits.maxHaAssets),
    max_duplicate_window: omitEmpty(limits.duplicatesNs),
    max_batch_inflight_per_stream: omitEmpty(limits.maxBatchInflightPerStream),
    max_batch_inflight_total: omitEmpty(limits.maxBatchInflightTotal),
    max_batch_size: omitEmpty(limits.maxBatchSize),
    max_batch_timeout: omitEmpty(limits.maxBatchTimeoutNs),
    default_max_consumers: omitEmpty(limits.defaultMaxConsumers),
  };
}

export interface JetStreamVarz {
  config?: JetStreamConfigDocument;
  stats?: JetStreamStats;
  meta?: object | undefined;
  limits?: object;
  /** Our addition: the guarantee that an acknowledgement gives for a message in a file stream. */
  durability?: Durability;
}

export interface Durability {
  /** The bytes were synced, or they were only handed to the system. */
  acknowledged: 'after sync' | 'before sync';
  /** How often data that was acknowledged before a sync is synced, in nanoseconds. */
  sync_interval: bigint | undefined;
  /** Only with `durability: replicated`, where it is in force: what is enough for three or more replicas. */
  replicated?: 'written by all' | undefined;
}

/** Whether this server confirms entries of Raft groups before it has synced them. */
export const confirmsEarly = (js: JetStream | undefined): boolean =>
  clusterOf(js)?.groups.early?.setting.isOn() === true;

/** Empty without JetStream. */
export function buildJetStreamVarz(js: JetStream | undefined): JetStreamVarz {
  if (js === undefined) return {};
  const { syncsAlways } = js;
  const { syncIntervalNs } = js.host.options.jetstream;
  return {
    config: jetStreamConfig(js),
    stats: jetStreamStats(js),
    meta: clusterOf(js)?.peers.status.buildMeta(),
    limits: jetStreamLimits(js),
    durability: {
      acknowledged: syncsAlways ? 'after sync' : 'before sync',
      sync_interval: syncsAlways ? undefined : syncIntervalNs,
      ...(confirmsEarly(js) && { replicated: 'written by all' }),
    },
  };
}

/** For the system account, which is not told where the store is; undefined without JetStream. */
export function buildJetStreamStatsz(js: JetStream | undefined): JetStreamVarz | undefined {
  if (js === undefined) return undefined;
  return {
    config: { ...jetStreamConfig(js), store_dir: undefined },
    stats: jetStreamStats(js),
    meta: clusterOf(js)?.peers.status.buildMeta({ forStatsz: true }),
    limits: jetStreamLimits(js),
  };
}
