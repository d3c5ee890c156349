/**
 * A Stream whose bytes travel compressed over another Stream: links between servers, once both sides agreed
 * (cluster/compression.ts). Each `write`, which is one flush of the connection, becomes one whole frame stream of
 * S2: identifier, then chunks. What is read above is the protocol as if there were no frames; lines and messages
 * run across them.
 *
 * Reading. Chunks are decoded one at a time and handed up through the read area, so that nothing is held but
 * one chunk. A chunk that claims more than `chunkBytesMax` ends the link. When the reader above pauses, or
 * much was decoded in one turn, the rest waits for a turn of long work.
 *
 * Writing. Limits and deadlines count plain bytes, so what is pending is told in these.
 *
 * With I/O workers the work moves to the socket's thread; see movable-layer.ts.
 */

import { giveBackMemory } from '../base/reused-memory.ts';
import { S2Error } from '../codec/s2-block.ts';
import { encodeLinkStream, type S2Mode, S2StreamDecoder } from '../codec/s2-stream.ts';
import type { Stream, StreamHandler } from '../platform/network.ts';
import type { ReadTarget } from '../platform/read-target.ts';
import { guardStream, shareFaults } from '../platform/stream-fault.ts';
import type { Turns } from '../platform/work-turns.ts';
import { type LayerHost, layerHostOf } from './movable-layer.ts';

const idle: StreamHandler = { onBytes() {}, onDrain() {}, onClose() {} };
/** Decoded bytes after which others get their turn. */
const decodedPerTurn = 128 * 1024;
/** The most that a chunk may hold, decoded or not, as in the Go implementation. */
const chunkBytesMax = 4 * 1024 * 1024;

/** Up to where bytes were written: as the protocol counts them, and as they travel. */
interface Mark {
  readonly plain: number;
  readonly wire: number;
}

export class S2Link implements Stream, StreamHandler {
  handler: StreamHandler = idle;
  onReleased: (() => void) | undefined = undefined;
  onFault: ((error: unknown) => void) | undefined = undefined;
  /** How what is written from now on is compressed. */
  mode: S2Mode;
  private readonly below: Stream;
  private readonly area: ReadTarget;
  private readonly turns: Turns;
  private readonly decoder = new S2StreamDecoder(() => {});
  private paused = false;
  private waits = false;
  private reading = false;
  private closed = false;
  private endBelow: { error: Error | undefined } | undefined;
  private decodedInTurn = 0;
  /** What is decoded, and not yet handed up. */
  private rest: Buffer | undefined = undefined;
  /** What is written so far, and the writes that may not have left: `marks[0]` is the end of what has. */
  private written: Mark;
  private marks: Mark[];
  /** What the stream below still writes from. */
  private readonly lent: Buffer[] = [];
  private readonly host: LayerHost | undefined;
  /** The mode that the host uses, once the compression has moved there. */
  private movedMode: S2Mode | undefined = undefined;

  constructor(below: Stream, area: ReadTarget, turns: Turns, mode: S2Mode) {
    this.below = below;
    this.host = layerHostOf(below);
    this.area = area;
    this.turns = turns;
    this.mode = mode;
    this.decoder.chunkBytesMax = chunkBytesMax;
    const pending = below.pendingBytes;
    this.written = { plain: pending, wire: pending };
    this.marks = [{ plain: 0, wire: 0 }, this.written];
    this.handler = below.handler;
    below.handler = this;
    shareFaults(below, this);
    below.onReleased = () => this.onReleased?.();
  }

  get remoteAddress(): string {
    return this.below.remoteAddress;
  }

  get remotePort(): number {
    return this.below.remotePort;
  }

  get localAddress(): string {
    return this.below.localAddress;
  }

  get localPort(): number {
    return this.below.localPort;
  }

  /** Before the other side has shown who it is, it may not make us hold or decode much at once. */
  limitChunks(bytes: number | undefined): void {
    this.decoder.chunkBytesMax = bytes ?? chunkBytesMax;
  }

  // ---- reading ----

  onBytes(count: number): void {
    if (this.movedMode !== undefined) {
      this.handler.onBytes(count);
      return;
    }
    const { buffer, headroom } = this.area;
    this.feed(buffer.subarray(headroom, headroom + count));
    if (this.host === undefined || !this.mayMove) return;
    this.movedMode = this.mode;
    this.host.moveLayer({ kind: 's2', mode: this.mode });
  }

  private get mayMove(): boolean {
    const { decoder } = this;
    const isIdle = !this.waits && decoder.isBetweenChunks && this.below.pendingBytes === 0;
    return isIdle && !this.closed && decoder.chunkBytesMax === chunkBytesMax;
  }

