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
import { Flight } from './flights.ts';
import { Releases } from './releases.ts';
import { type Tap, Taps } from './taps.ts';
import { Window, type WindowParts } from './window.ts';

/** The message that is being delivered. */
const current = new Message();
const ack = new AckSubject();

export class Receiver {
  readonly taps: Taps;
  readonly window: Window;
  readonly releases: Releases;
  /** The SUBSCRIBE that is being stored. */
  subscribing: Promise<unknown> | undefined = undefined;
  private readonly router: Router;
  private readonly hash: string;
  private lastSub: Subscription | null = null;
  private lastTap: Tap | undefined = undefined;

  constructor(parts: WindowParts, hash: string, router: Router) {
    this.router = router;
    this.hash = hash;
    this.taps = new Taps(parts.channel.connection);
    this.window = new Window(parts);
    this.releases = new Releases(this.window, this.taps, hash);
  }

  /** See `Dialect.deliver`. */
  deliver(from: Connection | null, sub: Subscription, msg: InboundMsg): boolean {
    if (sub !== this.lastSub) {
      this.lastSub = sub;
      this.lastTap = this.taps.find(sub.sid);
    }
    const tap = this.lastTap;
    if (tap !== undefined && sub.sid === tap.part.sid) return this.deliverLive(from, sub, tap, msg);
    if (isClient(from) || sub.imported !== null) return false;
    if (tap === undefined) this.releases.deliver(msg);
    else this.deliverStored(tap, msg);
    return true;
  }

  processPubAck(packetId: number): void {
    const flight = this.window.parts.flights.byId.get(packetId);
    if (flight?.qos === 1) this.window.acknowledge(flight);
  }

  deliverRetained(tap: Tap, message: Message, flight = new Flight()): void {
    flight.tap = tap;
    flight.qos ||= Math.min(message.qos, tap.filter.qos);
    flight.retain = true;
    this.window.offer(flight, message);
  }

  /** Retained messages that the last connection did not acknowledge. The consumers repeat all others. */
  repeatRetained(): void {
    const { flights } = this.window.parts;
    for (const flight of [...flights.byId.values()].filter(({ consumer }) => consumer === '')) {
      const { message } = flight;
      const tap = this.taps.find(flight.sid);
      flight.message = undefined;
      flight.isRepeat = true;
      if (message === undefined || tap === undefined) flights.remove(flight);
      else this.deliverRetained(tap, message, flight);
    }
  }

  /** The tap's consumer delivers here no more. With MQTT 5, exchanges that have begun are finished. */
  detach(tap: Tap): void {
    const { window } = this;
    const { flights, channel } = window.parts;
    const { consumer } = tap;
    this.taps.detach(tap);
    for (const flight of flights.of(consumer)) {
      if (flight.state === 'received' || (flight.state === 'sent' && channel.v5)) continue;
      if (tap.part.group === '') window.end(flight);
      else window.drop(flight, true);
    }
    flights.forget(consumer);
    window.advance();
  }

  /** After the connection has ended: other members get what it had of shared subscriptions, but no begun QoS 2. */
  giveBackShared(): void {
    const { flights, lasts } = this.window.parts;
    for (const { consumer, part } of this.taps.all()) {
      for (const flight of part.group === '' ? [] : flights.of(consumer)) {
        const isBound = flight.qos === 2 && flight.state !== 'waiting';
        if (!isBound || !lasts) this.window.drop(flight, !isBound);
      }
    }
  }

  private deliverLive(
    from: Connection | null,
    { imported }: Subscription,
    tap: Tap,
    msg: InboundMsg,
  ): boolean {
    const { connection, v5 } = this.window.parts.channel;
    const { filter } = tap;
    // What a consumer delivers to a subject of its own is for NATS clients.
    if (msg.toEnd > msg.toStart || (filter.noLocal && from === connection)) return false;
    readInbound(msg, current);
    // The stored copy of an imported message is in the other account.
    if (current.qos > 0 && tap.consumer !== '' && imported === null) {
      if (tap.held !== null && this.subscribing !== undefined)
        this.router.subscribing = this.subscribing;
      return filter.group !== '';
    }
    if (imported === null) current.subject.set(msg, msg.subjectStart, msg.subjectEnd);
    else current.subject = Span.of(imported.localSubject(msg.subject()));
    if (!tap.wants(current.subject)) return false;
    current.reply = v5 && msg.hasReply ? msg.reply() : '';
    const retain = filter.retainAsPublished && (current.retain || from?.dialect?.retains === true);
    if (tap.held === null)
      return this.window.writer.write(current, retain ? 1 : 0, 0, filter.subscriptionId);
    this.window.holdBack(tap.held, Object.assign(new Flight(), { tap, retain }), current);
    return true;
  }

  private deliverStored(tap: Tap, msg: InboundMsg): void {
    const { window } = this;
    const { flights, channel } = window.parts;
    if (!ack.parse(msg.buffer, msg.replyStart, msg.replyEnd)) return;
    readInbound(msg, current);
    current.subject.set(
      msg,
      Math.min(msg.subjectStart + prefixes.messages.length, msg.subjectEnd),
      msg.subjectEnd,
    );
    current.reply = storedReply(current.lines);
    const known = flights.find(tap.consumer, ack.sequence);
    const flight = known ?? flights.add(tap.consumer, ack.sequence);
    flight.ackSubject = msg.reply();
    if (known === undefined || known.state === 'absent') {
      flight.isRepeat = known !== undefined || (ack.deliveries > 1 && tap.part.group === '');
      this.begin(tap, flight);
    } else if (known.state === 'sent' && !channel.v5 && !channel.connection.outbound.crowded) {
      // After `ack_wait`. MQTT 5 repeats nothing on the same connection.
      known.isRepeat = true;
      if (!window.write(known, current)) afterDelivery(() => window.acknowledge(known));
    }
  }

  private begin(tap: Tap, flight: Flight): void {
    const { filter } = tap;
    flight.tap = tap;
    flight.qos ||= Math.min(current.qos, filter.qos);
    flight.retain = filter.retainAsPublished && current.retain;
    const isOwn = filter.noLocal && lineValue(current.lines, 'Nmqtt-Client') === this.hash;
    if (current.qos === 0 || isOwn || !tap.wants(current.subject)) this.window.drop(flight);
    else if (tap.held === null) this.window.offer(flight, current);
    else this.window.holdBack(tap.held, flight, current);
  }
}
