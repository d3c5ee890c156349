/** Presents a `Stream` as the Duplex that node:http reads requests from and writes responses to. */
import { Duplex } from 'node:stream';
import { copyToMemory, giveBackMemory, takeMemory } from '../../../base/reused-memory.ts';
import type { Stream } from '../../../platform/network.ts';

export interface DuplexEvents {
  /** So many bytes are about to be parsed. The listener may destroy the duplex instead. */
  onInput(count: number): void;
  /** The peer has not taken all of a write, or has now. */
  onBlocked(isBlocked: boolean): void;
}

/** Where streams put the bytes that they have read. */
export interface ReadPlace {
  readonly buffer: Buffer;
  readonly headroom: number;
}

export class StreamDuplex extends Duplex {
  private readonly stream: Stream;
  private readonly events: DuplexEvents;
  private isReading = false;
  private hasEnded = false;
  private afterDrain: (() => void) | undefined = undefined;

  constructor(stream: Stream, place: ReadPlace, events: DuplexEvents) {
    // It must not read ahead while node:http has paused it.
    super({ readableHighWaterMark: 1 });
    this.stream = stream;
    this.events = events;
    stream.handler = {
      onBytes: (count) => this.onBytes(place, count),
      onDrain: () => this.onDrain(),
      onClose: () => this.destroy(),
    };
  }

  /** Call it after node:http has begun to listen. Its parser copies what it keeps, so it is done with a chunk by the next listener's turn. */
  reuseParsedChunks(): void {
    this.on('data', giveBackMemory);
  }

  private onBytes({ buffer, headroom }: ReadPlace, count: number): void {
    const chunk = takeMemory(count);
    buffer.copy(chunk, 0, headroom, headroom + count);
    this.events.onInput(count);
    if (this.destroyed || this.push(chunk) || this.destroyed) return;
    this.isReading = false;
    this.stream.pause();
  }

  private onDrain(): void {
    const { afterDrain } = this;
    if (afterDrain === undefined) return;
    this.afterDrain = undefined;
    this.events.onBlocked(false);
    afterDrain();
  }

  override _read(): void {
    if (this.isReading) return;
    this.isReading = true;
    this.stream.resume();
  }

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    if (chunk.length === 0 || this.stream.write(chunk, 0, chunk.length)) {
      done();
      return;
    }
    this.afterDrain = done;
    this.events.onBlocked(true);
  }

  override _writev(chunks: { chunk: Buffer }[], done: () => void): void {
    const joined = copyToMemory(chunks.map(({ chunk }) => chunk));
    this._write(joined, '', () => {
      giveBackMemory(joined);
      done();
    });
  }

  override _final(done: () => void): void {
    this.hasEnded = true;
    this.stream.end();
    done();
    this.destroy();
  }

  override _destroy(_error: Error | null, done: () => void): void {
    if (!this.hasEnded) this.stream.destroy();
    done();
  }
}