  /** Bytes that came behind the line that switched, or by the stream below. */
  feed(bytes: Buffer): void {
    if (this.closed || bytes.length === 0) return;
    // What is decoded goes where these bytes may stand.
    this.decoder.feedCopy(bytes);
    this.decodedInTurn = 0;
    if (!this.waits) this.read();
  }

  private read(): void {
    this.reading = true;
    try {
      while (!this.closed) {
        const enough = this.paused || this.decodedInTurn >= decodedPerTurn;
        if (enough && (this.rest !== undefined || this.decoder.isHolding)) {
          this.wait();
          return;
        }
        const part = this.rest ?? this.decoder.next();
        if (part === undefined) break;
        this.deliver(part);
      }
    } catch (error) {
      if (!(error instanceof S2Error)) throw error;
      this.fail(error);
    } finally {
      this.reading = false;
    }
    if (this.endBelow !== undefined && !this.closed) this.handler.onClose(this.endBelow.error);
  }

  private deliver(part: Buffer): void {
    const { buffer, headroom, capacity } = this.area;
    const count = part.copy(buffer, headroom, 0, Math.min(part.length, capacity));
    this.rest = count < part.length ? part.subarray(count) : undefined;
    if (this.rest === undefined) this.decoder.release(part);
    this.decodedInTurn += count;
    if (count > 0) this.handler.onBytes(count);
  }

  private wait(): void {
    this.waits = true;
    this.below.pause();
    if (!this.paused) this.goOnLater();
  }

  private goOnLater(): void {
    void this.turns.next().then(() => {
      if (!this.waits || this.paused || this.closed) return;
      this.waits = false;
      this.decodedInTurn = 0;
      guardStream(this, () => this.read());
      if (!this.waits && !this.paused && !this.closed) this.below.resume();
    });
  }

  private fail(error: Error): void {
    const { handler } = this;
    this.stop();
    this.below.destroy();
    handler.onClose(error);
  }

  pause(): void {
    this.paused = true;
    this.below.pause();
  }

  resume(): void {
    this.paused = false;
    if (this.waits) this.goOnLater();
    else this.below.resume();
  }

  // ---- writing ----

  write(buffer: Buffer, start: number, end: number): boolean {
    if (this.closed || start === end) return true;
    if (this.movedMode !== undefined) {
      if (this.movedMode !== this.mode) this.host?.updateLayer({ mode: this.mode });
      this.movedMode = this.mode;
      return this.below.write(buffer, start, end);
    }
    const stream = encodeLinkStream(buffer.subarray(start, end), this.mode);
    const { plain, wire } = this.written;
    this.written = { plain: plain + end - start, wire: wire + stream.length };
    if (this.below.write(stream, 0, stream.length)) {
      this.marks = [this.written];
      giveBackMemory(stream);
      return true;
    }
    this.lent.push(stream);
    this.marks.push(this.written);
    return false;
  }

  get pendingBytes(): number {
    return this.plainOf(this.below.pendingBytes);
  }

  get unsentBytes(): number {
    return this.plainOf(this.below.unsentBytes ?? this.below.pendingBytes);
  }

  /** How many plain bytes the last `wire` ones below stand for; a write that left in part counts in part. */
  private plainOf(wire: number): number {
    const { written, marks } = this;
    if (wire === 0 || this.movedMode !== undefined) return wire;
    const taken = written.wire - wire;
    let i = marks.length - 1;
    while (i > 0 && marks[i]!.wire > taken) i--;
    const [from, to] = [marks[i]!, marks[i + 1]];
    if (to === undefined || to.wire === from.wire) return written.plain - from.plain;
    const part = Math.max(0, taken - from.wire) / (to.wire - from.wire);
    return Math.ceil(written.plain - from.plain - part * (to.plain - from.plain));
  }

  onDrain(): void {
    for (const stream of this.lent.splice(0)) giveBackMemory(stream);
    this.marks = [this.written];
    this.handler.onDrain();
  }

  // ---- the end ----

  onClose(error: Error | undefined): void {
    if (this.closed) return;
    // What waits is read before.
    if (this.waits || this.reading) this.endBelow = { error };
    else this.handler.onClose(error);
  }

  end(): void {
    if (this.closed) return;
    this.stop();
    this.below.end();
  }

  destroy(): void {
    this.stop();
    this.below.destroy();
  }

  private stop(): void {
    this.closed = true;
    this.handler = idle;
  }
}
