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
import { packetName, packetTypes, protocolError } from '../wire/codes.ts';
import { Span } from '../wire/span.ts';
import type { InFlightMessage, InFlightMessages } from './in-flight-messages.ts';
import type { MqttSubscription } from './mqtt-subscriptions.ts';
import { PublishWriter } from './publish-writer.ts';

const keptBytesMax = 4 * 1024 * 1024;
const nak = Span.of('-NAK');

export interface WindowParts {
  readonly channel: Channel;
  readonly js: JsClient;
  readonly inFlightMessages: InFlightMessages;
  /** The session outlives its connection. */
  readonly lasts: boolean;
}

export class Window {
  readonly parts: WindowParts;
  readonly writer: PublishWriter;
  /** Packet identifiers between PUBREL and PUBCOMP; releases.ts keeps them. */
  readonly releases = new Map<
    number,
    { ackSubject: string; sequence: number; inFlight: InFlightMessage | undefined; isSent: boolean }
  >();
  private waiting: InFlightMessage[] = [];
  /** Of `waiting`: the first that still waits. */
  private head = 0;
  /** Sent, and not acknowledged. */
  openCount = 0;
  private keptBytes = 0;
  private isLoading = false;

  constructor(parts: WindowParts) {
    this.parts = parts;
    this.writer = new PublishWriter(parts.channel);
  }

  /** No more should be added by those who can wait. */
  get isBusy(): boolean {
    const awaitsClient = this.openCount > 0 && this.keptBytes > keptBytesMax / 2;
    return awaitsClient || this.parts.channel.connection.outbound.crowded;
  }

  /** Sends the message, or keeps a copy. */
  offer(inFlight: InFlightMessage, message: Message): void {
    inFlight.state = 'waiting';
    const isNext =
      inFlight.qos === 0 || (this.head === this.waiting.length && this.makeWay(inFlight));
    if (!isNext || (inFlight.consumer === '' && inFlight.qos > 0)) this.keep(inFlight, message);
    if (isNext) this.send(inFlight, message);
    else this.waiting.push(inFlight);
  }

  /** Until `open`. */
  holdBack(held: InFlightMessage[], inFlight: InFlightMessage, message: Message): void {
    const { connection } = this.parts.channel;
    inFlight.state = 'waiting';
    this.keep(inFlight, message);
    held.push(inFlight);
    if (this.keptBytes > keptBytesMax + connection.outbound.maxPending)
      connection.onPendingExceeded(this.keptBytes);
  }

  /** What was held back for the subscription goes on. */
  open(subscription: MqttSubscription): void {
    const held = subscription.held ?? [];
    subscription.held = null;
    for (const inFlight of held) {
      if (inFlight.consumer === '') this.send(inFlight, inFlight.message);
      else this.waiting.push(inFlight);
    }
    this.advance();
  }

  /** Writes the packet; for one that was sent, again. False: the client is not to have it. */
  write(inFlight: InFlightMessage, message: Message): boolean {
    const { subscription, qos, retain, isRepeat, packetId } = inFlight;
    if (subscription !== undefined && (subscription.closed || !subscription.wants(message.subject)))
      return false;
    const flags = (isRepeat && qos > 0 ? 8 : 0) | (qos << 1) | (retain ? 1 : 0);
    return this.writer.write(
      message,
      flags,
      qos === 0 ? 0 : packetId,
      subscription?.filter.subscriptionId ?? 0,
    );
  }

  /** Throws a Refusal for an acknowledgement that does not belong to the exchange with its identifier. */
  checkAck(type: number, packetId: number): void {
    const inFlight = this.parts.inFlightMessages.byId.get(packetId);
    const { puback, pubrec } = packetTypes;
    const isWrong =
      inFlight?.state === 'sent'
        ? type !== (inFlight.qos === 1 ? puback : pubrec)
        : type === puback && (inFlight?.state === 'received' || this.releases.has(packetId));
    if (isWrong) throw protocolError(`unexpected ${packetName(type)} (pi=${packetId})`);
  }

  /** The client has it. Not in the middle of a delivery. */
  acknowledge(inFlight: InFlightMessage): void {
    this.end(inFlight);
    if (inFlight.ackSubject !== '') this.parts.js.acks.send(inFlight.consumer, inFlight.ackSubject);
    this.advance();
  }

  /** It is done with, without the client. `forOthers`: another member of its shared subscription is to get it. */
  drop(inFlight: InFlightMessage, forOthers = false): void {
    const { js } = this.parts;
    this.end(inFlight);
    if (inFlight.ackSubject !== '')
      afterDelivery(() => js.tell(inFlight.ackSubject, forOthers ? nak : nothing));
  }

  /** Frees its place and its identifier; JetStream is not told. */
  end(inFlight: InFlightMessage): void {
    if (inFlight.state === 'done') return;
    if (inFlight.isOpen) this.openCount--;
    this.forgetMessage(inFlight);
    this.parts.inFlightMessages.remove(inFlight);
  }

  forgetMessage(inFlight: InFlightMessage): void {
    this.keptBytes -= inFlight.message?.weight ?? 0;
    inFlight.message = undefined;
  }

  /** Sends what waits, as far as there is room. */
  advance(): void {
    const { outbound } = this.parts.channel.connection;
    while (this.head < this.waiting.length && !this.isLoading && !outbound.closed) {
      const inFlight = this.waiting[this.head]!;
      if (inFlight.state !== 'waiting') this.head++;
      else if (!this.makeWay(inFlight)) break;
      else if (inFlight.message === undefined)
        this.load(inFlight).catch((error) => this.parts.channel.fail(error));
      else this.send(inFlight, inFlight.message);
    }
    if (this.head * 2 <= this.waiting.length) return;
    this.waiting = this.waiting.slice(this.head);
    this.head = 0;
  }

  private makeWay(inFlight: InFlightMessage): boolean {
    const { channel, inFlightMessages, lasts } = this.parts;
    const size = Math.min(
      channel.limits.receiveMaximum ?? 0xffff,
      maxAckPending(channel.host.options),
    );
    return (
      this.openCount < size &&
      !channel.connection.outbound.crowded &&
      inFlightMessages.identify(inFlight, lasts, this.releases)
    );
  }

  private keep(inFlight: InFlightMessage, message: Message): void {
    if (inFlight.consumer !== '' && this.keptBytes > keptBytesMax) return;
    inFlight.message = message.copy();
    this.keptBytes += message.weight;
  }

  private send(inFlight: InFlightMessage, message: Message | undefined): void {
    if (message === undefined || !this.write(inFlight, message) || inFlight.qos === 0) {
      this.drop(inFlight);
      return;
    }
    inFlight.state = 'sent';
    inFlight.isOpen = true;
    this.openCount++;
    if (inFlight.consumer !== '') this.forgetMessage(inFlight);
  }

  private async load(inFlight: InFlightMessage): Promise<void> {
    const { js, channel } = this.parts;
    this.isLoading = true;
    await workTurns(js.host.scheduler).next();
    const found = await js.load(streams.messages, { seq: inFlight.sequence });
    this.isLoading = false;
    if (channel.connection.closed) return;
    const message =
      found &&
      storedMessage(found.subject.slice(prefixes.messages.length), found.lines, found.payload);
    if (inFlight.state === 'waiting') this.send(inFlight, message);
    this.advance();
  }
}
