/**
 * Makes or changes a consumer as a request asks: the defaults, every rule, and then the consumer itself. Nothing
 * is awaited between the checks and the moment from which the consumer is among the stream's.
 */

import type { ConsumerState } from '../../store/format/consumer-state.ts';
import { wireSubject } from '../../subject/tokens.ts';
import { byteLength, nameMax } from '../config/asset-names.ts';
import {
  checkConsumerCapacity,
  hasRoom,
  isFilterUnique,
  type Neighbour,
} from '../config/check-consumer-capacity.ts';
import { checkConsumerConfig } from '../config/check-consumer-config.ts';
import {
  checkConsumerUpdate,
  isIdentical,
  sameConsumerConfig,
} from '../config/check-consumer-update.ts';
import { checkDeadLetterTarget } from '../config/check-feature-keys.ts';
import type { ConsumerConfig } from '../config/consumer-config.ts';
import { setConsumerDefaults } from '../config/consumer-defaults.ts';
import type { ConsumerRules } from '../config/consumer-rules.ts';
import { settingsOf } from '../config/consumer-settings.ts';
import { consumerConfigOf } from '../config/decode-config.ts';
import { deadLettersOf } from '../config/feature-keys.ts';
import type { StreamConfig } from '../config/stream-config.ts';
import type { Consumer } from '../consumer/consumer.ts';
import { hasClient } from '../consumer/has-client.ts';
import { chooseOneStart, mayBeOrdered } from '../consumer/ordered-client.ts';
import { consumerRules } from '../context/account-tiers.ts';
import { ApiError } from '../errors/api-error.ts';
import { apiError } from '../errors/error-table.ts';
import { keptLists } from './lists/kept-lists.ts';
import type { Stream } from './stream.ts';

/** '' makes what is not there and changes what is. */
export type ConsumerAction = 'create' | 'update' | '';

export interface ConsumerRequest {
  readonly config: ConsumerConfig;
  readonly action: ConsumerAction;
  readonly pedantic: boolean;
  /** From a backup. */
  readonly restored?: { readonly name: string; readonly state: ConsumerState };
}

/** What the checks need to know of a stream, which may be on other servers. */
export interface ConsumerSurroundings {
  readonly rules: ConsumerRules;
  known(name: string): ConsumerConfig | undefined;
  neighbours(): readonly Neighbour[];
  /** At least their number. */
  readonly count?: number;
  /** The subject is as on the wire. */
  hasInterest(deliverSubject: string): boolean;
  /** Of the account. */
  streams(): Iterable<StreamConfig>;
}

/** Returns the complete configuration. Throws ApiError. */
export function checkConsumerRequest(
  request: ConsumerRequest,
  around: ConsumerSurroundings,
): ConsumerConfig {
  const { rules } = around;
  const config = consumerConfigOf(request.config);
  if (!request.pedantic) chooseOneStart(config);
  setConsumerDefaults(config, rules, request.pedantic);
  checkConsumerConfig(config, rules);
  const complete = consumerConfigOf(config);
  const name = complete.durable_name ?? complete.name;
  const known = name === undefined ? undefined : around.known(name);
  const hadDeadLetters = known !== undefined && deadLettersOf(known) !== undefined;
  // The backup of its target may be restored later.
  if (deadLettersOf(complete) !== undefined && !hadDeadLetters && request.restored === undefined) {
    checkDeadLetterTarget(rules.stream.name, complete, around.streams());
  }
  if (known !== undefined) {
    checkChange(known, complete, request.action, around);
    return complete;
  }
  if (request.action === 'update') throw apiError('JSConsumerDoesNotExist');
  if (!hasRoom(complete, rules, around.count ?? Number.POSITIVE_INFINITY))
    checkConsumerCapacity(
      complete,
      rules,
      () => around.neighbours(),
      request.restored !== undefined,
    );
  if (byteLength(name) > nameMax) throw apiError('JSConsumerNameTooLong', nameMax);
  return complete;
}

function checkChange(
  old: ConsumerConfig,
  config: ConsumerConfig,
  action: ConsumerAction,
  around: ConsumerSurroundings,
): void {
  if (action === 'create' && !sameConsumerConfig(config, old)) {
    throw apiError('JSConsumerAlreadyExists');
  }
  if (
    around.rules.stream.retention === 'workqueue' &&
    !isFilterUnique(config, around.neighbours())
  ) {
    throw apiError('JSConsumerWQConsumerNotUnique');
  }
  checkConsumerUpdate(old, config, around.hasInterest(wireSubject(old.deliver_subject ?? '')));
}

/** Durable when it resolves. Throws ApiError. */
export async function addConsumer(stream: Stream, request: ConsumerRequest): Promise<Consumer> {
  if (stream.closed) throw apiError('JSStreamInvalid');
  const { consumers, account } = stream;
  // After a loss, a client may create its next ordered consumer before it deletes the one that it has left, or never delete that.
  const isReplaced = (name: string): boolean => {
    const old = consumers.get(name);
    const mayReplace = request.config.opt_start_seq !== undefined && mayBeOrdered(request.config);
    return mayReplace && old?.ordered?.doubtedAtMs !== undefined && !hasClient(old);
  };
  const config = checkConsumerRequest(request, {
    rules: consumerRules(stream, request.config),
    known: (name) => consumers.get(name)?.config,
    neighbours: () => [...consumers.neighbours()].filter(({ name }) => !isReplaced(name)),
    count: consumers.neighboursMax,
    hasInterest: (subject) => account.client.hasInterest(subject),
    streams: () => account.configs(),
  });
  const consumer = consumers.get(config.durable_name ?? config.name ?? '');
  if (consumer === undefined) return makeConsumer(stream, config, request.restored);
  // Applications repeat the creation each time they start.
  if (consumer.closed || !isIdentical(config, consumer.config))
    await updateConsumer(stream, consumer, config);
  if (config.sourcing) await consumer.reset(0n);
  return consumer;
}

/** The configuration takes effect, durably.  */
export async function updateConsumer(
  stream: Stream,
  consumer: Consumer,
  config: ConsumerConfig,
): Promise<void> {
  if (consumer.closed) throw apiError('JSConsumerDoesNotExist');
  const update = () => stream.consumers.update(consumer, consumerConfigOf(config));
  const hasSameFilters =
    settingsOf(config).filters.join(' ') === consumer.settings.filters.join(' ');
  await (hasSameFilters ? update() : consumer.retention.endInterest(update));
}

async function makeConsumer(
  stream: Stream,
  config: ConsumerConfig,
  restored: ConsumerRequest['restored'],
): Promise<Consumer> {
  const isAlone = !stream.account.js.isClustered && restored === undefined;
  const lists = isAlone && config.deliver_subject ? keptLists(stream.host) : undefined;
  const request = { config, inbox: wireSubject(config.deliver_subject ?? '') };
  try {
    lists?.prepare(stream, request);
    const list = lists?.find(stream, request);
    const consumer = await stream.consumers.create(config, { ...restored, list });
    const through = () => (consumer.closed ? undefined : (consumer.firstValues?.through ?? 0));
    lists?.onReader(stream, request, { name: consumer.name, through });
    if (config.sourcing && consumer.isLeader) await consumer.reset(0n);
    return consumer;
  } catch (error) {
    if (error instanceof ApiError) throw error;
    const { account } = stream;
    const { message } = error as Error;
    const named = `${account.name} > ${stream.name} > ${config.durable_name ?? ''}`;
    account.host.logger.warn(`Consumer create failed for '${named}': ${message}`);
    throw apiError('JSConsumerCreate', 'error creating store for consumer');
  }
}
