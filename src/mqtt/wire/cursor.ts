import { isUtf8 } from 'node:buffer';
import { malformed, protocolError } from './codes.ts';
import { Span } from './span.ts';

/** The most bytes of a string or of binary data. */
export const fieldMax = 0xffff;

/** May these bytes, given as latin1, be a string of MQTT? */
export function isMqttString(text: string): boolean {
  if (text.length > fieldMax || text.includes('\0')) return false;
  return !/[\x80-\xff]/.test(text) || isUtf8(Buffer.from(text, 'latin1'));
}

/** Hot: what is left of a packet. Reading past its end throws a Refusal that names the field. */
export class Cursor {
  readonly rest = new Span();
  /** The first byte of the next packet, if that has come too; else 0. */
  following = 0;

  get isAtEnd(): boolean {
    return this.rest.start === this.rest.end;
  }

  /** Returns where the skipped bytes begin. */
  skip(count: number, field: string): number {
    const { rest } = this;
    if (count > rest.length) throw malformed(`error reading ${field}: unexpected EOF`);
    rest.start += count;
    return rest.start - count;
  }

  byte(field: string): number {
    return this.rest.buffer[this.skip(1, field)]!;
  }

  uint16(field: string): number {
    return this.rest.view.getUint16(this.skip(2, field));
  }

  uint32(field: string): number {
    return this.rest.view.getUint32(this.skip(4, field));
  }

  varint(field: string): number {
    let value = 0;
    for (let shift = 0; shift < 28; shift += 7) {
      const byte = this.byte(field);
      if (byte === 0 && shift > 0) break;
      value |= (byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
    throw malformed(`error reading ${field}: malformed variable int`);
  }

  packetId(): number {
    const id = this.uint16('packet identifier');
    if (id === 0) throw protocolError('packet identifier cannot be 0');
    return id;
  }

  /** As latin1. */
  binary(field: string): string {
    const start = this.skip(this.uint16(field), field);
    return this.rest.buffer.latin1Slice(start, this.rest.start);
  }

  /** The bytes of its UTF-8, as latin1. */
  string(field: string): string {
    const text = this.binary(field);
    if (!isMqttString(text)) throw malformed(`invalid utf8 or null character in ${field}`);
    return text;
  }

  expectEnd(): void {
    if (!this.isAtEnd) throw malformed(`${this.rest.length} bytes after the end of the packet`);
  }
}
