/**
 * Hot: takes what NATS delivers to the subscriptions of one MQTT client. A message with QoS 1 or 2 comes twice, on its
 * subject and from a consumer; a filter with a consumer takes the second. Budget: no allocation for QoS 0. Guarded by
 * the bench rows of MQTT.
 */

import type { Connection } from '../../connection/connection.ts';
import { buildMsg } from '../../deliver/build-msg.ts';
import type { Subscription } from '../../subject/subscription.ts';
import type { InboundMsg } from '../../wire/inbound-msg.ts';
import { readInbound } from '../message/headers.ts';
import { Message } from '../message/message.ts';
import { needsConsumer } from '../session/filter.ts';
import { isClient } from '../stored/js-client.ts';
import { Span } from '../wire/span.ts';
import type { ConsumerSubscriptions } from './consumer-subscriptions.ts';
import { InFlightMessage } from './in-flight-messages.ts';
import { type MqttSubscription, MqttSubscriptions } from './mqtt-subscriptions.ts';
import { Releases } from './releases.ts';
import { deliverStored } from './stored-deliveries.ts';
import { Window, type WindowParts } from './window.ts';

/** The message that is being delivered. */
const current = new Message();

export class Receiver {
  readonly subscriptions: MqttSubscriptions;
  readonly window: Window;
  readonly releases: Releases;
  private readonly hash: string;
  private lastSub: Subscription | null = null;
  private lastSubscription: MqttSubscription | undefined = undefined;
  private lastConsumer: ConsumerSubscriptions | undefined = undefined;

  constructor(parts: WindowParts, hash: string) {
    this.hash = hash;
    this.subscriptions = new MqttSubscriptions(parts.channel.connection);
    this.window = new Window(parts);
    this.releases = new Releases(this.window, this.subscriptions, hash);
  }

  /** See `Dialect.deliver`. */
  deliver(from: Connection | null, sub: Subscription, msg: InboundMsg): boolean {
    if (sub !== this.lastSub) {
      this.lastSub = sub;
      this.lastSubscription = this.subscriptions.find(sub.sid);
      this.lastConsumer = this.subscriptions.consumerOn(sub.sid);
    }
    const { lastSubscription, lastConsumer } = this;
    if (lastSubscription !== undefined) return this.deliverLive(from, sub, lastSubscription, msg);
    if (isClient(from) || sub.imported !== null) return false;
    if (lastConsumer === undefined) this.releases.deliver(msg);
    else deliverStored(this.window, this.hash, lastConsumer, msg);
    return true;
  }

  /** Whether a SUBSCRIBE is still making the consumer of this subscription. */
  awaitsConsumer(sid: string): boolean {
    const found = this.subscriptions.find(sid);
    return found !== undefined && found.deferred !== null && needsConsumer(found.filter);
  }

  processPubAck(packetId: number): void {
    const inFlight = this.window.parts.inFlightMessages.byId.get(packetId);
    if (inFlight?.qos === 1) this.window.acknowledge(inFlight);
  }

  deliverRetained(subscription: MqttSubscription, message: Message): void {
    const { guard } = this.window.parts.channel.connection;
    const { subject, payload } = message;
    const to = subscription.part.subject;
    if (guard?.withholds(buildMsg(subject.text(), '', payload.bytes(), undefined, to))) return;
    const qos = Math.min(message.qos, subscription.filter.qos);
    this.window.offer(
      Object.assign(new InFlightMessage(), { subscription, qos, retain: true }),
      message,
    );
  }

  /** With QoS 0. False: the client does not get it. */
  deliverPlain(subscription: MqttSubscription, message: Message, retain: boolean): boolean {
    const { window } = this;
    if (subscription.deferred === null && window.unpassable === 0)
      return window.writer.write(message, retain ? 1 : 0, 0, subscription.filter.subscriptionId);
    this.deferPlain(subscription, message, retain);
    return true;
  }

  private deferPlain(subscription: MqttSubscription, message: Message, retain: boolean): void {
    const { window } = this;
    const { deferred } = subscription;
    const inFlight = Object.assign(new InFlightMessage(), { subscription, retain });
    if (deferred === null) window.offer(inFlight, message);
    else window.defer(deferred, inFlight, message);
  }

  /** What the last connection did not acknowledge, and no consumer repeats. */
  repeatKept(): void {
    const { inFlightMessages } = this.window.parts;
    for (const inFlight of [...inFlightMessages.byId.values()]) {
      if (inFlight.consumer !== '') continue;
      const { message } = inFlight;
      inFlight.subscription = this.subscriptions.find(inFlight.sid);
      inFlight.message = undefined;
      inFlight.isRepeat = true;
      if (inFlight.subscription === undefined) inFlightMessages.remove(inFlight);
      else if (inFlight.begunSequence > 0) this.window.enqueue(inFlight);
      else if (message === undefined) inFlightMessages.remove(inFlight);
      else this.window.offer(inFlight, message);
    }
    this.window.advance();
  }

  /** No consumer serves the subscription any more. With MQTT 5, and where it is shared, exchanges that have begun are finished. */
  detach(subscription: MqttSubscription): void {
    const { window } = this;
    const { inFlightMessages, channel, declines } = window.parts;
    const { consumer, part } = subscription;
    if (consumer === undefined) return;
    this.subscriptions.detach(subscription);
    const finishes = channel.v5 || part.group !== '';
    for (const inFlight of inFlightMessages.of(consumer.name)) {
      const { state } = inFlight;
      if (inFlight.subscription !== subscription && (consumer.size > 0 || state !== 'absent'))
        continue;
      if (state === 'received' || (state === 'sent' && finishes)) continue;
      window.end(inFlight);
      declines.giveBack(inFlight);
    }
    if (consumer.size === 0) inFlightMessages.forget(consumer.name);
    window.advance();
  }

  private deliverLive(
    from: Connection | null,
    { imported }: Subscription,
    subscription: MqttSubscription,
    msg: InboundMsg,
  ): boolean {
    const { connection, v5 } = this.window.parts.channel;
    const { filter } = subscription;
    // What a consumer delivers to a subject of its own is for NATS clients.
    if (msg.toEnd > msg.toStart || (filter.noLocal && from === connection)) return false;
    readInbound(msg, current);
    // The stored copy of an imported message is in the other account.
    if (current.qos > 0 && needsConsumer(filter) && imported === null) return filter.group !== '';
    if (imported === null) current.subject.set(msg, msg.subjectStart, msg.subjectEnd);
    else current.subject = Span.of(imported.localSubject(msg.subject()));
    if (!subscription.wants(current.subject) || connection.guard?.withholds(msg)) return false;
    current.reply = v5 && msg.hasReply ? msg.reply() : '';
    const retain = filter.retainAsPublished && (current.retain || from?.dialect?.retains === true);
    return this.deliverPlain(subscription, current, retain);
  }
}
