/** Hot: an I/O worker's side of one stream. It copies bytes between the socket and the channel, within the two windows. */
import { type OutBuffer, returnBuffer, takeBuffer } from '../connection/out-buffer.ts';
import type { Scheduler, Timer, Timers } from '../platform/clock.ts';
import type { Stream, StreamHandler } from '../platform/network.ts';
import type { ReadTarget } from '../platform/read-target.ts';
import { guardStream } from '../platform/stream-fault.ts';
import type { Calls } from '../platform/threads/calls.ts';
import type { Channel } from '../platform/threads/channel.ts';
import { copyShared } from '../platform/threads/ring.ts';
import type { LayerSettings, LayerUpdate } from '../transport/movable-layer.ts';
import { encodeError } from './errors.ts';
import { HostedLayer } from './hosted-layer.ts';
import { frames, type MainFunctions, type StreamEvent, sendCredit } from './protocol.ts';
import type { WorkerSizes } from './sizes.ts';

export interface HostedStreamParts {
  readonly channel: Channel;
  readonly calls: Calls<MainFunctions>;
  readonly area: ReadTarget;
  readonly scheduler: Scheduler;
  readonly timers: Timers;
  readonly sizes: WorkerSizes;
  forget(id: number): void;
}

/** How long a peer may take to read the rest of an ended stream. */
export const lingerMs = 60_000;

interface Piece {
  readonly memory: OutBuffer;
  length: number;
}

export class HostedStream implements StreamHandler {
  readonly id: number;
  private readonly parts: HostedStreamParts;
  private stream: Stream;
  private layer: HostedLayer | undefined = undefined;
  private isMoving = false;
  private closedWith: { error: Error | undefined } | undefined = undefined;
  private isReleased = false;
  private isEnded = false;
  private linger: Timer | undefined = undefined;

  private started = false;
  private isReading = false;
  private window: number;
  private inFlight = 0;
  private waitsForSpace = false;

  /** The pieces that the stream is still writing, and those that have accumulated since. */
  private lent: Piece[] = [];
  private gathered: Piece[] = [];
  private uncredited = 0;

  constructor(parts: HostedStreamParts, id: number, stream: Stream) {
    this.parts = parts;
    this.id = id;
    this.window = parts.sizes.inbound.first;
    this.stream = stream;
    this.attach(stream);
  }

  private attach(stream: Stream): void {
    this.stream = stream;
    stream.handler = this;
    stream.onFault = (error) => this.report({ kind: 'fault', error: encodeError(error) });
    stream.onReleased = () => this.onReleased();
  }

  private report(event: StreamEvent): void {
    this.parts.calls.notify('streamEvent', this.id, event);
  }

  onFrame(type: number, bytes: Buffer, start: number, end: number): void {
    try {
      if (type === frames.data) this.write(bytes, start, end);
      else if (type === frames.credit) this.onCredit(bytes.readInt32LE(start));
      else if (type === frames.start) this.start();
      else if (type === frames.end) this.end();
      else if (type === frames.destroy) this.destroy();
      else if (type === frames.unread) this.layer?.unread(bytes.subarray(start, end));
      else this.startLayer();
    } catch (error) {
      this.report({ kind: 'fault', error: encodeError(error) });
    }
  }

  // ---- reading ----

  private start(): void {
    this.started = true;
    // The main thread may still respond to what the peer sent before it closed its side.
    this.stream.allowHalfOpen?.();
    this.updateReading();
  }

  onBytes(count: number): void {
    const { channel, area } = this.parts;
    channel.sendSplit(frames.data, this.id, area.buffer, area.headroom, area.headroom + count);
    this.inFlight += count;
    if (this.inFlight >= this.window || channel.isFull) this.updateReading();
  }

  private onCredit(bytes: number): void {
    this.inFlight -= bytes;
    this.window = Math.min(2 * this.window, this.parts.sizes.inbound.max);
    this.updateReading();
  }

  private updateReading(): void {
    if (this.isEnded) return;
    const { channel } = this.parts;
    const isWanted = this.started && !this.isMoving && this.inFlight < this.window;
    if (isWanted && channel.isFull) this.waitForSpace();
    const mayRead = isWanted && !channel.isFull;
    if (mayRead === this.isReading) return;
    this.isReading = mayRead;
    if (mayRead) this.stream.resume();
    else this.stream.pause();
  }

