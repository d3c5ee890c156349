/**
 * A session as `$MQTT_sess` has it: nats-server's JSON. What only tnatsd knows stands in the member `v5`, which
 * nats-server ignores. A record is foreign input: what makes no sense in it is left out.
 */

import {
  countOf,
  type Json,
  listOf,
  objectOf,
  parseObject,
  textOf,
} from '../../base/foreign-json.ts';
import { encodeString, goJson, JsonText, utf8FromLatin1 } from '../../base/go-json.ts';
import { nameHash } from '../../base/name-hash.ts';
import { wireSubject } from '../../subject/tokens.ts';
import { isSendable } from '../message/headers.ts';
import type { Message } from '../message/message.ts';
import { decodeMessage, encodeMessage } from '../message/message-json.ts';
import { type Filter, isInternal, isUsable, keyOf, needsConsumer } from './filter.ts';
import { decodeConsumer, isComplete, SessionConsumer } from './session-consumer.ts';

export interface DelayedWill {
  readonly message: Message;
  readonly user: string;
  readonly dueMs: number;
}

/** The will of a connection that has not ended, as far as the record knows; see stored-wills.ts. */
export interface LiveWill {
  /** The name of the lease of its server. */
  readonly lease: string;
  /** Without an expiry, which counts from when it is published. */
  readonly message: Message;
  readonly user: string;
  readonly delaySeconds: number;
  readonly messageExpiry: number | undefined;
}

/** The session expiry that MQTT 5 has for it. */
export const never = 0xffff_ffff;

/** With more filters, the record of a clean session has only those with consumers: nobody will resume it. */
export const fewFilters = 64;

export class SessionRecord {
  readonly id: string;
  readonly hash: string;
  /** In the stream; 0: not stored. */
  sequence = 0;
  /** The hash of the server that stored it. */
  origin = '';
  /** How long it outlives its connection; 0 is a clean session. */
  expirySeconds = 0;
  /** When its connection ended; 0 while it is connected, or where the time does not matter. */
  leftMs = 0;
  will: DelayedWill | undefined;
  liveWill: LiveWill | undefined;
  /** The hash of the user who began it; empty: there are no users. */
  owner = '';
  /** The hash of the permissions of its last login; empty: it had none. */
  rights = '';
  /** Its origin gives it up when another server asks; see recall.ts. */
  mayBeRecalled = false;
  /** Its client has asked for Response Information. */
  hasInbox = false;
  /** The store was full, and has an older state or none. */
  isUnsaved = false;
  readonly filters = new Map<string, Filter>();
  /** By the sids of their filter parts. Those of shared subscriptions belong to no session. */
  readonly consumers = new Map<string, SessionConsumer>();
  /** The consumer of its PUBRELs. */
  releases: SessionConsumer | undefined;

  constructor(id: string) {
    this.id = id;
    this.hash = nameHash(id);
  }

  get endMs(): number {
    if (this.leftMs === 0 || this.expirySeconds === never) return Number.POSITIVE_INFINITY;
    return this.leftMs + this.expirySeconds * 1000;
  }
}

const isPlain = (filter: Filter): boolean =>
  filter.group === '' &&
  !filter.noLocal &&
  !filter.retainAsPublished &&
  filter.subscriptionId === 0;

const memberOf = (key: string, value: unknown): string =>
  `${encodeString(utf8FromLatin1(key))}:${goJson(value)}`;

/** Left out when empty, as Go has it. */
function objectText(members: string[]): JsonText | undefined {
  return members.length === 0 ? undefined : new JsonText(`{${members.join(',')}}`);
}

/** Each change writes all filters again, and there may be thousands. */
const subsMembers = new WeakMap<Filter, string>();

function subsMemberOf(filter: Filter): string {
  const known = subsMembers.get(filter);
  if (known !== undefined) return known;
  subsMembers.set(filter, memberOf(filter.subject, filter.qos));
  return subsMemberOf(filter);
}

