/**
 * A session as `$MQTT_sess` has it: nats-server's JSON. What only tnatsd knows stands in the member `v5`, which
 * nats-server ignores. A record is foreign input: what makes no sense in it is left out.
 */

import {
  bytesOf,
  countOf,
  type Json,
  listOf,
  objectOf,
  parseObject,
  textOf,
} from '../../base/foreign-json.ts';
import { goJson, utf8FromLatin1 } from '../../base/go-json.ts';
import { nameHash } from '../../base/name-hash.ts';
import { wireSubject } from '../../subject/tokens.ts';
import { isSendable, pubLine, storedLines, storedMessage } from '../message/headers.ts';
import type { Message } from '../message/message.ts';
import { prefixes } from '../stored/names.ts';
import { type Filter, isInternal, isUsable, keyOf } from './filter.ts';

export interface ConsumerConfig extends Json {
  readonly durable_name: string;
  readonly deliver_subject: string;
}

export interface DelayedWill {
  readonly message: Message;
  readonly user: string;
  readonly dueMs: number;
}

/** The session expiry that MQTT 5 has for it. */
export const never = 0xffff_ffff;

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
  readonly filters = new Map<string, Filter>();
  /** By the sid of their filter part. Those of shared subscriptions belong to no session. */
  readonly consumers = new Map<string, ConsumerConfig>();
  /** The consumer of its PUBRELs. */
  releases: ConsumerConfig | undefined;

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

/** With sorted keys and left out when empty, as Go has it. */
function membersOf(entries: (readonly [string, unknown])[]): Json | undefined {
  if (entries.length === 0) return undefined;
  entries.sort(([a], [b]) => (a < b ? -1 : 1));
  return Object.fromEntries(entries.map(([key, value]) => [utf8FromLatin1(key), value]));
}

export function encodeRecord(record: SessionRecord): Buffer {
  const { origin, id, expirySeconds, leftMs, will } = record;
  const filters = [...record.filters.values()];
  const special = filters.filter((filter) => !isPlain(filter)).map(encodeFilter);
  const v5 = {
    expiry: expirySeconds === 0 || expirySeconds === never ? undefined : expirySeconds,
    left: leftMs || undefined,
    subs: special.length === 0 ? undefined : special,
    will: will && encodeWill(will),
  };
  const json = {
    origin,
    id,
    clean: expirySeconds === 0 || undefined,
    subs: membersOf(
      filters.filter(({ group }) => group === '').map(({ subject, qos }) => [subject, qos]),
    ),
    cons: membersOf([...record.consumers]),
    pubrel: record.releases,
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
  const plain = Object.entries(objectOf(json.subs)).map(([subject, qos]) => ({ subject, qos }));
  for (const filter of [...plain, ...listOf(v5.subs).map(objectOf)].map(decodeFilter)) {
    if (isUsable(filter) && !isInternal(filter)) record.filters.set(keyOf(filter), filter);
  }
  for (const [sid, value] of Object.entries(objectOf(json.cons))) {
    const config = decodeConsumer(value, record.hash);
    if (config !== undefined) record.consumers.set(wireSubject(sid), config);
  }
  record.releases = decodeConsumer(json.pubrel, record.hash);
  return record;
}

/** Undefined unless it is a consumer of the session with that hash. */
export function decodeConsumer(value: unknown, hash: string): ConsumerConfig | undefined {
  const flat = Object.entries(objectOf(value)).filter(([, member]) => typeof member !== 'object');
  const config: Json = Object.fromEntries(flat);
  const name = textOf(config.durable_name);
  const isOwn = /^[\w$]{1,64}$/.test(name) && name.includes(hash);
  return isOwn && isDeliverSubject(textOf(config.deliver_subject))
    ? (config as ConsumerConfig)
    : undefined;
}

const isDeliverSubject = (subject: string): boolean =>
  /^\$MQTT\.(?:sub|deliver\.pubrel)\.\w{1,64}$/.test(subject);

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

function encodeWill({ message, user, dueMs }: DelayedWill): Json {
  const subject = utf8FromLatin1(message.subject.text());
  const lines = utf8FromLatin1(pubLine(message, true) + storedLines(message));
  return { subject, lines, data: message.payload.bytes().toString('base64'), user, due: dueMs };
}

function decodeWill(json: Json): DelayedWill | undefined {
  const subject = wireSubject(textOf(json.subject));
  if (!isSendable(subject) || subject.startsWith(prefixes.all)) return undefined;
  const message = storedMessage(subject, wireSubject(textOf(json.lines)), bytesOf(json.data));
  return { message, user: textOf(json.user), dueMs: countOf(json.due) };
}
