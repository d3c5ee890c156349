/**
 * QoS 2 to a client, from its PUBREC on. A mark with the packet identifier is stored in `$MQTT_out`, as nats-server
 * does it, and the session's consumer delivers it until PUBCOMP. After PUBREL the client takes the message for a new
 * one if it comes again. So the mark also names the message's acknowledgement, and that is stored before PUBREL.
 * If the store is full, the exchange goes on without a mark: it is what makes room.
 *
 * Many clients take a message at its PUBREL, so PUBRELs keep the order of their PUBRECs, also when another server fails
 * (release-marks.ts).
 */

import { AckSubject } from '../../jetstream/consumer/leader/ack-subject.ts';
import type { InboundMsg } from '../../wire/inbound-msg.ts';
import { afterDeliveryOn, sendAck } from '../channel.ts';
import { isSendable, lineValue } from '../message/headers.ts';
import { streams } from '../stored/names.ts';
import { packetTypes, reasons } from '../wire/codes.ts';
import type { InFlightMessage } from './in-flight-messages.ts';
import type { MqttSubscriptions } from './mqtt-subscriptions.ts';
import { ReleaseMarks } from './release-marks.ts';
import type { Window } from './window.ts';

const ack = new AckSubject();

export class Releases {
  private readonly window: Window;
  private readonly subscriptions: MqttSubscriptions;
  private readonly marks: ReleaseMarks;
  /** PUBRELs leave in the order of their marks. */
  private last: Promise<unknown> | undefined;

  constructor(window: Window, subscriptions: MqttSubscriptions, hash: string) {
    this.window = window;
    this.subscriptions = subscriptions;
    this.marks = new ReleaseMarks(window, hash, this.onUndelivered.bind(this));
  }

  processPubRec(packetId: number, reason: number): void {
    const { window } = this;
    const { channel, inFlightMessages } = window.parts;
    const inFlight = inFlightMessages.byId.get(packetId);
    const release = window.releases.get(packetId);
    if (release !== undefined || inFlight?.state === 'received') {
      if (release?.isSent) sendAck(channel, packetTypes.pubrel, packetId);
    } else if (reason >= reasons.unspecified) {
      if (inFlight !== undefined) window.acknowledge(inFlight);
    } else if (inFlight?.qos === 2) this.mark(inFlight);
    else sendAck(channel, packetTypes.pubrel, packetId, reasons.unknownPacketId);
  }

  processPubComp(packetId: number): void {
    const { window } = this;
    const release = window.releases.get(packetId);
    if (!release?.isSent) return;
    window.releases.delete(packetId);
    const { js } = window.parts;
    if (release.ackSubject !== '') js.tell(release.ackSubject);
    else if (release.sequence > 0)
      js.remove(streams.releases, release.sequence).catch(js.complain('remove a PUBREL'));
    if (release.inFlight !== undefined) window.end(release.inFlight);
    window.advance();
  }

  /** A mark from the session's consumer, in the middle of its delivery. */
  deliver(msg: InboundMsg): void {
    if (!ack.parse(msg.buffer, msg.replyStart, msg.replyEnd)) return;
    const [header, ackSubject, sequence] = [
      msg.header()?.toString('latin1') ?? '',
      msg.reply(),
      ack.sequence,
    ];
    afterDeliveryOn(this.window.parts.channel, () =>
      this.marks.inTurn(sequence, () => this.onMark(header, ackSubject, sequence)),
    );
  }

  private mark(inFlight: InFlightMessage): void {
    inFlight.state = 'received';
    this.window.forgetMessage(inFlight);
    this.marks.add(inFlight);
  }

  private onUndelivered(inFlight: InFlightMessage, sequence: number): void {
    if (inFlight.state === 'received' && !this.window.releases.has(inFlight.packetId))
      this.release(inFlight.packetId, { ackSubject: '', sequence }, inFlight.ackSubject);
  }

  private onMark(header: string, ackSubject: string, sequence: number): void {
    const { js, channel } = this.window.parts;
    const packetId = Number(lineValue(header, 'Nmqtt-PubRel'));
    const known = this.window.releases.get(packetId);
    if (known?.sequence === sequence) {
      // MQTT 5 repeats nothing on the same connection.
      if (known.isSent && !channel.v5) sendAck(channel, packetTypes.pubrel, packetId);
    } else if (known !== undefined || packetId === 0 || (packetId & 0xffff) !== packetId)
      js.tell(ackSubject);
    else this.release(packetId, { ackSubject, sequence }, lineValue(header, 'Nmqtt-Ack') ?? '');
  }

  private release(
    packetId: number,
    mark: { ackSubject: string; sequence: number },
    messageAck: string,
  ): void {
    const { js, channel, inFlightMessages, lasts } = this.window.parts;
    const named = this.inFlightOf(messageAck);
    const holder = inFlightMessages.byId.get(packetId);
    const isHolders = holder?.state === 'received' || holder?.begunSequence;
    const inFlight = named ?? (isHolders ? holder : undefined);
    const release = { ...mark, inFlight, isSent: false };
    this.window.releases.set(packetId, release);
    if (inFlight !== undefined) inFlight.state = 'received';
    const waits = named !== undefined && lasts;
    if (!waits && inFlight?.ackSubject) js.tell(inFlight.ackSubject);
    const send = (): void => {
      release.isSent = true;
      sendAck(channel, packetTypes.pubrel, packetId);
    };
    const onFailure = (error: unknown): void =>
      waits && this.inFlightOf(messageAck) === undefined ? send() : channel.fail(error);
    const removal = inFlight?.begunSequence && js.remove(streams.sessions, inFlight.begunSequence);
    this.last = Promise.all([waits ? js.acknowledge(messageAck) : removal, this.last])
      .then(send, onFailure)
      .catch((error: unknown) => channel.fail(error));
  }

  /** Of a consumer that the session still has. It is made if need be, so that a redelivery goes no further. */
  private inFlightOf(ackSubject: string): InFlightMessage | undefined {
    const bytes = Buffer.from(ackSubject, 'latin1');
    if (
      !ackSubject.startsWith('$JS.ACK.') ||
      !isSendable(ackSubject) ||
      !ack.parse(bytes, 0, bytes.length)
    )
      return undefined;
    const tokens = ackSubject.split('.');
    const consumer = tokens[tokens.length === 9 ? 3 : 5]!;
    const { inFlightMessages } = this.window.parts;
    const known = inFlightMessages.find(consumer, ack.sequence);
    if (known !== undefined || !this.subscriptions.hasConsumer(consumer)) return known;
    return Object.assign(inFlightMessages.add(consumer, ack.sequence), { ackSubject });
  }
}
