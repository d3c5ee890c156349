/**
 * What a consumer's configuration must be: nats-server's rules in its order, with its errors. The defaults are
 * set before (consumer-defaults.ts); what other consumers have to say to it is in check-consumer-capacity.ts.
 */

import { formatDuration, millisecond } from '../../base/duration.ts';
import { goQuote } from '../../base/go-quote.ts';
import { FilterTree } from '../../subject/filter-tree.ts';
import { isSubsetMatch } from '../../subject/match.ts';
import { isReservedDestination } from '../../subject/reserved-destination.ts';
import { isLiteral } from '../../subject/tokens.ts';
import { isValidSubject } from '../../subject/validate.ts';
import type { ApiError } from '../errors/api-error.ts';
import { apiError } from '../errors/error-table.ts';
import {
  byteLength,
  descriptionMax,
  isAssetName,
  metadataMax,
  metadataSize,
} from './asset-names.ts';
import { checkConsumerKeys } from './check-feature-keys.ts';
import type { ConsumerConfig } from './consumer-config.ts';
import { flowControlHeartbeatNs } from './consumer-defaults.ts';
import type { ConsumerRules } from './consumer-rules.ts';

const invalidConfig = (text: string): ApiError => apiError('JSStreamInvalidConfig', text);

/** Throws ApiError. */
export function checkConsumerConfig(config: ConsumerConfig, rules: ConsumerRules): void {
  checkNames(config);
  checkReplicas(config, rules);
  checkAckTimes(config);
  if (config.ack_policy === 'flow_control') checkFlowControlPolicy(config);
  checkBackoff(config);
  if (byteLength(config.description) > descriptionMax) {
    throw apiError('JSConsumerDescriptionTooLong', descriptionMax);
  }
  if (config.deliver_subject) checkPush(config, config.deliver_subject, rules);
  else checkPull(config, rules);
  checkLimits(config, rules);
  checkDirect(config);
  checkFilters(config);
  checkStart(config);
  checkSampling(config.sample_freq ?? '');
  checkRest(config);
  checkGroups(config);
  if (rules.stream.placement?.preferred) {
    throw invalidConfig('preferred server not permitted in placement');
  }
  checkConsumerKeys(config);
}

const nameRule = "can not contain '.', '*', '>', '\\', '/'";

function checkNames({ name, durable_name }: ConsumerConfig): void {
  if (name && !isAssetName(name)) throw invalidConfig(`consumer name ${nameRule}`);
  if (durable_name && !isAssetName(durable_name)) {
    throw invalidConfig(`consumer durable name ${nameRule}`);
  }
}

function checkReplicas({ num_replicas }: ConsumerConfig, rules: ConsumerRules): void {
  const { stream, recovering } = rules;
  if (num_replicas > 0 && num_replicas > stream.num_replicas) {
    throw apiError('JSConsumerReplicasExceedsStream');
  }
  if (num_replicas < 0) throw apiError('JSReplicasCountCannotBeNegative');
  if (stream.retention === 'limits' || recovering === true) return;
  if (num_replicas !== 0 && num_replicas !== stream.num_replicas) {
    throw apiError('JSConsumerReplicasShouldMatchStream');
  }
}

function checkAckTimes({ ack_wait = 0n, backoff = [] }: ConsumerConfig): void {
  if (backoff.some((one) => one < 0n)) throw apiError('JSConsumerBackOffNegative');
  if (ack_wait < 0n) throw apiError('JSConsumerAckWaitNegative');
}

function checkFlowControlPolicy(config: ConsumerConfig): void {
  if (!config.deliver_subject) throw apiError('JSConsumerAckFCRequiresPush');
  if (!config.flow_control) throw apiError('JSConsumerAckFCRequiresFC');
  const heartbeatNs = config.idle_heartbeat ?? 0n;
  if (heartbeatNs < flowControlHeartbeatNs || heartbeatNs > 60n * flowControlHeartbeatNs) {
    throw invalidConfig('flow control ack policy heartbeat needs to be between 1s and 1m0s');
  }
  if ((config.max_ack_pending ?? 0) <= 0) throw apiError('JSConsumerAckFCRequiresMaxAckPending');
  if (config.ack_wait || (config.backoff ?? []).length > 0) {
    throw apiError('JSConsumerAckFCRequiresNoAckWait');
  }
  if ((config.max_deliver ?? 0) > 0) throw apiError('JSConsumerAckFCRequiresNoMaxDeliver');
}

