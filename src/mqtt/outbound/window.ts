/**
 * Hot: sends a session's messages in order, with as many unacknowledged as the client takes. The others wait here.
 * Their number is limited by the consumers' `max_ack_pending`. Above `keptBytesMax` only their sequences are kept, and
 * they are read from the stream when it is their turn.
 *
 * QoS 0 needs no place, and passes those that wait. But it passes no retained message, whose state would then be the
 * last that the client gets, and none of its own kind.
 *
 * `offer` runs in the middle of deliveries, so acknowledgements to JetStream that it causes are put off.
 */

import { workTurns } from '../../platform/work-turns.ts';
import type { Channel } from '../channel.ts';
import { lineValue, storedMessage } from '../message/headers.ts';
import type { Message } from '../message/message.ts';
import { maxAckPending } from '../mqtt-host.ts';
import type { JsClient } from '../stored/js-client.ts';
import { prefixes, streams } from '../stored/names.ts';
import { packetName, packetTypes, protocolError } from '../wire/codes.ts';
import type { Declines } from './declines.ts';
import type { Handovers } from './handovers.ts';
import { InFlightMessage, type InFlightMessages } from './in-flight-messages.ts';
import type { MqttSubscription } from './mqtt-subscriptions.ts';
import { PublishWriter } from './publish-writer.ts';
import type { SharedInProgress } from './shared-in-progress.ts';

const keptBytesMax = 4 * 1024 * 1024;

export interface WindowParts {
  readonly channel: Channel;
  readonly js: JsClient;
  readonly inFlightMessages: InFlightMessages;
  readonly declines: Declines;
  readonly sharedInProgress: SharedInProgress;
  readonly handovers: Handovers;
  /** The session outlives its connection. */
  readonly lasts: boolean;
}

const isUnpassable = ({ qos, consumer, retain, begunSequence }: InFlightMessage): boolean =>
  consumer === '' && begunSequence === 0 && (qos === 0 || retain);

