/**
 * Hot: takes what NATS delivers to the subscriptions of one MQTT client. A message with QoS 1 or 2 comes twice, on its
 * subject and from a consumer; a filter with a consumer takes the second. Budget: no allocation for QoS 0. Guarded by
 * the bench rows of MQTT.
 */

import type { Connection } from '../../connection/connection.ts';
import { AckSubject } from '../../jetstream/consumer/leader/ack-subject.ts';
import type { Subscription } from '../../subject/subscription.ts';
import type { InboundMsg } from '../../wire/inbound-msg.ts';
import type { Router } from '../inbound/router.ts';
import { lineValue, readInbound, storedReply } from '../message/headers.ts';
import { Message } from '../message/message.ts';
import { afterDelivery } from '../mqtt-host.ts';
import { isClient } from '../stored/js-client.ts';
import { prefixes } from '../stored/names.ts';
import { Span } from '../wire/span.ts';
import { InFlightMessage } from './in-flight-messages.ts';
import { type MqttSubscription, MqttSubscriptions } from './mqtt-subscriptions.ts';
import { Releases } from './releases.ts';
import { Window, type WindowParts } from './window.ts';

/** The message that is being delivered. */
const current = new Message();
const ack = new AckSubject();

export class Receiver {
  readonly subscriptions: MqttSubscriptions;
  readonly window: Window;
  readonly releases: Releases;
  /** The SUBSCRIBE that is being stored. */
  subscribing: Promise<unknown> | undefined = undefined;
  private readonly router: Router;
  private readonly hash: string;
  private lastSub: Subscription | null = null;
  private lastSubscription: MqttSubscription | undefined = undefined;

  constructor(parts: WindowParts, hash: string, router: Router) {
    this.router = router;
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
    }
    const subscription = this.lastSubscription;
    if (subscription !== undefined && sub.sid === subscription.part.sid)
      return this.deliverLive(from, sub, subscription, msg);
    if (isClient(from) || sub.imported !== null) return false;
    if (subscription === undefined) this.releases.deliver(msg);
    else this.deliverStored(subscription, msg);
    return true;
  }

  processPubAck(packetId: number): void {
    const inFlight = this.window.parts.inFlightMessages.byId.get(packetId);
    if (inFlight?.qos === 1) this.window.acknowledge(inFlight);
  }

  deliverRetained(
    subscription: MqttSubscription,
    message: Message,
    inFlight = new InFlightMessage(),
  ): void {
    inFlight.subscription = subscription;
    inFlight.qos ||= Math.min(message.qos, subscription.filter.qos);
    inFlight.retain = true;
    this.window.offer(inFlight, message);
  }

  /** Retained messages that the last connection did not acknowledge. The consumers repeat all others. */
  repeatRetained(): void {
    const { inFlightMessages } = this.window.parts;
    for (const inFlight of [...inFlightMessages.byId.values()].filter(
      ({ consumer }) => consumer === '',
    )) {
      const { message } = inFlight;
      const subscription = this.subscriptions.find(inFlight.sid);
      inFlight.message = undefined;
      inFlight.isRepeat = true;
      if (message === undefined || subscription === undefined) inFlightMessages.remove(inFlight);
      else this.deliverRetained(subscription, message, inFlight);
    }
  }

  /** The subscription's consumer delivers here no more. With MQTT 5, exchanges that have begun are finished. */
  detach(subscription: MqttSubscription): void {
    const { window } = this;
    const { inFlightMessages, channel } = window.parts;
    const { consumer } = subscription;
    this.subscriptions.detach(subscription);
    for (const inFlight of inFlightMessages.of(consumer)) {
      if (inFlight.state === 'received' || (inFlight.state === 'sent' && channel.v5)) continue;
      if (subscription.part.group === '') window.end(inFlight);
      else window.drop(inFlight, true);
    }
    inFlightMessages.forget(consumer);
    window.advance();
  }

  /** After the connection has ended: other members get what it had of shared subscriptions, but no begun QoS 2. */
  giveBackShared(): void {
    const { inFlightMessages, lasts } = this.window.parts;
    for (const { consumer, part } of this.subscriptions.all()) {
      for (const inFlight of part.group === '' ? [] : inFlightMessages.of(consumer)) {
        const isBound = inFlight.qos === 2 && inFlight.state !== 'waiting';
        if (!isBound || !lasts) this.window.drop(inFlight, !isBound);
      }
    }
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
    if (current.qos > 0 && subscription.consumer !== '' && imported === null) {
      if (subscription.held !== null && this.subscribing !== undefined)
        this.router.subscribing = this.subscribing;
      return filter.group !== '';
    }
    if (imported === null) current.subject.set(msg, msg.subjectStart, msg.subjectEnd);
    else current.subject = Span.of(imported.localSubject(msg.subject()));
    if (!subscription.wants(current.subject)) return false;
    current.reply = v5 && msg.hasReply ? msg.reply() : '';
    const retain = filter.retainAsPublished && (current.retain || from?.dialect?.retains === true);
    if (subscription.held === null)
      return this.window.writer.write(current, retain ? 1 : 0, 0, filter.subscriptionId);
    this.window.holdBack(
      subscription.held,
      Object.assign(new InFlightMessage(), { subscription, retain }),
      current,
    );
    return true;
  }

  private deliverStored(subscription: MqttSubscription, msg: InboundMsg): void {
    const { window } = this;
    const { inFlightMessages, channel } = window.parts;
    if (!ack.parse(msg.buffer, msg.replyStart, msg.replyEnd)) return;
    readInbound(msg, current);
    current.subject.set(
      msg,
      Math.min(msg.subjectStart + prefixes.messages.length, msg.subjectEnd),
      msg.subjectEnd,
    );
    current.reply = storedReply(current.lines);
    const known = inFlightMessages.find(subscription.consumer, ack.sequence);
    const inFlight = known ?? inFlightMessages.add(subscription.consumer, ack.sequence);
    inFlight.ackSubject = msg.reply();
    if (known === undefined || known.state === 'absent') {
      inFlight.isRepeat =
        known !== undefined || (ack.deliveries > 1 && subscription.part.group === '');
      this.begin(subscription, inFlight);
    } else if (known.state === 'sent' && !channel.v5 && !channel.connection.outbound.crowded) {
      // After `ack_wait`. MQTT 5 repeats nothing on the same connection.
      known.isRepeat = true;
      if (!window.write(known, current)) afterDelivery(() => window.acknowledge(known));
    }
  }

  private begin(subscription: MqttSubscription, inFlight: InFlightMessage): void {
    const { filter } = subscription;
    inFlight.subscription = subscription;
    inFlight.qos ||= Math.min(current.qos, filter.qos);
    inFlight.retain = filter.retainAsPublished && current.retain;
    const isOwn = filter.noLocal && lineValue(current.lines, 'Nmqtt-Client') === this.hash;
    if (current.qos === 0 || isOwn || !subscription.wants(current.subject))
      this.window.drop(inFlight);
    else if (subscription.held === null) this.window.offer(inFlight, current);
    else this.window.holdBack(subscription.held, inFlight, current);
  }
}
