/** Whether a stream has room for one more consumer: limits of their number, and the rules of work queues. */

import { anyCollide } from '../../subject/any-collide.ts';
import { apiError } from '../errors/error-table.ts';
import { filtersOfConfig } from './check-consumer-config.ts';
import type { ConsumerConfig } from './consumer-config.ts';
import type { ConsumerRules } from './consumer-rules.ts';
import { isReaderLike, replicasOf } from './consumer-rules.ts';

/** Of a stream for which nobody has chosen a limit. Clients make a reader for every watch, and leave many behind for minutes. */
export const readersMax = 50_000;

/** A consumer that is there. */
export interface Neighbour {
  readonly name: string;
  readonly config: ConsumerConfig;
}

/**
 * For a consumer that is new. Throws ApiError. The limit of a stream may have been lowered below the number of its consumers, so
 * only that of the account applies to a backup.
 */
export function checkConsumerCapacity(
  config: ConsumerConfig,
  rules: ConsumerRules,
  neighbours: () => readonly Neighbour[],
  isRestored = false,
): void {
  const { stream, hasTiers = false } = rules;
  const most = consumersMax(config, rules);
  if (isRestored) most.ofStream = 0;
  const isLimited = most.ofStream > 0 || most.ofTier > 0;
  const isWorkQueue = stream.retention === 'workqueue';
  if (config.direct || config.sourcing || !(isLimited || isWorkQueue)) return;
  const all = neighbours();
  if (!isWorkQueue && !isReached(most.ofStream, all) && !isReached(most.ofTier, all)) return;
  const countable = all.filter(({ config: { direct, sourcing } }) => !direct && !sourcing);
  const replicas = replicasOf(config, stream);
  const ofTier = countable.filter(
    (other) => !hasTiers || replicasOf(other.config, stream) === replicas,
  );
  const ofStream = countsReadersApart(rules)
    ? countable.filter((other) => isReaderLike(other.config) === isReaderLike(config))
    : countable;
  if (isReached(most.ofStream, ofStream) || isReached(most.ofTier, ofTier))
    throw apiError('JSMaximumConsumersLimit');
  if (isWorkQueue) checkWorkQueue(config, countable);
}

const isReached = (most: number, { length }: readonly Neighbour[]): boolean =>
  most > 0 && length >= most;

/** Whether one more fits beside so many others, whatever they are. That saves listing them. */
export function hasRoom(config: ConsumerConfig, rules: ConsumerRules, count: number): boolean {
  const limits = Object.values(consumersMax(config, rules));
  return (
    rules.stream.retention !== 'workqueue' && limits.every((most) => most <= 0 || count < most)
  );
}

/** The server's limit counts only where neither stream nor account has one. */
const usesDefault = ({ stream, account }: ConsumerRules): boolean =>
  stream.max_consumers <= 0 && account.maxConsumers <= 0;

const countsReadersApart = (rules: ConsumerRules): boolean =>
  rules.hasReaderLimit === true && rules.stream.retention === 'limits' && usesDefault(rules);

function consumersMax(
  config: ConsumerConfig,
  rules: ConsumerRules,
): { ofStream: number; ofTier: number } {
  const ofTier = rules.account.maxConsumers;
  if (!usesDefault(rules)) return { ofStream: Number(rules.stream.max_consumers), ofTier };
  const isReader = countsReadersApart(rules) && isReaderLike(config);
  return { ofStream: isReader ? readersMax : rules.defaultMaxConsumers, ofTier };
}

function checkWorkQueue(config: ConsumerConfig, others: readonly Neighbour[]): void {
  if (config.ack_policy !== 'explicit' && config.ack_policy !== 'flow_control') {
    throw apiError('JSConsumerWQRequiresExplicitAck');
  }
  if (config.deliver_policy !== 'all') throw apiError('JSConsumerWQConsumerNotDeliverAll');
  if (others.length === 0) return;
  if (filtersOfConfig(config).length === 0) throw apiError('JSConsumerWQMultipleUnfiltered');
  if (!isFilterUnique(config, others)) throw apiError('JSConsumerWQConsumerNotUnique');
}

/** No other consumer of the stream gets any of its messages. Without filters there is nothing to compare. */
export function isFilterUnique(config: ConsumerConfig, others: readonly Neighbour[]): boolean {
  const name = config.durable_name || config.name;
  const filters = filtersOfConfig(config);
  if (filters.length === 0) return true;
  const theirs = others
    .filter((other) => other.name !== name && !other.config.direct && !other.config.sourcing)
    .map((other) => filtersOfConfig(other.config));
  return theirs.every((list) => list.length > 0) && !anyCollide(filters, theirs.flat());
}