const leavesGroup = ({ qos, consumer, subscription }: InFlightMessage): boolean =>
  qos === 2 && consumer !== '' && subscription!.part.group !== '';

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
  /** Of `waiting`: how many QoS 0 must not pass. */
  unpassable = 0;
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

  /** Copies for further filters are left out. */
  get isOverfull(): boolean {
    return this.keptBytes > keptBytesMax;
  }

  /** Sends the message, or keeps a copy. */
  offer(inFlight: InFlightMessage, message: Message): void {
    inFlight.state = 'waiting';
    const isNext =
      inFlight.qos === 0
        ? this.unpassable === 0
        : this.head === this.waiting.length && this.makeWay(inFlight);
    if (!isNext || (inFlight.consumer === '' && inFlight.qos > 0)) this.keep(inFlight, message);
    if (isNext) this.send(inFlight, message);
    else this.enqueue(inFlight);
  }

  /** Behind those that wait. One without its message is read from its stream. */
  enqueue(inFlight: InFlightMessage): void {
    this.waiting.push(inFlight);
    if (isUnpassable(inFlight)) this.unpassable++;
  }

  /** Until `open`. */
  defer(deferred: InFlightMessage[], inFlight: InFlightMessage, message: Message): void {
    inFlight.state = 'waiting';
    this.keep(inFlight, message);
    deferred.push(inFlight);
  }

  /** What was deferred for the subscription goes on. */
  open(subscription: MqttSubscription): void {
    for (const inFlight of subscription.deferred ?? []) this.enqueue(inFlight);
    subscription.deferred = null;
    this.advance();
  }

  /** Writes the packet; for one that was sent, again. False: the client is not to have it, and it is ended. */
  write(inFlight: InFlightMessage, message: Message): boolean {
    return (
      this.isAllowed(inFlight, message) &&
      (this.writePacket(inFlight, message) || this.endUnfit(inFlight, message))
    );
  }

  private isAllowed(inFlight: InFlightMessage, message: Message): boolean {
    const { declines } = this.parts;
    const subscription = inFlight.subscription!;
    if (subscription.closed) declines.giveBack(inFlight);
    else if (subscription.mayRead(message.subject)) return true;
    else declines.onForbidden(inFlight, subscription.part, message.subject.text());
    this.end(inFlight);
    return false;
  }

  private writePacket(inFlight: InFlightMessage, message: Message): boolean {
    const { qos, retain, isRepeat, packetId, subscription } = inFlight;
    const flags = (isRepeat && qos > 0 ? 8 : 0) | (qos << 1) | (retain ? 1 : 0);
    const { subscriptionId } = subscription!.filter;
    return this.writer.write(message, flags, qos === 0 ? 0 : packetId, subscriptionId);
  }

  /** It is not for this client, but may be for another member of its group. */
  endUnfit(inFlight: InFlightMessage, message: Message): false {
    this.parts.declines.onUnfit(inFlight, message);
    this.end(inFlight);
    return false;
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
    const { js, declines } = this.parts;
    if (inFlight.ackSubject !== '') js.acks.send(inFlight.consumer, inFlight.ackSubject);
    else declines.removeBegun(inFlight);
    this.advance();
  }

  /** It is done with, without the client. */
  drop(inFlight: InFlightMessage): void {
    this.end(inFlight);
    this.parts.declines.discard(inFlight.ackSubject);
  }

  /** Frees its place and its identifier; JetStream is not told. */
  end(inFlight: InFlightMessage): void {
    if (inFlight.state === 'done') return;
    if (inFlight.isOpen) this.openCount--;
    if (inFlight.subscription?.part.group) this.parts.sharedInProgress.remove(inFlight);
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
      if (inFlight.state !== 'waiting') {
        this.head++;
        if (isUnpassable(inFlight)) this.unpassable--;
      } else if (inFlight.qos > 0 && !this.makeWay(inFlight)) break;
      else if (inFlight.message === undefined)
        this.load(inFlight).catch((error) => this.parts.channel.fail(error));
      else this.send(inFlight, inFlight.message);
    }
    if (this.head * 2 <= this.waiting.length) return;
    this.waiting = this.waiting.slice(this.head);
    this.head = 0;
  }

  private makeWay(inFlight: InFlightMessage): boolean {
    const { channel, inFlightMessages, handovers, lasts } = this.parts;
    const size = Math.min(
      channel.limits.receiveMaximum ?? 0xffff,
      maxAckPending(channel.host.options),
    );
    return (
      this.openCount < size &&
      !channel.connection.outbound.crowded &&
      !handovers.isBusy &&
      inFlightMessages.identify(inFlight, lasts, this.releases)
    );
  }

  private keep(inFlight: InFlightMessage, message: Message): void {
    const { connection } = this.parts.channel;
    if (inFlight.consumer !== '' && this.isOverfull) return;
    inFlight.message = message.copy();
    this.keptBytes += message.weight;
    if (this.keptBytes > keptBytesMax + connection.outbound.maxPending)
      connection.onPendingExceeded(this.keptBytes);
  }

  private send(inFlight: InFlightMessage, message: Message | undefined): void {
    if (message !== undefined) {
      const goesOn = leavesGroup(inFlight)
        ? this.handOver(inFlight, message)
        : this.write(inFlight, message);
      if (!goesOn) return;
    }
    if (message === undefined || inFlight.qos === 0) {
      this.drop(inFlight);
      return;
    }
    this.onSent(inFlight);
  }

  private onSent(inFlight: InFlightMessage): void {
    inFlight.state = 'sent';
    inFlight.isOpen = true;
    this.openCount++;
    if (inFlight.consumer !== '') this.forgetMessage(inFlight);
  }

  /** Like `write`; but the packet follows when the message has left its group. */
  private handOver(inFlight: InFlightMessage, message: Message): boolean {
    if (!this.isAllowed(inFlight, message)) return false;
    if (!this.writer.fits(message, inFlight.subscription!.filter.subscriptionId))
      return this.endUnfit(inFlight, message);
    const copy = message.copy();
    this.parts.handovers
      .take(inFlight, copy)
      .then((begunSequence) => this.onHandedOver(inFlight, copy, begunSequence))
      .catch((error: unknown) => this.parts.channel.fail(error));
    return true;
  }

  private onHandedOver(
    ofGroup: InFlightMessage,
    message: Message,
    begunSequence: number | undefined,
  ): void {
    const { packetId, subscription, qos, retain, state } = ofGroup;
    let inFlight = ofGroup;
    if (begunSequence !== undefined) {
      const own = { packetId, subscription, qos, retain, begunSequence };
      inFlight = Object.assign(new InFlightMessage(), own);
    }
    // The client has acknowledged what it has not got.
    if (state !== 'sent') this.parts.declines.removeBegun(inFlight);
    else {
      if (inFlight !== ofGroup) {
        this.end(ofGroup);
        this.parts.inFlightMessages.byId.set(packetId, inFlight);
        this.onSent(inFlight);
      }
      if (!this.writePacket(inFlight, message)) this.endUnfit(inFlight, message);
    }
    this.advance();
  }

  private async load(inFlight: InFlightMessage): Promise<void> {
    const { js, channel } = this.parts;
    this.isLoading = true;
    await workTurns(js.host.scheduler).next();
    const { sequence, begunSequence } = inFlight;
    const stream = begunSequence > 0 ? streams.sessions : streams.messages;
    const found = await js.load(stream, { seq: begunSequence || sequence });
    this.isLoading = false;
    if (channel.connection.closed) return;
    const subject =
      begunSequence > 0
        ? lineValue(found?.lines ?? '', 'Nmqtt-Subject')
        : found?.subject.slice(prefixes.messages.length);
    const message = found && storedMessage(subject ?? '', found.lines, found.payload);
    if (begunSequence > 0)
      inFlight.retain = message?.retain === true && inFlight.subscription!.filter.retainAsPublished;
    if (inFlight.state === 'waiting') this.send(inFlight, message);
    this.advance();
  }
}
