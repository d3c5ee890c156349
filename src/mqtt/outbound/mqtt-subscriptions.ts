/** The NATS subscriptions of one MQTT client: for each part of a filter one on its subject, and one for its consumer. */

import { addShadows } from '../../account/shadow-subscriptions.ts';
import { clientMaySubscribe } from '../../auth/permissions.ts';
import { ClientSubscriptions } from '../../client/subscriptions.ts';
import type { Connection } from '../../connection/connection.ts';
import { Subscription, type SubscriptionFilter } from '../../subject/subscription.ts';
import type { Filter, FilterPart } from '../session/filter.ts';
import type { ConsumerConfig } from '../session/record.ts';
import type { Span } from '../wire/span.ts';
import type { InFlightMessage } from './in-flight-messages.ts';
import { SubjectPattern } from './subject-pattern.ts';

const everything: SubscriptionFilter = { denies: () => true, deniesBytes: () => true };
const dollar = 0x24;

/** One part of a filter. */
export class MqttSubscription {
  filter: Filter;
  readonly part: FilterPart;
  /** Its name; empty without one. */
  consumer = '';
  deliverSubject = '';
  /** What has come before SUBACK and the retained messages are out. */
  held: InFlightMessage[] | null = null;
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

  setPermissions({ permissions }: Connection): void {
    const { subject, group } = this.part;
    this.denied = clientMaySubscribe(permissions, subject, group)
      ? permissions?.denyFilterFor(subject, group)
      : everything;
  }

  /** For a subject that matches what it listens on. */
  wants(subject: Span): boolean {
    return this.covers(subject) && this.mayRead(subject);
  }

  /** The same, whatever the permissions say. */
  covers(subject: Span): boolean {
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
  /** By the sids of both their subscriptions. */
  private readonly bySid = new Map<string, MqttSubscription>();

  constructor(connection: Connection) {
    this.connection = connection;
    this.subscriptions = new ClientSubscriptions(connection);
  }

  find(sid: string): MqttSubscription | undefined {
    return this.bySid.get(sid);
  }

  all(): Set<MqttSubscription> {
    return new Set(this.bySid.values());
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

  attach(subscription: MqttSubscription, { durable_name, deliver_subject }: ConsumerConfig): void {
    subscription.consumer = durable_name;
    subscription.deliverSubject = deliver_subject;
    this.bySid.set(deliver_subject, subscription);
    this.listen(deliver_subject, subscription.part.group, deliver_subject);
  }

  detach(subscription: MqttSubscription): void {
    this.unlisten(subscription.deliverSubject);
    subscription.consumer = '';
    subscription.deliverSubject = '';
  }

  close(subscription: MqttSubscription): void {
    subscription.closed = true;
    this.detach(subscription);
    this.unlisten(subscription.part.sid);
  }

  closeAll(): void {
    this.subscriptions.dropAll();
  }

  /** Undefined: it was there already, or the connection has ended. */
  listen(subject: string, queue: string, sid: string): Subscription | undefined {
    const { connection } = this;
    if (connection.closed || connection.subs.has(sid)) return undefined;
    const sub = new Subscription(connection, subject, queue, sid);
    connection.subs.set(sid, sub);
    connection.account.sublist.insert(sub);
    return sub;
  }

  private unlisten(sid: string): void {
    const sub = this.connection.subs.get(sid);
    this.bySid.delete(sid);
    if (sub !== undefined) this.subscriptions.unsubscribe(sub);
  }
}
