/** The NATS subscriptions of one MQTT client: one on the subject of each part of a filter, and one for each consumer. */

import { addShadows } from '../../account/shadow-subscriptions.ts';
import { clientMaySubscribe } from '../../auth/permissions.ts';
import { sidKey } from '../../client/sid-key.ts';
import { ClientSubscriptions, filterFor } from '../../client/subscriptions.ts';
import type { Connection } from '../../connection/connection.ts';
import { findInternal } from '../../subject/find-internal.ts';
import { Subscription, type SubscriptionFilter } from '../../subject/subscription.ts';
import type { Filter, FilterPart } from '../session/filter.ts';
import type { ConsumerConfig } from '../stored/consumer-requests.ts';
import type { Span } from '../wire/span.ts';
import { ConsumerSubscriptions } from './consumer-subscriptions.ts';
import type { InFlightMessage } from './in-flight-messages.ts';
import { SubjectPattern } from './subject-pattern.ts';

const everything: SubscriptionFilter = { denies: () => true, deniesBytes: () => true };
const dollar = 0x24;

/** One part of a filter. */
export class MqttSubscription {
  filter: Filter;
  readonly part: FilterPart;
  consumer: ConsumerSubscriptions | undefined = undefined;
  /** What has come before SUBACK and the retained messages are out. */
  deferred: InFlightMessage[] | null = null;
  closed = false;
  private denied: SubscriptionFilter | undefined;
  /** A filter that begins with a wildcard matches no topic that begins with `$`. */
  private readonly skipsDollar: boolean;
  /** Where it listens on more than it matches. */
  private readonly narrower: SubjectPattern | undefined;

  constructor(filter: Filter, part: FilterPart) {
    this.filter = filter;
    this.part = part;
    this.skipsDollar = /^[*>](?:\.|$)/.test(part.pattern);
    this.narrower = part.pattern === part.subject ? undefined : new SubjectPattern(part.pattern);
  }

  setPermissions(connection: Connection): void {
    const { subject, group } = this.part;
    this.denied = clientMaySubscribe(connection.permissions, subject, group)
      ? (filterFor(connection, subject, group) ?? undefined)
      : everything;
  }

  /** For the subject of a published message that matches what it listens on. */
  wants(subject: Span): boolean {
    return this.covers(subject) && this.mayRead(subject);
  }

  /** The same, whatever the permissions say. */
  covers(subject: Span): boolean {
    // The values below `$SYS/broker` are never published. One that was, perhaps long ago or on a nats-server, is forged.
    const { buffer, start, end } = subject;
    return findInternal(buffer, start, end)?.senders !== 'nobody' && this.matches(subject);
  }

  /** The same, whoever the message is from. */
  matches(subject: Span): boolean {
    if (this.skipsDollar && subject.buffer[subject.start] === dollar) return false;
    return this.narrower === undefined || this.narrower.matches(subject);
  }

  mayRead({ buffer, start, end }: Span): boolean {
    return this.denied === undefined || !this.denied.deniesBytes(buffer, start, end);
  }
}

export class MqttSubscriptions {
  private readonly connection: Connection;
  private readonly subscriptions: ClientSubscriptions;
  private readonly bySid = new Map<string, MqttSubscription>();
  /** By their deliver subjects. */
  private consumers: Map<string, ConsumerSubscriptions> | undefined = undefined;

  constructor(connection: Connection) {
    this.connection = connection;
    this.subscriptions = new ClientSubscriptions(connection);
  }

  find(sid: string): MqttSubscription | undefined {
    return this.bySid.get(sid);
  }

  all(): Iterable<MqttSubscription> {
    return this.bySid.values();
  }

  consumerOn(deliverSubject: string): ConsumerSubscriptions | undefined {
    return this.consumers?.get(deliverSubject);
  }

  hasConsumer(name: string): boolean {
    return [...(this.consumers?.values() ?? [])].some((consumer) => consumer.name === name);
  }

  /** Opens it, or gives it the options of `filter`. */
  open(filter: Filter, part: FilterPart): MqttSubscription {
    const subscription = this.bySid.get(part.sid) ?? new MqttSubscription(filter, part);
    subscription.filter = filter;
    subscription.setPermissions(this.connection);
    this.bySid.set(part.sid, subscription);
    const sub = this.listen(part.subject, part.group, part.sid);
    if (sub !== undefined) addShadows(this.connection.account, sub);
    return subscription;
  }

  /** `since`: see `SessionConsumer.parts`. */
  attach(subscription: MqttSubscription, config: ConsumerConfig, since: number): void {
    const { durable_name, deliver_subject: subject } = config;
    if (subscription.consumer !== undefined) return;
    const consumer = this.consumerOn(subject) ?? new ConsumerSubscriptions(durable_name, subject);
    (this.consumers ??= new Map()).set(subject, consumer);
    subscription.consumer = consumer;
    consumer.add(subscription, since);
    this.listen(subject, subscription.part.group, subject);
  }

  detach(subscription: MqttSubscription): void {
    const { consumer } = subscription;
    subscription.consumer = undefined;
    consumer?.remove(subscription);
    if (consumer?.size !== 0) return;
    this.consumers?.delete(consumer.deliverSubject);
    this.unlisten(consumer.deliverSubject);
  }

  close(subscription: MqttSubscription): void {
    subscription.closed = true;
    this.detach(subscription);
    this.bySid.delete(subscription.part.sid);
    this.unlisten(subscription.part.sid);
  }

  closeAll(): void {
    this.subscriptions.dropAll();
  }

  /** Undefined: it was there already, or the connection has ended. */
  listen(subject: string, queue: string, sid: string): Subscription | undefined {
    const { connection } = this;
    if (connection.closed || connection.subs.has(sidKey(sid))) return undefined;
    const sub = new Subscription(connection, subject, queue, sid);
    connection.subs.set(sidKey(sid), sub);
    connection.account.sublist.insert(sub);
    return sub;
  }

  private unlisten(sid: string): void {
    const sub = this.connection.subs.get(sidKey(sid));
    if (sub !== undefined) this.subscriptions.unsubscribe(sub);
  }
}
