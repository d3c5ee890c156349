/** Which limits of an account count for a number of replicas: those of its tier, where it has tiers. */

import { unlimitedAccountJetStream } from '../../options/default-options.ts';
import type { AccountJetStreamOptions } from '../../options/types.ts';
import type { ConsumerConfig } from '../config/consumer-config.ts';
import type { ConsumerRules } from '../config/consumer-rules.ts';
import { replicasOf } from '../config/consumer-rules.ts';
import type { StreamConfig } from '../config/stream-config.ts';
import { apiError } from '../errors/error-table.ts';
import type { AccountContext } from './account-context.ts';

export interface SelectedLimits {
  readonly limits: AccountJetStreamOptions;
  /** '' when the account has no tiers. */
  readonly tier: string;
}

const unlimited = unlimitedAccountJetStream();

export function tierName(replicas: number): string {
  return `R${replicas === 0 ? 1 : replicas}`;
}

const usableTiers = [1, 2, 3, 4, 5].map(tierName);

/** The tiers that have limits, and those without limits that are still in use, for example after a new JWT has dropped them. */
export function tiersToReport(
  limited: Iterable<string>,
  isUsed: (tier: string) => boolean,
): string[] {
  const names = [...limited];
  return [...names, ...usableTiers.filter((tier) => !names.includes(tier) && isUsed(tier))];
}

/** Undefined: the account has tiers, and none for this number of replicas. */
export function selectLimits(
  { account }: Pick<AccountContext, 'account'>,
  replicas: number,
): SelectedLimits | undefined {
  const { spec } = account;
  if (spec?.jetstreamTiers === undefined) {
    return { limits: spec?.jetstream ?? unlimited, tier: '' };
  }
  const tier = tierName(replicas);
  const limits = spec.jetstreamTiers.get(tier);
  return limits && { limits, tier };
}

/** Throws JSNoLimits. */
export function limitsFor(
  account: Pick<AccountContext, 'account'>,
  replicas: number,
): SelectedLimits {
  const selected = selectLimits(account, replicas);
  if (selected === undefined) throw apiError('JSNoLimits');
  return selected;
}

/** The lowest `max_ack_pending` that the server, the account and the stream allow a consumer now; Infinity without any. */
export function ackPendingLimit(
  stream: { readonly account: AccountContext; readonly config: StreamConfig },
  config: ConsumerConfig,
): number {
  const { account } = stream;
  const ofAccount = selectLimits(account, replicasOf(config, stream.config))?.limits;
  return Math.min(
    orUnlimited(account.host.options.jetstream.limits.maxAckPending),
    orUnlimited(ofAccount?.maxAckPending),
    orUnlimited(stream.config.consumer_limits.max_ack_pending),
  );
}

const orUnlimited = (limit: number | bigint = 0): number =>
  limit > 0 ? Number(limit) : Number.POSITIVE_INFINITY;

/** Throws JSNoLimits. */
export function consumerRules(
  stream: { readonly account: AccountContext; readonly config: StreamConfig },
  config: ConsumerConfig,
): ConsumerRules {
  const { account } = stream;
  const { limits, tier } = limitsFor(account, replicasOf(config, stream.config));
  const server = account.host.options.jetstream.limits;
  return {
    stream: stream.config,
    maxRequestBatch: server.maxRequestBatch,
    maxAckPending: server.maxAckPending,
    defaultMaxConsumers: server.defaultMaxConsumers,
    hasReaderLimit: !server.defaultMaxConsumersSet,
    account: limits,
    hasTiers: tier !== '',
  };
}
