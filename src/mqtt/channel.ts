import { printable } from '../client/quote-subject.ts';
import type { Connection } from '../connection/connection.ts';
import type { MqttHost } from './mqtt-host.ts';
import { firstByteOf, packetName } from './wire/codes.ts';

/** The connection of one MQTT client, as its parts see it. */
export interface Channel {
  readonly host: MqttHost;
  readonly connection: Connection;
  readonly v5: boolean;
  /** No further packet is processed until `work` is done. If it rejects, the connection fails. */
  waitFor(work: Promise<unknown>): void;
  /** Logs the error and closes, but not in the middle of a delivery. */
  fail(error: unknown): void;
}

/** Hot: PUBACK, PUBREC, PUBREL or PUBCOMP. Only MQTT 5 has a reason. */
export function sendAck(
  { connection, v5 }: Channel,
  type: number,
  packetId: number,
  reason = 0,
): void {
  const out = connection.outbound;
  if (out.closed) return;
  if (out.limit - out.pos < 5) out.makeRoom(5);
  const length = v5 && reason !== 0 ? 3 : 2;
  out.view.setInt32(out.pos, (firstByteOf(type) << 24) | (length << 16) | packetId);
  out.buffer[out.pos + 4] = reason;
  out.pos += 2 + length;
  out.markDirty();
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
