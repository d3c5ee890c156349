/**
 * Hot: sends a session's messages in order, with as many unacknowledged as the client takes. The others wait here.
 * Their number is limited by the consumers' `max_ack_pending`. Above `keptBytesMax` only their sequences are kept, and
 * they are read from the stream when it is their turn.
 *
 * `offer` runs in the middle of deliveries, so acknowledgements to JetStream that it causes are put off.
 */

import { workTurns } from '../../platform/work-turns.ts';
import type { Channel } from '../channel.ts';
import { storedMessage } from '../message/headers.ts';
import type { Message } from '../message/message.ts';
import { nothing } from '../message/msg-writer.ts';
import { afterDelivery, maxAckPending } from '../mqtt-host.ts';
import type { JsClient } from '../stored/js-client.ts';
import { prefixes, streams } from '../stored/names.ts';
import type { Properties } from '../wire/properties.ts';
import { Span } from '../wire/span.ts';
import type { Flight, Flights } from './flights.ts';
import { PublishWriter } from './publish-writer.ts';
import type { Tap } from './taps.ts';

const keptBytesMax = 4 * 1024 * 1024;
const nak = Span.of('-NAK');

export interface WindowParts {
  readonly channel: Channel;
  readonly js: JsClient;
  readonly flights: Flights;
  /** The properties of CONNECT. */
  readonly limits: Readonly<Properties>;
  /** The session outlives its connection. */
  readonly lasts: boolean;
}

export class Window {
  readonly parts: WindowParts;
  readonly writer: PublishWriter;
  /** Packet identifiers between PUBREL and PUBCOMP; releases.ts keeps them. */
  readonly releases = new Map<
    number,
    { ackSubject: string; sequence: number; flight: Flight | undefined; isSent: boolean }
  >();
  private waiting: Flight[] = [];
  /** Of `waiting`: the first that still waits. */
  private head = 0;
  /** Sent, and not acknowledged. */
  openCount = 0;
  private keptBytes = 0;
  private isLoading = false;

  constructor(parts: WindowParts) {
    this.parts = parts;
    this.writer = new PublishWriter(parts.channel, parts.limits);
  }

  /** No more should be added by those who can wait. */
  get isBusy(): boolean {
    const awaitsClient = this.openCount > 0 && this.keptBytes > keptBytesMax / 2;
    return awaitsClient || this.parts.channel.connection.outbound.crowded;
  }

  /** Sends the message, or keeps a copy. */
  offer(flight: Flight, message: Message): void {
    flight.state = 'waiting';
    const isNext = flight.qos === 0 || (this.head === this.waiting.length && this.makeWay(flight));
    if (!isNext || (flight.consumer === '' && flight.qos > 0)) this.keep(flight, message);
    if (isNext) this.send(flight, message);
    else this.waiting.push(flight);
  }

  /** Until `open`. */
  holdBack(held: Flight[], flight: Flight, message: Message): void {
    const { connection } = this.parts.channel;
    flight.state = 'waiting';
    this.keep(flight, message);
    held.push(flight);
    if (this.keptBytes > keptBytesMax + connection.outbound.maxPending)
      connection.onPendingExceeded(this.keptBytes);
  }

  /** What was held back for the tap goes on. */
  open(tap: Tap): void {
    const held = tap.held ?? [];
    tap.held = null;
    for (const flight of held) {
      if (flight.consumer === '') this.send(flight, flight.message);
      else this.waiting.push(flight);
    }
    this.advance();
  }

  /** Writes the packet; for one that was sent, again. False: the client is not to have it. */
  write(flight: Flight, message: Message): boolean {
    const { tap, qos, retain, isRepeat, packetId } = flight;
    if (tap !== undefined && (tap.closed || !tap.wants(message.subject))) return false;
    const flags = (isRepeat && qos > 0 ? 8 : 0) | (qos << 1) | (retain ? 1 : 0);
    return this.writer.write(
      message,
      flags,
      qos === 0 ? 0 : packetId,
      tap?.filter.subscriptionId ?? 0,
    );
  }

  /** The client has it. Not in the middle of a delivery. */
  acknowledge(flight: Flight): void {
    this.end(flight);
    if (flight.ackSubject !== '') this.parts.js.acks.send(flight.consumer, flight.ackSubject);
    this.advance();
  }

  /** It is done with, without the client. `forOthers`: another member of its shared subscription is to get it. */
  drop(flight: Flight, forOthers = false): void {
    const { js } = this.parts;
    this.end(flight);
    if (flight.ackSubject !== '')
      afterDelivery(() => js.tell(flight.ackSubject, forOthers ? nak : nothing));
  }

  /** Frees its place and its identifier; JetStream is not told. */
  end(flight: Flight): void {
    if (flight.state === 'done') return;
    if (flight.isOpen) this.openCount--;
    this.forgetMessage(flight);
    this.parts.flights.remove(flight);
  }

  forgetMessage(flight: Flight): void {
    this.keptBytes -= flight.message?.weight ?? 0;
    flight.message = undefined;
  }

  /** Sends what waits, as far as there is room. */
  advance(): void {
    const { outbound } = this.parts.channel.connection;
    while (this.head < this.waiting.length && !this.isLoading && !outbound.closed) {
      const flight = this.waiting[this.head]!;
      if (flight.state !== 'waiting') this.head++;
      else if (!this.makeWay(flight)) break;
      else if (flight.message === undefined)
        this.load(flight).catch((error) => this.parts.channel.fail(error));
      else this.send(flight, flight.message);
    }
    if (this.head * 2 <= this.waiting.length) return;
    this.waiting = this.waiting.slice(this.head);
    this.head = 0;
  }

  private makeWay(flight: Flight): boolean {
    const { channel, limits, flights, lasts } = this.parts;
    const size = Math.min(limits.receiveMaximum ?? 0xffff, maxAckPending(channel.host.options));
    return (
      this.openCount < size &&
      !channel.connection.outbound.crowded &&
      flights.identify(flight, lasts, this.releases)
    );
  }

  private keep(flight: Flight, message: Message): void {
    if (flight.consumer !== '' && this.keptBytes > keptBytesMax) return;
    flight.message = message.copy();
    this.keptBytes += message.weight;
  }

  private send(flight: Flight, message: Message | undefined): void {
    if (message === undefined || !this.write(flight, message) || flight.qos === 0) {
      this.drop(flight);
      return;
    }
    flight.state = 'sent';
    flight.isOpen = true;
    this.openCount++;
    if (flight.consumer !== '') this.forgetMessage(flight);
  }

  private async load(flight: Flight): Promise<void> {
    const { js, channel } = this.parts;
    this.isLoading = true;
    await workTurns(js.host.scheduler).next();
    const found = await js.load(streams.messages, { seq: flight.sequence });
    this.isLoading = false;
    if (channel.connection.closed) return;
    const message =
      found &&
      storedMessage(found.subject.slice(prefixes.messages.length), found.lines, found.payload);
    if (flight.state === 'waiting') this.send(flight, message);
    this.advance();
  }
}