export function encodeRecord(record: SessionRecord): Buffer {
  const { origin, id, expirySeconds, leftMs, will } = record;
  const all = [...record.filters.values()];
  const filters = expirySeconds > 0 || all.length <= fewFilters ? all : all.filter(needsConsumer);
  const special = filters.filter((filter) => !isPlain(filter)).map(encodeFilter);
  const consumers = [...record.consumers];
  const later = consumers.filter(([sid, { parts }]) => parts.get(sid));
  const v5 = {
    expiry: expirySeconds === 0 || expirySeconds === never ? undefined : expirySeconds,
    left: leftMs || undefined,
    subs: special.length === 0 ? undefined : special,
    will: will && { ...encodeMessage(will.message), user: will.user, due: will.dueMs },
    live_will: record.liveWill && encodeLiveWill(record.liveWill),
    since: objectText(later.map(([sid, { parts }]) => memberOf(sid, parts.get(sid)))),
    owner: record.owner || undefined,
    rights: record.rights || undefined,
    recall: record.mayBeRecalled || undefined,
    inbox: record.hasInbox || undefined,
  };
  const json = {
    origin,
    id,
    clean: expirySeconds === 0 || undefined,
    subs: objectText(filters.filter(({ group }) => group === '').map(subsMemberOf)),
    cons: objectText(consumers.map(([sid, consumer]) => memberOf(sid, consumer.entryFor(sid)))),
    pubrel: record.releases?.config,
    v5: Object.values(v5).some((value) => value !== undefined) ? v5 : undefined,
  };
  return Buffer.from(goJson(json));
}

/** Undefined: it is no record. */
export function decodeRecord(payload: Buffer, sequence: number): SessionRecord | undefined {
  const json = parseObject(payload.toString());
  if (json === undefined || textOf(json.id) === '') return undefined;
  const v5 = objectOf(json.v5);
  const record = new SessionRecord(textOf(json.id));
  record.sequence = sequence;
  record.origin = textOf(json.origin);
  record.expirySeconds = json.clean === true ? 0 : Math.min(countOf(v5.expiry) || never, never);
  record.leftMs = countOf(v5.left);
  record.will = decodeWill(objectOf(v5.will));
  record.liveWill = decodeLiveWill(objectOf(v5.live_will));
  record.owner = textOf(v5.owner);
  record.rights = textOf(v5.rights);
  record.mayBeRecalled = v5.recall === true;
  record.hasInbox = v5.inbox === true;
  const plain = Object.entries(objectOf(json.subs)).map(([subject, qos]) => ({ subject, qos }));
  for (const filter of [...plain, ...listOf(v5.subs).map(objectOf)].map(decodeFilter)) {
    if (isUsable(filter) && !isInternal(filter)) record.filters.set(keyOf(filter), filter);
  }
  decodeConsumers(objectOf(json.cons), objectOf(v5.since), record);
  const releases = decodeConsumer(json.pubrel, record.hash);
  record.releases = releases && new SessionConsumer(releases);
  return record;
}

function decodeConsumers(entries: Json, since: Json, into: SessionRecord): void {
  const byName = new Map<string, SessionConsumer>();
  for (const [key, value] of Object.entries(entries)) {
    const sid = wireSubject(key);
    const config = decodeConsumer(value, into.hash);
    if (config === undefined || !isSendable(sid.replace(/ fwc$/, ''))) continue;
    const consumer = byName.get(config.durable_name) ?? new SessionConsumer(config);
    if (isComplete(config)) consumer.config = config;
    consumer.parts.set(sid, countOf(since[key]));
    byName.set(config.durable_name, consumer);
    into.consumers.set(sid, consumer);
  }
}

function encodeFilter({
  subject,
  group,
  qos,
  noLocal,
  retainAsPublished,
  subscriptionId,
}: Filter): Json {
  return {
    subject: utf8FromLatin1(subject),
    group,
    qos,
    no_local: noLocal,
    as_published: retainAsPublished,
    id: subscriptionId,
  };
}

function decodeFilter(json: Json): Filter {
  return {
    subject: wireSubject(textOf(json.subject)),
    group: textOf(json.group),
    qos: Math.min(countOf(json.qos), 2),
    noLocal: json.no_local === true,
    retainAsPublished: json.as_published === true,
    subscriptionId: countOf(json.id) % 2 ** 28,
  };
}

function encodeLiveWill({ lease, message, user, delaySeconds, messageExpiry }: LiveWill): Json {
  const delay = delaySeconds || undefined;
  return { ...encodeMessage(message), user, lease, delay, expiry: messageExpiry };
}

function decodeLiveWill(json: Json): LiveWill | undefined {
  const lease = textOf(json.lease);
  const message = /^\w{8}\.\w{1,32}$/.test(lease) ? decodeMessage(json) : undefined;
  if (message === undefined) return undefined;
  const messageExpiry = json.expiry === undefined ? undefined : countOf(json.expiry);
  const delaySeconds = countOf(json.delay);
  return { lease, message, user: textOf(json.user), delaySeconds, messageExpiry };
}

function decodeWill(json: Json): DelayedWill | undefined {
  const message = decodeMessage(json);
  return message && { message, user: textOf(json.user), dueMs: countOf(json.due) };
}