export function checkBackoff({ backoff = [], max_deliver = 0 }: ConsumerConfig): void {
  if (backoff.length > 0 && max_deliver !== -1 && backoff.length > max_deliver) {
    throw apiError('JSConsumerMaxDeliverBackoff');
  }
}

// ---- who gets the messages ----

const shortestHeartbeatNs = 100n * millisecond;

function checkPush(config: ConsumerConfig, deliver: string, { stream }: ConsumerRules): void {
  if (!isLiteral(deliver)) throw apiError('JSConsumerDeliverToWildcards');
  if (!isValidSubject(deliver) || isReservedDestination(deliver))
    throw apiError('JSConsumerInvalidDeliverSubject');
  if ((stream.subjects ?? []).some((subject) => isSubsetMatch(deliver, subject))) {
    throw apiError('JSConsumerDeliverCycle');
  }
  if (config.max_waiting) throw apiError('JSConsumerPushMaxWaiting');
  if ((config.max_ack_pending ?? 0) > 0 && config.ack_policy === 'none') {
    throw apiError('JSConsumerMaxPendingAckPolicyRequired');
  }
  const { idle_heartbeat = 0n } = config;
  if (idle_heartbeat > 0n && idle_heartbeat < shortestHeartbeatNs) {
    throw apiError('JSConsumerSmallHeartbeat');
  }
}

function checkPull(config: ConsumerConfig, { stream, maxRequestBatch }: ConsumerRules): void {
  if (config.ack_policy === 'none' && stream.retention === 'workqueue') {
    throw apiError('JSConsumerPullRequiresAck');
  }
  if (config.rate_limit_bps) throw apiError('JSConsumerPullWithRateLimit');
  if ((config.max_waiting ?? 0) < 0) throw apiError('JSConsumerMaxWaitingNegative');
  if ((config.idle_heartbeat ?? 0n) > 0n) throw apiError('JSConsumerHBRequiresPush');
  if (config.flow_control) throw apiError('JSConsumerFCRequiresPush');
  const { max_batch = 0, max_expires = 0n } = config;
  if (max_batch < 0) throw apiError('JSConsumerMaxRequestBatchNegative');
  if (max_expires !== 0n && max_expires < millisecond) {
    throw apiError('JSConsumerMaxRequestExpiresTooSmall');
  }
  if (maxRequestBatch > 0 && max_batch > maxRequestBatch) {
    throw apiError('JSConsumerMaxRequestBatchExceeded', maxRequestBatch);
  }
}

function checkLimits(config: ConsumerConfig, rules: ConsumerRules): void {
  const { max_ack_pending = 0, inactive_threshold = 0n } = config;
  const limits = rules.stream.consumer_limits;
  for (const most of [rules.maxAckPending, rules.account.maxAckPending, limits.max_ack_pending]) {
    if (most !== undefined && most > 0 && max_ack_pending > most) {
      throw apiError('JSConsumerMaxPendingAckExcess', most);
    }
  }
  const longest = limits.inactive_threshold ?? 0n;
  if (longest > 0n && inactive_threshold > longest) {
    throw apiError('JSConsumerInactiveThresholdExcess', formatDuration(longest));
  }
}

function checkDirect({ direct, deliver_subject, durable_name }: ConsumerConfig): void {
  if (!direct) return;
  if (!deliver_subject) throw apiError('JSConsumerDirectRequiresPush');
  if (durable_name) throw apiError('JSConsumerDirectRequiresEphemeral');
}

// ---- what they get ----

/** All filters in nats-server's order; none: everything. */
export function filtersOfConfig({
  filter_subject,
  filter_subjects = [],
}: ConsumerConfig): string[] {
  return filter_subject ? [...filter_subjects, filter_subject] : filter_subjects;
}

