/**
 * Decodes facts that another tnatsd has sent. They are untrusted: a value of the wrong type counts as empty, and all are limited
 * in size.
 */
import { isObject, listOf, objectOf, textOf } from '../../base/foreign-json.ts';
import { amountOf } from './bare-facts.ts';
import {
  asideMax,
  type BalanceFacts,
  type ConsumerFacts,
  type EndFacts,
  type Group,
  inboxesMax,
  type LimitFacts,
  listedMax,
  type PlannedStep,
  type ReplicaFacts,
  type ServerFacts,
  type SlowClient,
  type StreamFacts,
  type UpstreamFacts,
} from './facts.ts';

export const textLengthMax = 1024;

type Decode<Value> = (value: unknown) => Value;

const text: Decode<string> = (value) => textOf(value).slice(0, textLengthMax);
const flag: Decode<boolean> = (value) => value === true;
const amount = amountOf;
const knownAmount: Decode<number | undefined> = (value) =>
  typeof value === 'number' ? amountOf(value) : undefined;

function list<Item>(item: Decode<Item>, max = listedMax): Decode<Item[]> {
  return (value) => listOf(value).slice(0, max).map(item);
}

function optional<Value>(decode: Decode<Value>): Decode<Value | undefined> {
  return (value) => (isObject(value) ? decode(value) : undefined);
}

function record<Value>(members: { [Name in keyof Value]: Decode<Value[Name]> }): Decode<Value> {
  const entries = Object.entries<Decode<unknown>>(members);
  return (value) => {
    const from = objectOf(value);
    return Object.fromEntries(entries.map(([name, decode]) => [name, decode(from[name])])) as Value;
  };
}

const replica = record<ReplicaFacts>({
  name: text,
  current: flag,
  offline: flag,
  pending: flag,
  lag: amount,
  position: amount,
});

const group = optional(record<Group>({ leader: text, replicas: list(replica) }));

const streak = optional(record({ count: amount, lastMs: amount }));

export const decodeStream = record<StreamFacts>({
  account: text,
  name: text,
  leads: flag,
  differs: flag,
  group,
  subjects: list(text),
  storage: text,
  retention: text,
  maxBytes: amount,
  maxMsgs: amount,
  maxAgeMs: amount,
  msgs: amount,
  bytes: amount,
  firstSequence: amount,
  lastSequence: amount,
  lastMs: amount,
  upstreams: list(
    record<UpstreamFacts>({
      name: text,
      lag: amount,
      error: text,
      refusal: text,
      change: optional(record({ reaction: text, sequence: amount, copied: amount, atMs: amount })),
      silentMs: knownAmount,
    }),
  ),
  replicas: amount,
  isUnverified: flag,
  isDamaged: flag,
  refused: optional(record({ count: amount, firstMs: amount, lastMs: amount, error: text })),
  discarded: streak,
  offload: optional(
    record({
      localBytes: amount,
      offloadedBytes: amount,
      waitingBytes: amount,
      error: text,
      missing: text,
      missingRange: optional(record({ first: amount, last: amount })),
      oldHistories: list(text),
      kept: optional(record({ first: amount, last: amount, count: amount, claimant: text })),
    }),
  ),
  copiers: list(
    record({ account: text, stream: text, startSequence: amount, aheadMs: amount, missed: streak }),
  ),
});

export const decodeConsumer = record<ConsumerFacts>({
  account: text,
  name: text,
  leads: flag,
  differs: flag,
  group,
  stream: text,
  createdMs: amount,
  filters: list(text),
  isPush: flag,
  isDurable: flag,
  ackWaitMs: amount,
  maxAckPending: amount,
  maxDeliver: amount,
  pausedUntilMs: amount,
  lag: knownAmount,
  unacked: amount,
  redelivered: amount,
  waiting: amount,
  pulledAgoMs: knownAmount,
  inboxes: list(text, inboxesMax),
  deliveries: amount,
  deliveredSequence: amount,
  ackFloor: amount,
  lastDeliveredMs: amount,
  lastAckedMs: amount,
  behindSinceMs: knownAmount,
  oldest: optional(record({ sequence: amount, deliveries: amount })),
  blocking: optional(record({ sequence: amount, held: amount, isFull: flag, sinceMs: amount })),
  stalledAfterMs: amount,
  missed: streak,
  givenUp: streak,
  givenUpShare: optional(record({ count: amount, among: amount, lastMs: amount })),
  givenUpTotal: knownAmount,
  growth: optional(record({ rises: amount, sinceMs: amount, fromLag: amount })),
  deadLetters: optional(record({ waiting: amount, sequence: amount, error: text })),
});

const healthError = record<ServerFacts['errors'][number]>({ text, mayPass: flag });

const plannedStep = record<PlannedStep>({
  isMove: flag,
  account: text,
  stream: text,
  consumer: text,
  from: text,
  to: text,
  percent: amount,
});

const balance = record<BalanceFacts>({
  pause: text,
  plans: list(list(plannedStep)),
  failures: list(record({ account: text, stream: text, to: text })),
  saturated: list(record({ account: text, stream: text, server: text })),
});

export const decodeServer = record<ServerFacts>({
  nowMs: amount,
  startMs: amount,
  version: text,
  connections: amount,
  busyMs: knownAmount,
  isLameDuck: flag,
  isStarting: flag,
  clockError: text,
  hangError: text,
  confirmsEarly: flag,
  suspectedLosses: list(
    record({ account: text, stream: text, cause: text, atMs: amount }),
    asideMax,
  ),
  missingStreams: list(record({ account: text, stream: text }), asideMax),
  reloadFailedMs: amount,
  temporaryStore: text,
  openPorts: list(record({ cause: text, remedy: text })),
  memory: optional(record({ used: amount, max: amount })),
  heap: optional(record({ used: amount, max: amount })),
  mqttDrops: list(record({ account: text, limit: text, count: amount, lastMs: amount, who: text })),
  missingDeclared: list(record({ account: text, stream: text, consumer: text, error: text })),
  quarantined: list(record({ account: text, stream: text }), asideMax),
  unknownStreams: list(record({ account: text, stream: text }), asideMax),
  errors: list(healthError),
  errorCount: amount,
  lostGateways: list(text),
  uncheckedServers: list(text),
  lostProviders: list(record({ issuer: text, error: text, hasKeys: flag })),
  limits: list(record<LimitFacts>({ name: text, account: text, used: amount, max: amount })),
  ends: list(record<EndFacts>({ kind: text, name: text, issuedMs: amount, endMs: amount })),
  slowClients: list(record<SlowClient>({ name: text, account: text, atMs: amount })),
  stall: optional(record({ atMs: amount, ms: amount, work: text })),
  balance: optional(balance),
  drain: optional(record({ streams: amount, error: text })),
});
