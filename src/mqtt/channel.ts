import { printable } from '../client/quote-subject.ts';
import type { Connection } from '../connection/connection.ts';
import type { MqttHost } from './mqtt-host.ts';
import { firstByteOf, packetName, reasons, reasonText } from './wire/codes.ts';
import { encodeByte, encodeUint16 } from './wire/encode.ts';
import { encodeFitting, unlessEmpty } from './wire/fitting.ts';
import type { Properties } from './wire/properties.ts';

/** The connection of one MQTT client, as its parts see it. */
export interface Channel {
  readonly host: MqttHost;
  readonly connection: Connection;
  readonly v5: boolean;
  /** The properties of CONNECT. */
  readonly limits: Readonly<Properties>;
  /** No further packet is processed until `work` is done. If it rejects, the connection fails. */
  waitFor(work: Promise<unknown>): void;
  /** Logs the error and closes, but not in the middle of a delivery. */
  fail(error: unknown): void;
}

/** Runs `action` when the delivery that is running has ended. If it throws, the connection fails. */
export function afterDeliveryOn(channel: Channel, action: () => void): void {
  Promise.resolve()
    .then(action)
    .catch((error: unknown) => channel.fail(error));
}

/** False: it is larger than the client takes, and was not sent. See `encodeFitting`. */
export function sendFitting(
  { connection, limits, v5 }: Channel,
  type: number,
  properties: Readonly<Properties>,
  bodyOf: (properties: string) => string,
): boolean {
  const bytesMax = limits.maximumPacketSize ?? Number.POSITIVE_INFINITY;
  const packet = encodeFitting(type, properties, bytesMax, v5 ? bodyOf : () => bodyOf(''));
  if (packet !== undefined) connection.send(packet);
  return packet !== undefined;
}

/** The properties of an acknowledgement with this code: a failure has a text, unless the client wants none. */
export function explanationOf({ limits }: Channel, reason = 0): Properties {
  const isWanted = reason >= reasons.unspecified && limits.requestProblemInformation !== 0;
  return { reasonString: isWanted ? reasonText(reason) : undefined };
}

/** Hot: PUBACK, PUBREC, PUBREL or PUBCOMP. Only MQTT 5 has a reason. */
export function sendAck(channel: Channel, type: number, packetId: number, reason = 0): void {
  const { connection } = channel;
  const out = connection.outbound;
  if (out.closed) return;
  if (channel.v5 && reason !== 0) {
    const head = encodeUint16(packetId) + encodeByte(reason);
    sendFitting(channel, type, explanationOf(channel, reason), (rest) => head + unlessEmpty(rest));
  } else {
    if (out.limit - out.pos < 4) out.makeRoom(4);
    out.view.setInt32(out.pos, (firstByteOf(type) << 24) | (2 << 16) | packetId);
    out.pos += 4;
    out.markDirty();
  }
  if (connection.trace) connection.traceOut(packetName(type), `pi=${packetId}`);
}

/** A PUBLISH in the protocol trace. */
export function describePublish(
  topic: Buffer,
  flags: number,
  size: number,
  packetId: number,
): string {
  const facts = `dup=${(flags & 8) !== 0} QoS=${(flags >> 1) & 3} retain=${(flags & 1) !== 0} size=${size}`;
  return `${printable(topic.toString())} ${facts}${packetId === 0 ? '' : ` pi=${packetId}`}`;
}
