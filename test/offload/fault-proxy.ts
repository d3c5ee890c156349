/** An HTTP proxy on loopback that adds delays and faults. It passes the Host header on, so signatures stay valid. */
import { once } from 'node:events';
import * as http from 'node:http';
import type { Socket } from 'node:net';
import type { Cleanup } from '../conformance/spawned-server.ts';
import { pause } from '../patience.ts';
import {
  bodyOf,
  listenOnLoopback,
  type Reply,
  readRequest,
  type SeenRequest,
  sendReply,
} from './loopback.ts';

export interface FullReply extends Reply {
  readonly headers: http.IncomingHttpHeaders;
  readonly body: Buffer;
}

/** Its parts apply in this order. */
export interface Fault {
  /** The request is held until this resolves, even if the client has given up meanwhile. */
  readonly holdUntil?: Promise<unknown>;
  /** The proxy responds with this, and the server gets nothing. */
  readonly respond?: Reply;
  readonly alterRequest?: (request: SeenRequest) => SeenRequest;
  readonly alter?: (reply: FullReply) => Reply;
  /** The server handles the request. The client's connection is then closed, or stays silent. */
  readonly drop?: 'close' | 'hang';
  /** The connection is closed after this many bytes of the body. */
  readonly truncateAt?: number;
}

export function withFlippedByte<Message extends { readonly body: Buffer }>(
  message: Message,
): Message {
  const body = Buffer.from(message.body);
  body[body.length >> 1]! ^= 1;
  return { ...message, body };
}

export class FaultProxy {
  url = '';
  /** Added to every request. */
  delayMs = 0;
  /** Decides for the requests that `inject` has no fault for. */
  faultOf: (request: SeenRequest) => Fault | undefined = () => undefined;
  /** All requests so far, without their bodies. */
  readonly requests: Omit<SeenRequest, 'body'>[] = [];
  private readonly targetPort: number;
  private readonly injected: Fault[] = [];
  private readonly lastResponses = new Map<Socket, http.ServerResponse>();
  private readonly stale = new WeakSet<Socket>();

  private constructor(targetPort: number) {
    this.targetPort = targetPort;
  }

  /** `target` is the http URL of a server on 127.0.0.1. */
  static async start(t: Cleanup, target: string): Promise<FaultProxy> {
    const proxy = new FaultProxy(Number(new URL(target).port));
    const server = http.createServer({ keepAliveTimeout: 0 }, (request, response) => {
      proxy.serve(request, response).catch(() => response.destroy());
    });
    server.on('connection', (socket) =>
      socket.on('close', () => proxy.lastResponses.delete(socket)),
    );
    proxy.url = `http://127.0.0.1:${await listenOnLoopback(t, server)}`;
    return proxy;
  }

  /** The next requests get these faults, one each. */
  inject(...faults: Fault[]): void {
    this.injected.push(...faults);
  }

  /** Returns their number. With `unnoticed`, the client finds a connection closed only when it sends its next request on it. */
  closeIdleConnections(how: 'noticed' | 'unnoticed'): number {
    // The event 'finish' of a large response can come after the client has read all of it.
    const sockets = [...this.lastResponses].flatMap(([socket, last]) =>
      last.writableEnded ? [socket] : [],
    );
    for (const socket of sockets) {
      this.lastResponses.delete(socket);
      if (how === 'noticed') socket.destroy();
      else this.stale.add(socket);
    }
    return sockets.length;
  }

  private async serve(incoming: http.IncomingMessage, response: http.ServerResponse) {
    const { socket } = incoming;
    if (this.stale.has(socket)) return void socket.resetAndDestroy();
    this.lastResponses.set(socket, response);
    const request = await readRequest(incoming);
    this.requests.push({ method: request.method, url: request.url, headers: request.headers });
    const fault = this.injected.shift() ?? this.faultOf(request) ?? {};
    if (this.delayMs > 0) await pause(this.delayMs);
    await fault.holdUntil;
    if (fault.respond !== undefined) return sendReply(response, fault.respond);
    const reply = await this.forward(fault.alterRequest?.(request) ?? request);
    if (fault.drop === 'close') socket.destroy();
    if (fault.drop === undefined)
      sendReply(response, fault.alter?.(reply) ?? reply, fault.truncateAt);
  }

  private async forward({ method, url, headers, body }: SeenRequest): Promise<FullReply> {
    const target = { host: '127.0.0.1', port: this.targetPort, agent: false };
    const request = http.request({ ...target, method, path: url, headers }).end(body);
    // A server may close the connection after an early response.
    request.on('error', () => {});
    const [response] = (await once(request, 'response')) as [http.IncomingMessage];
    const { connection: _, 'keep-alive': __, ...passed } = response.headers;
    return { status: response.statusCode ?? 0, headers: passed, body: await bodyOf(response) };
  }
}
