/**
 * Hot: appends PUBLISH to a client's outbound buffer. Budget: no allocation for a message without properties.
 * Guarded by the bench rows of MQTT.
 */

import { earlyFlush } from '../../connection/outbound.ts';
import { type Channel, describePublish } from '../channel.ts';
import type { Message } from '../message/message.ts';
import { nothing } from '../message/msg-writer.ts';
import { isInstant, propertiesOfLines, secondsLeft } from '../message/property-lines.ts';
import { sparkplugKind, withTimestamp } from '../message/sparkplug.ts';
import { encodeProperties, type Properties } from '../wire/properties.ts';
import { Span } from '../wire/span.ts';
import { subjectToTopic, topicOfSubject } from '../wire/topic.ts';

/** The largest packet that MQTT can describe. */
export const packetBytesMax = 5 + 0xfff_ffff;
/** The first topics that a client gets have an alias, if it takes them. */
const aliasesMax = 64;
const aliasedBytesMax = 256;

const topic = new Span();

const varintSize = (value: number): number =>
  value < 0x80 ? 1 : Math.ceil((32 - Math.clz32(value)) / 7);

export class PublishWriter {
  private readonly channel: Channel;
  private readonly connectedMs: number;
  private readonly bytesMax: number;
  private readonly aliasesMax: number;
  private readonly aliases: Map<string, number> | undefined;
  /** Nothing is appended. */
  private isTrial = false;

  constructor(channel: Channel) {
    const { limits, host, connection } = channel;
    // The start of the connection is by the machine's clock, which may differ from the cluster's.
    this.connectedMs =
      connection.startMs + Math.round(host.expiryClock.nowMs() - host.clock.nowMs());
    this.channel = channel;
    this.bytesMax = Math.min(limits.maximumPacketSize ?? packetBytesMax, packetBytesMax);
    this.aliasesMax = Math.min(limits.topicAliasMaximum ?? 0, aliasesMax);
    this.aliases = this.aliasesMax === 0 ? undefined : new Map();
  }

  /** `flags` are those of the packet. False: the message has expired, has no topic, or is too large for the client. */
  write(message: Message, flags: number, packetId: number, subscriptionId: number): boolean {
    const { v5, host, connection } = this.channel;
    const { subject, lines, reply } = message;
    const expiry = lines === '' ? undefined : secondsLeft(lines, host.expiryClock);
    if (expiry === 0 && !isInstant(lines, packetId === 0 ? 0 : this.connectedMs)) return false;
    if (!subjectToTopic(subject, topic, v5)) return false;
    const kind = sparkplugKind(subject);
    const payload =
      kind === 'death' ? withTimestamp(message.payload, host.clock.nowMs()) : message.payload;
    const first = 0x30 | flags | (kind === 'certificate' && packetId === 0 ? 1 : 0);
    if (!v5) return this.append(first, packetId, '', payload);
    if (lines === '' && reply === '' && subscriptionId === 0 && this.aliases === undefined) {
      return this.append(first, packetId, '\0', payload);
    }
    const properties = propertiesOfLines(lines);
    properties.messageExpiry = expiry;
    properties.subscriptionId = subscriptionId || undefined;
    if (reply !== '') properties.responseTopic = topicOfSubject(reply);
    if (!this.isTrial) connection.responses?.onDelivered(reply);
    return (
      this.appendAliased(first, packetId, properties, payload) ||
      this.append(first, packetId, encodeProperties(properties), payload)
    );
  }

  /** Would `write` succeed, with QoS 1 or 2 and without an alias? */
  fits(message: Message, subscriptionId: number): boolean {
    this.isTrial = true;
    const fits = this.write(message, 0, 1, subscriptionId);
    this.isTrial = false;
    return fits;
  }

  private appendAliased(
    first: number,
    packetId: number,
    properties: Properties,
    payload: Span,
  ): boolean {
    const { aliases } = this;
    if (aliases === undefined || this.isTrial || topic.length > aliasedBytesMax) return false;
    const name = topic.text();
    const known = aliases.get(name);
    const topicAlias = known ?? aliases.size + 1;
    if (topicAlias > this.aliasesMax) return false;
    const encoded = encodeProperties({ ...properties, topicAlias });
    const isSent = this.append(
      first,
      packetId,
      encoded,
      payload,
      known === undefined ? topic : nothing,
    );
    if (isSent) aliases.set(name, topicAlias);
    return isSent;
  }

  private append(
    first: number,
    packetId: number,
    properties: string,
    payload: Span,
    name = topic,
  ): boolean {
    const { connection, host } = this.channel;
    const out = connection.outbound;
    let length = 2 + name.length + (packetId === 0 ? 0 : 2) + properties.length + payload.length;
    const size = 1 + varintSize(length) + length;
    if (size > this.bytesMax) return false;
    if (this.isTrial) return true;
    if (!out.closed && out.limit - out.pos < size) out.makeRoom(size);
    // It counts as sent, so that it is not acknowledged.
    if (out.closed) return true;
    const { buffer, view } = out;
    let at = out.pos;
    buffer[at++] = first;
    for (; length >= 0x80; length >>= 7) buffer[at++] = 0x80 | (length & 0x7f);
    buffer[at++] = length;
    view.setUint16(at, name.length);
    at = name.copyTo(out, at + 2);
    if (packetId !== 0) {
      view.setUint16(at, packetId);
      at += 2;
    }
    if (properties.length === 1) buffer[at++] = 0;
    else if (properties !== '') at += buffer.latin1Write(properties, at);
    out.pos = payload.copyTo(out, at);
    connection.outMsgs++;
    connection.outBytes += payload.length;
    connection.lastActivityMs = host.deliverer.nowMs;
    if (connection.trace)
      connection.traceOut(
        'PUBLISH',
        describePublish(topic.bytes(), first, payload.length, packetId),
      );
    out.markDirty();
    if (out.pos >= earlyFlush) out.flush();
    return true;
  }
}