function checkFilters(config: ConsumerConfig): void {
  const { filter_subject, filter_subjects = [] } = config;
  if (filter_subject && filter_subjects.length > 0) {
    throw apiError('JSConsumerDuplicateFilterSubjects');
  }
  if (filter_subject && !isValidSubject(filter_subject)) throw invalidConfig('invalid subject');
  if (filter_subjects.includes('')) throw apiError('JSConsumerEmptyFilter');
  const filters = filtersOfConfig(config);
  const tree = new FilterTree(filters);
  for (const [index, filter] of filters.entries()) {
    if (!isValidSubject(filter)) throw invalidConfig('invalid subject');
    if (tree.isCovered(index)) throw apiError('JSConsumerOverlappingSubjectFilters');
  }
}

function checkStart(config: ConsumerConfig): void {
  const { deliver_policy, opt_start_seq = 0n, opt_start_time } = config;
  const policy = deliver_policy.replaceAll('_', ' ');
  const alsoSet = (start: string): ApiError =>
    invalidPolicy(
      `consumer delivery policy is deliver ${policy}, but optional start ${start} is also set`,
    );
  const notSet = (what: string): ApiError =>
    invalidPolicy(`consumer delivery policy is deliver ${policy}, but optional ${what} is not set`);
  if (deliver_policy === 'by_start_time') {
    if (opt_start_time === undefined) throw notSet('start time');
    if (opt_start_seq !== 0n) throw alsoSet('start sequence');
    return;
  }
  if (deliver_policy === 'by_start_sequence') {
    if (opt_start_seq === 0n) throw notSet('start sequence');
  } else if (opt_start_seq > 0n) throw alsoSet('sequence');
  if (opt_start_time !== undefined) throw alsoSet('time');
  if (deliver_policy === 'last_per_subject' && filtersOfConfig(config).length === 0) {
    throw notSet('filter subject');
  }
}

const invalidPolicy = (text: string): ApiError => apiError('JSConsumerInvalidPolicy', text);

// ---- the rest ----

const int64Max = (1n << 63n) - 1n;

/** As Go's strconv.Atoi reads it, with its errors; one percent sign at the end is ignored. */
function checkSampling(frequency: string): void {
  if (frequency === '') return;
  const digits = frequency.endsWith('%') ? frequency.slice(0, -1) : frequency;
  const reported = `strconv.Atoi: parsing ${goQuote(digits)}:`;
  if (!/^[+-]?\d+$/.test(digits)) {
    throw apiError('JSConsumerInvalidSampling', `${reported} invalid syntax`);
  }
  const value = BigInt(digits.replace('+', ''));
  if (value > int64Max || value < -int64Max - 1n) {
    throw apiError('JSConsumerInvalidSampling', `${reported} value out of range`);
  }
  if (value < 0n) throw apiError('JSConsumerInvalidSampling', '<nil>');
}

function checkRest(config: ConsumerConfig): void {
  const { durable_name, name, metadata } = config;
  if (config.flow_control && !config.idle_heartbeat) {
    throw apiError('JSConsumerWithFlowControlNeedsHeartbeats');
  }
  if (durable_name && name && name !== durable_name) {
    throw apiError('JSConsumerCreateDurableAndNameMismatch');
  }
  if (metadataSize(metadata) > metadataMax) {
    throw apiError('JSConsumerMetadataLength', `${metadataMax / 1024}KB`);
  }
}

const groupName = /^[a-zA-Z0-9/_=-]{1,16}$/;

export function isGroupName(name: string): boolean {
  return groupName.test(name);
}

function checkGroups(config: ConsumerConfig): void {
  const { priority_policy = 'none', priority_groups = [], priority_timeout = 0n } = config;
  if (priority_policy === 'none') {
    if (priority_groups.length > 0) throw apiError('JSConsumerPriorityGroupWithPolicyNone');
    if (priority_timeout > 0n) throw apiError('JSConsumerPinnedTTLWithoutPriorityPolicyNone');
    return;
  }
  if (config.deliver_subject) throw apiError('JSConsumerPushWithPriorityGroup');
  if (priority_groups.length === 0) throw apiError('JSConsumerPriorityPolicyWithoutGroup');
  for (const group of priority_groups) {
    if (group === '') throw apiError('JSConsumerEmptyGroupName');
    if (!isGroupName(group)) throw apiError('JSConsumerInvalidGroupName');
  }
}
