/** Packets and their fields as latin1 text, which a connection sends as it is. */

import { firstByteOf } from './codes.ts';

export const encodeByte = (value: number): string => String.fromCharCode(value);
export const encodeUint16 = (value: number): string =>
  String.fromCharCode(value >>> 8, value & 0xff);
export const encodeUint32 = (value: number): string =>
  encodeUint16(value >>> 16) + encodeUint16(value & 0xffff);
export const encodeField = (text: string): string => encodeUint16(text.length) + text;

export function encodeVarint(value: number): string {
  if (value < 0x80) return encodeByte(value);
  return encodeByte(0x80 | (value % 0x80)) + encodeVarint(Math.floor(value / 0x80));
}

export function encodePacket(type: number, body: string): string {
  return encodeByte(firstByteOf(type)) + encodeVarint(body.length) + body;
}

/** Of a whole packet of this server's making that begins at `start`. */
export function packetEnd(buffer: Buffer, start: number): number {
  let at = start + 1;
  let length = 0;
  for (let shift = 0, byte = 0x80; byte >= 0x80; shift += 7) {
    byte = buffer[at++]!;
    length |= (byte & 0x7f) << shift;
  }
  return at + length;
}
