/**
 * Speaks HTTP/1.1 on streams that one of the server's ordinary listeners has accepted. So TLS, OCSP, reloads of certificates and I/O
 * workers are the same as on every other port, and node:http only parses requests and frames responses.
 *
 * It bounds what a peer can cost before it has logged in: the number of connections, the time for a request, and the bytes that all
 * of them hold together. At a limit, the connection that has waited longest is closed, because honest clients do not wait long.
 */
import {
  createServer,
  type IncomingMessage,
  type Server,
  type ServerResponse,
  STATUS_CODES,
} from 'node:http';
import type { Clock, Timer, Timers } from '../../../platform/clock.ts';
import type { Stream } from '../../../platform/network.ts';
import { ApiSocket, headBytesMax, idleTimeoutMs, type SocketOwner } from './api-socket.ts';
import type { Exchange } from './exchange.ts';
import type { ReadPlace } from './stream-duplex.ts';

export interface ApiServerParts<Peer> {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly timers: Pick<Timers, 'after'>;
  readonly readPlace: ReadPlace;
  /** 0: a write may take any time. */
  writeDeadlineMs(): number;
  serve(exchange: Exchange<Peer>): void;
}

export const heldBytesMax = 32 * 1024 * 1024;
const headerCountMax = 256;
const sweepMs = 500;

export class ApiServer<Peer> implements SocketOwner<Peer> {
  readonly readPlace: ReadPlace;
  readonly responses = new Map<number, number>();
  droppedCount = 0;
  isDraining = false;
  private readonly parts: ApiServerParts<Peer>;
  private readonly http: Server;
  /** By their duplex, which is what node:http knows. */
  private readonly sockets = new Map<object, ApiSocket<Peer>>();
  /** These two are in the order in which their members began to wait. */
  private readonly withoutRequest = new Set<ApiSocket<Peer>>();
  private readonly holding = new Set<ApiSocket<Peer>>();
  private bufferedBytes = 0;
  private sweep: Timer | undefined;

  constructor(parts: ApiServerParts<Peer>) {
    this.parts = parts;
    this.readPlace = parts.readPlace;
    const onRequest = (request: IncomingMessage, response: ServerResponse): void => {
      const socket = this.sockets.get(request.socket);
      if (request.rawHeaders.length < 2 * headerCountMax) socket?.onRequest(request, response);
      else socket?.refuse(this.refusal(431, 'the request has too many headers'));
    };
    const settings = {
      maxHeaderSize: headBytesMax,
      keepAliveTimeout: idleTimeoutMs - 5000,
      insecureHTTPParser: false,
      requireHostHeader: false,
    };
    this.http = createServer(settings, onRequest).on('checkContinue', onRequest);
    this.http.maxHeadersCount = headerCountMax;
    this.http.on('clientError', (error, duplex) => this.onMalformed(error, duplex));
  }

  get size(): number {
    return this.sockets.size;
  }

  nowMs(): number {
    return this.parts.clock.monotonicMs();
  }

  /** Returns a function that closes the connection. */
  adopt(stream: Stream, peer: Peer): () => void {
    const socket = new ApiSocket(this, stream, peer);
    this.sockets.set(socket.duplex, socket);
    this.withoutRequest.add(socket);
    this.sweep ??= this.parts.timers.after(sweepMs, () => this.checkDeadlines());
    this.http.emit('connection', socket.duplex);
    socket.duplex.reuseParsedChunks();
    return () => socket.destroy();
  }

  /** Closes the connection that has been without a request for longest. False if all are being served. */
  dropOldest(): boolean {
    const [oldest] = this.withoutRequest;
    if (oldest !== undefined) this.drop(oldest);
    return oldest !== undefined;
  }

  closeWhere(isUnwelcome: (peer: Peer) => boolean): void {
    for (const socket of [...this.sockets.values()]) if (isUnwelcome(socket.peer)) socket.destroy();
  }

  /** From now on, every connection is closed after its response. */
  drain(): void {
    this.isDraining = true;
    for (const socket of [...this.withoutRequest]) socket.destroy();
  }

  /** A complete response, for a connection that is closed behind it. */
  refusal(status: number, description: string): string {
    this.onStatus(status);
    const body = JSON.stringify({ error: { code: status, description } });
    const headers = `Content-Type: application/json\r\nContent-Length: ${body.length}\r\nConnection: close`;
    return `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\n${headers}\r\n\r\n${body}`;
  }

  private onMalformed({ code }: NodeJS.ErrnoException, duplex: object): void {
    const socket = this.sockets.get(duplex);
    if (socket === undefined || socket.duplex.writableEnded) return;
    if (code === 'HPE_HEADER_OVERFLOW')
      socket.refuse(this.refusal(431, `the URL and headers exceed ${headBytesMax} bytes`));
    else socket.refuse(this.refusal(400, 'the request is not valid HTTP/1.1'));
  }

  private checkDeadlines(): void {
    const nowMs = this.nowMs();
    const writeMs = this.parts.writeDeadlineMs() || Number.POSITIVE_INFINITY;
    for (const socket of this.sockets.values()) {
      if (nowMs - socket.blockedSinceMs > Math.max(writeMs, socket.current?.writeMsMin ?? 0)) {
        if (socket.current !== undefined) socket.current.wasTooSlow = true;
        this.drop(socket);
      } else if (nowMs > socket.readDeadlineMs) this.expire(socket);
    }
    this.sweep =
      this.size === 0 ? undefined : this.parts.timers.after(sweepMs, () => this.checkDeadlines());
  }

  private expire(socket: ApiSocket<Peer>): void {
    if (socket.isIdle) socket.destroy();
    else if (socket.bufferedBytes === 0 && socket.current === undefined) this.drop(socket);
    else {
      this.droppedCount++;
      socket.refuse(this.refusal(408, 'the request did not arrive in time'));
    }
  }

  private drop(socket: ApiSocket<Peer>): void {
    this.droppedCount++;
    socket.destroy();
  }

  // ---- SocketOwner ----

  serve(exchange: Exchange<Peer>): void {
    this.parts.serve(exchange);
  }

  onHeld(socket: ApiSocket<Peer>, change: number): void {
    this.bufferedBytes += change;
    if (socket.bufferedBytes === 0) this.holding.delete(socket);
    else this.holding.add(socket);
    if (change < 0 || this.bufferedBytes <= heldBytesMax) return;
    for (const oldest of this.holding) {
      this.drop(oldest);
      if (this.bufferedBytes <= heldBytesMax) return;
    }
  }

  onBusy(socket: ApiSocket<Peer>, isBusy: boolean): void {
    if (isBusy) this.withoutRequest.delete(socket);
    else this.withoutRequest.add(socket);
  }

  onStatus(status: number): void {
    this.responses.set(status, (this.responses.get(status) ?? 0) + 1);
  }

  onClosed(socket: ApiSocket<Peer>): void {
    this.sockets.delete(socket.duplex);
    this.withoutRequest.delete(socket);
    if (this.size > 0) return;
    this.sweep?.clear();
    this.sweep = undefined;
  }
}
