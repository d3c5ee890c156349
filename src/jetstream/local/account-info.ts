/** What $JS.API.INFO tells of an account: usage and limits, by tier where there are tiers. */

import { omitEmpty } from '../../base/omit-empty.ts';
import { apiLevel } from '../../base/version.ts';
import { unlimitedAccountJetStream } from '../../options/default-options.ts';
import type { AccountJetStreamOptions } from '../../options/types.ts';
import { tiersToReport } from '../context/account-tiers.ts';
import type { Usage } from './account-usage.ts';
import type { JsAccount } from './js-account.ts';

interface ReportedLimits {
  max_memory: bigint;
  max_storage: bigint;
  max_streams: number;
  max_consumers: number;
  max_ack_pending: number;
  memory_max_stream_bytes: bigint;
  storage_max_stream_bytes: bigint;
  max_bytes_required: boolean;
}

export interface TierInfo {
  memory: number;
  storage: number;
  reserved_memory: bigint;
  reserved_storage: bigint;
  streams: number;
  consumers: number;
  limits: ReportedLimits;
}

export interface AccountInfo extends TierInfo {
  domain: string | undefined;
  api: { level: number; total: number; errors: number };
  tiers: Map<string, TierInfo> | undefined;
}

export function accountInfo(account: JsAccount): AccountInfo {
  const { usage, js } = account;
  const { apiTotal, apiErrors } = usage.ofCluster?.requests() ?? account;
  const { spec } = account.account;
  const tiers = spec?.jetstreamTiers;
  const whole = tiers === undefined ? (spec?.jetstream ?? unlimitedAccountJetStream()) : undefined;
  return {
    ...tierInfo(usage.of(), whole),
    domain: omitEmpty(js.domain),
    api: { level: apiLevel, total: apiTotal, errors: apiErrors },
    tiers: tiers && tierInfos(account, tiers),
  };
}

function tierInfos(
  { usage }: JsAccount,
  limits: ReadonlyMap<string, AccountJetStreamOptions>,
): Map<string, TierInfo> {
  const names = tiersToReport(limits.keys(), (tier) => {
    const { streams, consumers, memory, store } = usage.of(tier);
    return streams + consumers + memory + store > 0;
  });
  return new Map(names.map((tier) => [tier, tierInfo(usage.of(tier), limits.get(tier))]));
}

function tierInfo(usage: Usage, limits: AccountJetStreamOptions | undefined): TierInfo {
  return {
    memory: usage.memory,
    storage: usage.store,
    reserved_memory: usage.reservedMemory,
    reserved_storage: usage.reservedStore,
    streams: usage.streams,
    consumers: usage.consumers,
    limits: reportedLimits(limits),
  };
}

/** Of an account with tiers the whole has none: zeros, as in nats-server. */
function reportedLimits(limits: AccountJetStreamOptions | undefined): ReportedLimits {
  return {
    max_memory: limits?.maxMemory ?? 0n,
    max_storage: limits?.maxStore ?? 0n,
    max_streams: limits?.maxStreams ?? 0,
    max_consumers: limits?.maxConsumers ?? 0,
    max_ack_pending: limits?.maxAckPending ?? 0,
    memory_max_stream_bytes: limits?.memoryMaxStreamBytes ?? 0n,
    storage_max_stream_bytes: limits?.storeMaxStreamBytes ?? 0n,
    max_bytes_required: limits?.maxBytesRequired ?? false,
  };
}
