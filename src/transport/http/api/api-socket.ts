/** One connection of the HTTP API. It serves its requests one after the other, and knows by when its peer must do what. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Stream } from '../../../platform/network.ts';
import { Exchange, type ExchangeSocket } from './exchange.ts';
import { type DuplexEvents, type ReadPlace, StreamDuplex } from './stream-duplex.ts';

export const headBytesMax = 32 * 1024;
export const headTimeoutMs = 10_000;
export const bodyTimeoutMs = 30_000;
/** Clients are told a shorter time, so that they do not send a request while the server closes. */
export const idleTimeoutMs = 65_000;
/** Requests that wait behind the one that is being served. */
const pipelinedMax = 32;
const never = Number.POSITIVE_INFINITY;

export interface SocketOwner<Peer> {
  readonly readPlace: ReadPlace;
  readonly isDraining: boolean;
  nowMs(): number;
  serve(exchange: Exchange<Peer>): void;
  /** Its `bufferedBytes` have changed by so much. */
  onHeld(socket: ApiSocket<Peer>, change: number): void;
  onBusy(socket: ApiSocket<Peer>, isBusy: boolean): void;
  onStatus(status: number): void;
  onClosed(socket: ApiSocket<Peer>): void;
}

export class ApiSocket<Peer> implements DuplexEvents, ExchangeSocket<Peer> {
  readonly peer: Peer;
  readonly duplex: StreamDuplex;
  /** The bytes received that are not the body of a request with a valid login. */
  bufferedBytes = 0;
  /** By when the next head, or the body that is being read, must be complete. */
  readDeadlineMs: number;
  blockedSinceMs = never;
  /** It has been served, and nothing of a further request has arrived. */
  isIdle = false;
  current: Exchange<Peer> | undefined = undefined;
  private readonly owner: SocketOwner<Peer>;
  private readonly waiting: Exchange<Peer>[] = [];
  private isReadingBody = false;

  constructor(owner: SocketOwner<Peer>, stream: Stream, peer: Peer) {
    this.owner = owner;
    this.peer = peer;
    this.readDeadlineMs = owner.nowMs() + headTimeoutMs;
    this.duplex = new StreamDuplex(stream, owner.readPlace, this);
    this.duplex.once('close', () => this.destroy());
  }

  get isClosing(): boolean {
    return this.owner.isDraining;
  }

  onInput(count: number): void {
    if (this.isIdle) this.readDeadlineMs = this.owner.nowMs() + headTimeoutMs;
    this.isIdle = false;
    if (!this.isReadingBody) this.hold(this.bufferedBytes + count);
  }

  onBlocked(isBlocked: boolean): void {
    this.blockedSinceMs = isBlocked ? this.owner.nowMs() : never;
  }

  onRequest(request: IncomingMessage, response: ServerResponse): void {
    if (!this.duplex.writable) return;
    const exchange = new Exchange(this, request, response);
    if (this.current === undefined) this.serve(exchange);
    else if (this.waiting.push(exchange) > pipelinedMax) this.destroy();
  }

  private serve(exchange: Exchange<Peer>): void {
    this.current = exchange;
    this.isIdle = false;
    this.readDeadlineMs = never;
    this.owner.onBusy(this, true);
    this.owner.serve(exchange);
  }

  onBodyWanted(): void {
    this.isReadingBody = true;
    this.readDeadlineMs = this.owner.nowMs() + bodyTimeoutMs;
  }

  onBodyPaused(): void {
    this.isReadingBody = true;
    this.readDeadlineMs = never;
  }

  onBodyRead(): void {
    this.isReadingBody = false;
    this.readDeadlineMs = never;
  }

  onStatus(status: number): void {
    this.owner.onStatus(status);
    this.release();
  }

  onFinished(): void {
    this.current = undefined;
    if (!this.duplex.writable) return;
    const next = this.waiting.shift();
    if (next !== undefined) this.serve(next);
    else if (this.isClosing) this.duplex.end();
    else {
      this.isIdle = true;
      this.readDeadlineMs = this.owner.nowMs() + idleTimeoutMs;
      this.owner.onBusy(this, false);
    }
  }

  release(): void {
    this.hold(Math.min(this.bufferedBytes, this.waiting.length * headBytesMax));
  }

  private hold(bytes: number): void {
    const change = bytes - this.bufferedBytes;
    this.bufferedBytes = bytes;
    if (change !== 0) this.owner.onHeld(this, change);
  }

  /** Sends a complete response without node:http, if no other response has begun, and closes. */
  refuse(response: string): void {
    const { duplex, current } = this;
    if (current?.hasBegun === true || !duplex.writable || duplex.writableLength > 0) {
      this.destroy();
      return;
    }
    duplex.end(response);
    this.forget();
  }

  destroy(): void {
    this.duplex.destroy();
    this.forget();
    this.owner.onClosed(this);
  }

  private forget(): void {
    this.waiting.length = 0;
    this.hold(0);
    this.current?.abandon();
  }
}
