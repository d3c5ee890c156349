/**
 * Hot: cuts what arrives into packets, where it lies. Budget: no allocation per packet. Guarded by the bench rows
 * of MQTT. A packet is judged by its first byte and its length before any of it is kept, and what is kept grows with
 * the bytes that came, not with the length that they announce.
 */

import { giveBackMemory } from '../../base/reused-memory.ts';
import type { ReadBuffer } from '../../wire/client-parser.ts';
import { malformed } from './codes.ts';
import { Cursor } from './cursor.ts';
import { type Bytes, borrowBytes, noBytes, Span, slack } from './span.ts';

export interface PacketTarget {
  /** MQTT 5 wants a length in the fewest bytes. */
  readonly v5: boolean;
  /** False: what follows is kept until `resume`. */
  readonly takesPackets: boolean;
  /**
   * Throws to refuse a packet of `size` bytes, `length` of them behind the fixed header. False: it is a PUBLISH that is
   * dropped while it arrives. May be asked repeatedly.
   */
  validatePacket(first: number, size: number, length: number): boolean;
  /** Asked once a packet can be processed. False: `takesPackets` is false now, and the packet is offered again afterwards. */
  admitsPacket?(first: number, length: number): boolean;
  /** Gets the beginning of a PUBLISH that is dropped. Returns what to call when all of it has arrived. */
  beginDrop(first: number, head: Cursor, length: number): () => void;
  /** The cursor is valid until this returns. */
  processPacket(first: number, body: Cursor): void;
}

/** The longest topic with its length, and a packet identifier. */
const publishHeadBytes = 65_539;

/** In the shape of all other bytes here, which keeps the code that reads them fast. */
let readArea = noBytes;

export class Framer {
  private readonly target: PacketTarget;
  private readonly cursor = new Cursor();
  private readonly held = new Span();
  private dropping: { leftBytes: number; readonly onEnd: () => void } | undefined = undefined;

  constructor(target: PacketTarget) {
    this.target = target;
  }

  get bufferedBytes(): number {
    return this.held.length;
  }

  /** `count` bytes stand in the read area. Throws what the target throws. */
  parse(area: ReadBuffer, count: number): void {
    const { held } = this;
    const end = area.headroom + count;
    if (held.length > area.headroom) {
      this.keep(area, area.headroom, end);
      this.resume();
      return;
    }
    if (readArea.buffer !== area.buffer) readArea = Span.over(area);
    const start = area.headroom - held.length;
    if (held.length > 0) {
      held.buffer.copy(area.buffer, start, held.start, held.end);
      this.hold(noBytes, 0);
    }
    const rest = this.cut(readArea, start, end);
    if (rest < end) this.keep(area, rest, end);
  }

  /** Goes on with what was kept. */
  resume(): void {
    const { held } = this;
    held.start = this.cut(held, held.start, held.end);
    this.cursor.rest.set(noBytes, 0, 0);
    if (held.length === 0) this.hold(noBytes, 0);
  }

  private hold(bytes: Bytes, length: number): void {
    giveBackMemory(this.held.buffer);
    this.held.set(bytes, 0, length);
  }

  /** Returns where the first packet begins that was not processed. */
  private cut(bytes: Bytes, start: number, end: number): number {
    const { target, cursor } = this;
    const { buffer } = bytes;
    let at = this.dropping === undefined ? start : this.skip(start, end);
    while (at < end && target.takesPackets) {
      let body = at + 1;
      let length = 0;
      for (let shift = 0, byte = 0x80; byte >= 0x80; shift += 7) {
        if (shift === 28) throw malformed('malformed variable int');
        if (body === end) return at;
        byte = buffer[body++]!;
        if (byte === 0 && shift > 0 && target.v5) throw malformed('malformed variable int');
        length |= (byte & 0x7f) << shift;
      }
      const first = buffer[at]!;
      if (!target.validatePacket(first, body - at + length, length)) {
        const headEnd = body + Math.min(length, publishHeadBytes);
        if (headEnd > end || target.admitsPacket?.(first, length) === false) break;
        cursor.rest.set(bytes, body, headEnd);
        this.dropping = { leftBytes: length, onEnd: target.beginDrop(first, cursor, length) };
        at = this.skip(body, end);
        continue;
      }
      if (body + length > end || target.admitsPacket?.(first, length) === false) break;
      at = body + length;
      cursor.rest.set(bytes, body, at);
      cursor.following = at < end ? buffer[at]! : 0;
      target.processPacket(first, cursor);
    }
    return at;
  }

  /** Returns where the packet that is being dropped ends, or `end`. */
  private skip(start: number, end: number): number {
    const dropping = this.dropping!;
    const count = Math.min(dropping.leftBytes, end - start);
    dropping.leftBytes -= count;
    if (dropping.leftBytes === 0) {
      this.dropping = undefined;
      dropping.onEnd();
    }
    return start + count;
  }

  private keep(from: ReadBuffer, start: number, end: number): void {
    const { held } = this;
    if (held.end + end - start + slack > held.buffer.length) {
      const larger = borrowBytes(2 * held.length + end - start);
      this.hold(larger, held.copyTo(larger, 0));
    }
    held.end += from.buffer.copy(held.buffer, held.end, start, end);
  }
}
