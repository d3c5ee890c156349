/**
 * The facts of a stream or consumer of which only the configuration is known. Callers that know more fill in the
 * rest.
 */

import { isText, type Json, listOf, objectOf, textOf } from '../../base/foreign-json.ts';
import { stalledAfterKey } from '../../jetstream/config/feature-keys.ts';
import { wireSubject } from '../../subject/tokens.ts';
import { type ConsumerFacts, listedMax, type StreamFacts } from './facts.ts';

/** Converts a number or bigint. Any other value gives 0, as does a negative one, which means "no limit". */
export function amountOf(value: unknown): number {
  const amount = typeof value === 'bigint' ? Number(value) : value;
  return typeof amount === 'number' && amount > 0 && amount < 2 ** 65 ? amount : 0;
}

/** Parses a time in RFC 3339. Go's zero time gives 0. */
export const timeMsOf = (value: unknown): number => amountOf(Date.parse(textOf(value)));

const textsOf = (value: unknown): string[] => listOf(value).slice(0, listedMax).filter(isText);

function stalledAfterOf(metadata: unknown): number {
  const { name } = stalledAfterKey;
  const text = metadata instanceof Map ? metadata.get(name) : objectOf(metadata)[name];
  return isText(text) ? (stalledAfterKey.parse(text) ?? 0) : 0;
}

/** `anyConfig` is one of ours, or JSON of a peer. */
export function bareStream(account: string, name: string, anyConfig: object): StreamFacts {
  const config = anyConfig as Json;
  return {
    account,
    name,
    leads: false,
    differs: false,
    group: undefined,
    subjects: textsOf(config.subjects),
    storage: textOf(config.storage),
    retention: textOf(config.retention),
    maxBytes: amountOf(config.max_bytes),
    maxMsgs: amountOf(config.max_msgs),
    maxAgeMs: amountOf(config.max_age) / 1e6,
    msgs: 0,
    bytes: 0,
    firstSequence: 0,
    lastSequence: 0,
    lastMs: 0,
    upstreams: [],
    replicas: amountOf(config.num_replicas),
    isUnverified: false,
    isDamaged: false,
    offload: undefined,
    refused: undefined,
    discarded: undefined,
    copiers: [],
  };
}

export function bareConsumer(
  account: string,
  stream: string,
  name: string,
  anyConfig: object,
): ConsumerFacts {
  const config = anyConfig as Json;
  const deliverSubject = textOf(config.deliver_subject);
  return {
    account,
    name,
    leads: false,
    differs: false,
    group: undefined,
    stream,
    createdMs: 0,
    filters: textsOf(config.filter_subject ? [config.filter_subject] : config.filter_subjects),
    isPush: deliverSubject !== '',
    isDurable: textOf(config.durable_name) !== '',
    ackWaitMs: amountOf(config.ack_wait) / 1e6,
    maxAckPending: amountOf(config.max_ack_pending),
    maxDeliver: amountOf(config.max_deliver),
    pausedUntilMs: 0,
    lag: undefined,
    unacked: 0,
    redelivered: 0,
    waiting: 0,
    pulledAgoMs: undefined,
    inboxes: deliverSubject === '' ? [] : [wireSubject(deliverSubject)],
    deliveries: 0,
    deliveredSequence: 0,
    ackFloor: 0,
    lastDeliveredMs: 0,
    lastAckedMs: 0,
    behindSinceMs: undefined,
    oldest: undefined,
    blocking: undefined,
    stalledAfterMs: stalledAfterOf(config.metadata),
    missed: undefined,
    givenUp: undefined,
    givenUpShare: undefined,
    givenUpTotal: undefined,
    growth: undefined,
    deadLetters: undefined,
  };
}