  private waitForSpace(): void {
    if (this.waitsForSpace) return;
    this.waitsForSpace = true;
    this.parts.channel.whenSpace(() => {
      this.waitsForSpace = false;
      guardStream(this.stream, () => this.updateReading());
    });
  }

  onClose(error: Error | undefined): void {
    this.closedWith = { error };
    this.report({ kind: 'closed', error: error && encodeError(error) });
  }

  // ---- writing ----

  /** True: it holds no bytes that the operating system has not taken. */
  get isFlushed(): boolean {
    return this.lent.length === 0;
  }

  /** The ring's memory is used again at once, so a stream that may keep the bytes needs a copy. */
  private write(bytes: Buffer, start: number, end: number): void {
    const length = end - start;
    let piece = this.gathered.at(-1);
    if (piece === undefined || piece.length + length > piece.memory.capacity) {
      piece = { memory: takeBuffer(length, piece !== undefined), length: 0 };
      this.gathered.push(piece);
    }
    copyShared(piece.memory.buffer, piece.length, bytes, start, end);
    piece.length += length;
    this.writeGathered();
  }

  /** It usually stops at a piece that the stream keeps, so that the main thread sees a slow reader's progress piece by piece. */
  private writeGathered(all = false): void {
    while (this.gathered.length > 0 && (all || this.lent.length === 0)) {
      const piece = this.gathered.shift()!;
      if (this.stream.write(piece.memory.buffer, 0, piece.length)) this.onWritten(piece);
      else this.lent.push(piece);
    }
  }

  private onWritten({ memory, length }: Piece): void {
    returnBuffer(memory);
    this.uncredited += length;
    if (this.uncredited < this.parts.sizes.outbound.creditAfter) return;
    sendCredit(this.parts.channel, this.id, this.uncredited);
    this.uncredited = 0;
  }

  onDrain(): void {
    for (const piece of this.lent.splice(0)) this.onWritten(piece);
    this.writeGathered();
  }

  // ---- TLS and layers ----

  /** `handshake` makes a secured stream of the socket. That stream is not read before the next `start`. */
  async secure<Result extends { stream: Stream }>(
    handshake: () => Promise<Result>,
  ): Promise<Result> {
    this.started = false;
    this.updateReading();
    this.writeGathered(true);
    const plain = this.stream;
    const result = await handshake();
    if (this.isEnded) {
      result.stream.destroy();
      throw new Error('EOF');
    }
    plain.handler = { onBytes() {}, onDrain() {}, onClose() {} };
    plain.onReleased = undefined;
    this.attach(result.stream);
    this.inFlight = 0;
    // The peer has answered the handshake, so it has all that was written in the clear.
    this.onDrain();
    return result;
  }

  /** Writes pass the layer from now on. Reading waits for the bytes that were sent to the main thread meanwhile. */
  moveLayer(settings: LayerSettings): void {
    this.isMoving = true;
    this.updateReading();
    this.writeGathered(true);
    const report = (event: StreamEvent): void => this.report(event);
    this.layer = new HostedLayer(this.stream, settings, this.parts, report, this.closedWith);
    this.attach(this.layer.stream);
    this.report({ kind: 'layerMoved' });
  }

  private startLayer(): void {
    this.isMoving = false;
    this.isReading = true;
    this.layer?.start();
    this.updateReading();
  }

  updateLayer(update: LayerUpdate): void {
    this.layer?.update(update);
  }

  // ---- the end ----

  private end(): void {
    this.isEnded = true;
    this.writeGathered(true);
    this.stream.end();
    if (this.isReleased) this.parts.forget(this.id);
    else this.linger = this.parts.timers.after(lingerMs, () => this.destroy());
  }

  private destroy(): void {
    this.isEnded = true;
    this.linger?.clear();
    this.parts.forget(this.id);
    for (const { memory } of this.gathered.splice(0)) returnBuffer(memory);
    this.stream.destroy();
  }

  private onReleased(): void {
    this.isReleased = true;
    for (const piece of [...this.lent.splice(0), ...this.gathered.splice(0)]) this.onWritten(piece);
    if (!this.isEnded) return;
    this.linger?.clear();
    this.parts.forget(this.id);
  }
}
