/** Packets for tests, without the server's codec: `mqtt-packet` for sound ones, bytes by hand for the others. */
import { createHash } from 'node:crypto';
import {
  generate,
  type IConnectPacket,
  type Packet,
  parser,
  type QoS,
  writeToStream,
} from 'mqtt-packet';
import type { Json } from '../../replication/harness/js-client.ts';

// Else it prepares 65,536 buffers.
writeToStream.cacheNumbers = false;

export type Version = 4 | 5;
export const everyQos: readonly QoS[] = [0, 1, 2];

/** A number is a byte, a text (latin1) gets its length in front, a list is a block of properties, a buffer stays as it is. */
export type Part = number | string | Buffer | readonly Part[];

export function encodeLength(length: number): Buffer {
  if (length < 128) return Buffer.of(length);
  return Buffer.concat([Buffer.of((length & 127) | 128), encodeLength(length >> 7)]);
}

export function encodePart(part: Part): Buffer {
  if (typeof part === 'number') return Buffer.of(part);
  if (Buffer.isBuffer(part)) return part;
  if (typeof part === 'string')
    return Buffer.concat([Buffer.of(part.length >> 8, part.length), Buffer.from(part, 'latin1')]);
  const block = Buffer.concat(part.map(encodePart));
  return Buffer.concat([encodeLength(block.length), block]);
}

/** A packet of which only the remaining length is sure to be right. */
export const raw = (first: number, ...parts: Part[]): Buffer =>
  Buffer.concat([Buffer.of(first), encodePart(parts)]);

export interface Hello extends Omit<Partial<IConnectPacket>, 'password' | 'protocolVersion'> {
  readonly version?: Version;
  readonly password?: string;
}

/** Resumes this session, and keeps it, in either version. */
export const kept = (clientId: string, sessionExpiryInterval = 600): Hello => ({
  clientId,
  clean: false,
  properties: { sessionExpiryInterval },
});

let clientCount = 0;

export function encodeHello({ version = 4, password, ...rest }: Hello): Buffer {
  const secret = password === undefined ? {} : { password: Buffer.from(password) };
  return generate({
    cmd: 'connect',
    clientId: `d${++clientCount}`,
    protocolVersion: version,
    ...secret,
    ...rest,
  });
}

/** The members of all packets that a server sends. */
export interface Heard {
  readonly cmd: Packet['cmd'];
  readonly bytes: Buffer;
  readonly messageId: number;
  readonly topic: string;
  readonly payload: Buffer;
  readonly qos: QoS;
  readonly retain: boolean;
  readonly dup: boolean;
  readonly sessionPresent: boolean;
  readonly granted?: number[];
  /** Return code or reason code. */
  readonly code: number;
  readonly properties: Json;
}

/** The bytes of the first packet, if it is complete. */
export function firstPacket(bytes: Buffer): Buffer | undefined {
  let length = 0;
  for (let at = 1; at < bytes.length; at++) {
    length += (bytes[at]! & 127) * 128 ** (at - 1);
    if (bytes[at]! < 128)
      return at + length < bytes.length ? bytes.subarray(0, at + 1 + length) : undefined;
  }
  return undefined;
}

/** Throws if it is malformed. */
export function decodePacket(bytes: Buffer, protocolVersion: Version): Heard {
  let found: Json;
  let why = 'incomplete';
  parser({ protocolVersion })
    .on('packet', (packet) => (found = packet))
    .on('error', (error) => (why = error.message))
    .parse(bytes);
  if (found === undefined) throw new Error(`malformed (${why}): ${bytes.toString('hex', 0, 80)}`);
  const properties = { ...found.properties };
  if (properties.userProperties) properties.userProperties = { ...properties.userProperties };
  return { ...found, bytes, properties, code: found.reasonCode ?? found.returnCode ?? 0 };
}

/** `a/b=text q1 retain dup` for a message, `connack` or `puback 0x87` for others. */
export function lineOf({ cmd, topic, payload, qos, retain, dup, code, granted }: Heard): string {
  if (cmd === 'publish')
    return `${topic}=${payload} q${qos}${retain ? ' retain' : ''}${dup ? ' dup' : ''}`;
  const codes = granted ?? (code === 0 ? [] : [code]);
  return [cmd, ...codes.map((one) => `0x${one.toString(16).padStart(2, '0')}`)].join(' ');
}

/** What stands for a client id or a server's name in subjects and names. */
export function hashOf(name: string): string {
  const digits = '0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz';
  return [...createHash('sha256').update(name).digest().subarray(0, 8)]
    .map((byte) => digits[byte % 62])
    .join('');
}
