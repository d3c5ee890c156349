/**
 * mosquitto's topics below `$SYS/broker/`. They tell of one account on this server, so they are given to its devices
 * directly and not published: as retained messages to a new subscription, and then whenever one has changed.
 */

import { countOf } from '../../base/foreign-json.ts';
import { utf8FromLatin1 } from '../../base/go-json.ts';
import { tnatsdVersion } from '../../base/version.ts';
import type { Connection } from '../../connection/connection.ts';
import type { Timer } from '../../platform/clock.ts';
import { matchesSubject } from '../../subject/match.ts';
import { Message } from '../message/message.ts';
import type { JsClient } from '../stored/js-client.ts';
import { sessionSubject, streams } from '../stored/names.ts';
import { LoadAverages } from './load-averages.ts';
import type { MqttSubscription } from './mqtt-subscriptions.ts';
import type { Receiver } from './receiver.ts';

const everyMs = 10_000;
const freshMs = 1000;
const trafficFields = ['inMsgs', 'outMsgs', 'inBytes', 'outBytes'] as const;

/** Of the account. */
export interface BrokerFacts {
  connections(): Connection[];
  retainedCount(): number;
  droppedCount(): number;
  expiredCount(): number;
  /** Connected sessions that have no record yet. */
  unstoredCount(): number;
  /** One for each shared filter of each connected client. */
  sharedCount(): number;
}

const isForBroker = ({ part }: MqttSubscription): boolean =>
  part.group === '' && part.subject.startsWith('$SYS.');

export class BrokerTopics {
  private readonly js: JsClient;
  private readonly facts: BrokerFacts;
  private readonly startMs: number;
  private readonly watchers = new Set<Receiver>();
  /** Of the connections that have ended. */
  private readonly past = { inMsgs: 0, outMsgs: 0, inBytes: 0, outBytes: 0 };
  private readonly load: LoadAverages;
  private connectCount = 0;
  private connectedCount = 0;
  private connectedMax = 0;
  private latest: { atMs: number; messages: Promise<Message[]> } | undefined;
  /** What all watchers have got, by subject. */
  private readonly sent = new Map<string, string>();
  private timer: Timer | undefined;

  /** `startMs`: of the server, on the monotonic clock. */
  constructor(js: JsClient, facts: BrokerFacts, startMs: number) {
    this.js = js;
    this.facts = facts;
    this.startMs = startMs;
    this.load = new LoadAverages(startMs);
  }

  onConnected(): void {
    this.connectCount++;
    this.connectedMax = Math.max(this.connectedMax, ++this.connectedCount);
  }

  onEnded(receiver: Receiver, connection: Connection): void {
    this.connectedCount--;
    this.watchers.delete(receiver);
    for (const field of trafficFields) this.past[field] += connection[field];
  }

  /** The client has these subscriptions now. */
  watch(receiver: Receiver, subscriptions: Iterable<MqttSubscription>): void {
    if (![...subscriptions].some(isForBroker)) return;
    this.watchers.add(receiver);
    this.timer ??= this.js.host.timers.every(everyMs, () => {
      this.sendChanges().catch(this.js.complain('count the sessions'));
    });
  }

  async currentFor(subscription: MqttSubscription): Promise<Message[]> {
    if (!isForBroker(subscription)) return [];
    const messages = (await this.current()).filter((message) => isFor(subscription, message));
    for (const { subject, payload } of messages)
      if (this.sent.get(subject.text()) !== payload.text()) this.sent.delete(subject.text());
    return messages;
  }

  close(): void {
    this.timer?.clear();
    this.timer = undefined;
  }

  private async sendChanges(): Promise<void> {
    if (this.watchers.size === 0) return this.close();
    const changed = (await this.current()).filter(
      ({ subject, payload }) => this.sent.get(subject.text()) !== payload.text(),
    );
    for (const { subject, payload } of changed) this.sent.set(subject.text(), payload.text());
    for (const receiver of this.watchers) {
      for (const one of [...receiver.subscriptions.all()].filter(isForBroker)) {
        for (const message of changed.filter((message) => isFor(one, message)))
          receiver.deliverPlain(one, message, one.filter.retainAsPublished);
      }
    }
  }

  private current(): Promise<Message[]> {
    const atMs = this.js.host.clock.monotonicMs();
    if (this.latest === undefined || atMs - this.latest.atMs > freshMs)
      this.latest = { atMs, messages: this.build() };
    return this.latest.messages;
  }

  private async build(): Promise<Message[]> {
    const { js, facts } = this;
    const subjects_filter = utf8FromLatin1(sessionSubject(js.domain, '*'));
    const [sessions, stored] = await Promise.all([
      js.api('STREAM.INFO', streams.sessions, { subjects_filter, offset: 2 ** 31 - 1 }),
      js.stateOf(streams.messages),
    ]);
    const connections = facts.connections();
    const sum = (of: (connection: Connection) => number): number =>
      connections.reduce((total, connection) => total + of(connection), 0);
    const [inMsgs = 0, outMsgs = 0, inBytes = 0, outBytes = 0] = trafficFields.map(
      (field) => this.past[field] + sum((connection) => connection[field]),
    );
    const total = Math.max(countOf(sessions.total) + facts.unstoredCount(), this.connectedCount);
    const values = {
      version: `tnatsd version ${tnatsdVersion}`,
      uptime: `${Math.floor((js.host.clock.monotonicMs() - this.startMs) / 1000)} seconds`,
      'clients.connected': this.connectedCount,
      'clients.disconnected': total - this.connectedCount,
      // Older names of the two above.
      'clients.active': this.connectedCount,
      'clients.inactive': total - this.connectedCount,
      'clients.expired': facts.expiredCount(),
      'clients.total': total,
      'clients.maximum': this.connectedMax,
      'subscriptions.count': sum(({ subs }) => subs.size),
      'shared_subscriptions.count': facts.sharedCount(),
      'retained/%20messages.count': facts.retainedCount(),
      'messages.stored': countOf(stored.messages) + facts.retainedCount(),
      'store.messages.count': countOf(stored.messages) + facts.retainedCount(),
      'store.messages.bytes': countOf(stored.bytes),
      'messages.received': inMsgs,
      'messages.sent': outMsgs,
      'bytes.received': inBytes,
      'bytes.sent': outBytes,
      'publish.bytes.received': inBytes,
      'publish.bytes.sent': outBytes,
      'publish.messages.received': inMsgs,
      'publish.messages.sent': outMsgs,
      'publish.messages.dropped': facts.droppedCount(),
      ...this.load.update(js.host.clock.monotonicMs(), {
        connections: this.connectCount,
        sockets: this.connectCount,
        'messages.received': inMsgs,
        'messages.sent': outMsgs,
        'bytes.received': inBytes,
        'bytes.sent': outBytes,
        'publish.received': inMsgs,
        'publish.sent': outMsgs,
        'publish.dropped': facts.droppedCount(),
      }),
    };
    const rest = { qos: 0, retain: true, reply: '', lines: '' };
    return Object.entries(values).map(([name, value]) =>
      Message.of(`$SYS.broker.${name}`, `${value}`, rest),
    );
  }
}

const isFor = (subscription: MqttSubscription, { subject }: Message): boolean =>
  matchesSubject(subscription.part.subject, subject.text()) &&
  subscription.matches(subject) &&
  subscription.mayRead(subject);
