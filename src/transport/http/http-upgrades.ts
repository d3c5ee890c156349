/** Requests to an HTTP listener that become connections of another protocol. */
import { IncomingMessage, type Server } from 'node:http';
import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import type { Stream } from '../../platform/network.ts';
import { LateStream } from '../tcp.ts';
import { describeTls, type TlsDescription } from '../tls/tls-context.ts';
import type { HttpRequestHead } from '../websocket/http-head.ts';

export interface HttpUpgrades {
  /** Requests for other paths, and those with a body, are answered as if they asked for no upgrade. */
  takes(path: string): boolean;
  /** Nothing is answered yet, and the stream is not read before `resume`. */
  onUpgrade(
    request: HttpRequestHead,
    stream: Stream,
    tls: TlsDescription | undefined,
    closed: Promise<void>,
  ): void;
}

/** They count among the connections of the listener, and must leave room for health probes. */
export const upgradedMax = 128;

const pathOf = (target = ''): string => target.split('?', 1)[0]!;

/** No upgrade has one. For a request that does, Node 26 would pass a stream of its own in the place of the socket. */
function hasBody({ headers }: IncomingMessage): boolean {
  return headers['transfer-encoding'] !== undefined || Number(headers['content-length'] ?? 0) !== 0;
}

/**
 * For the option `IncomingMessage` of a server. Once somebody listens for upgrades, Node hands over every request with
 * an `Upgrade` header, and some HTTP clients offer `h2c` in each. Node decides by the property `upgrade`.
 */
export function requestClassFor(upgrades: HttpUpgrades): typeof IncomingMessage {
  const asking = new WeakSet<IncomingMessage>();
  return class extends IncomingMessage {
    get upgrade(): boolean {
      if (!asking.has(this)) return false;
      return this.method === 'CONNECT' || (upgrades.takes(pathOf(this.url)) && !hasBody(this));
    }

    set upgrade(asks: boolean) {
      if (asks) asking.add(this);
      else asking.delete(this);
    }
  };
}

/** Returns what cuts the upgraded connections: the server has forgotten them, but waits for them when it closes. */
export function serveUpgrades(server: Server, upgrades: HttpUpgrades): () => void {
  const sockets = new Set<Socket>();
  server.on('upgrade', (request: IncomingMessage, socket: Socket, early: Buffer) => {
    // Nobody may speak before the answer.
    if (early.length > 0 || sockets.size >= upgradedMax) {
      socket.destroy();
      return;
    }
    sockets.add(socket);
    socket.once('close', () => sockets.delete(socket));
    socket.setTimeout(0);
    const tls = 'encrypted' in socket ? describeTls(socket as TLSSocket) : undefined;
    const closed = new Promise<void>((resolve) => socket.once('close', () => resolve()));
    upgrades.onUpgrade(headOf(request), new LateStream(socket), tls, closed);
  });
  return () => {
    for (const socket of sockets) socket.destroy();
  };
}

function headOf(request: IncomingMessage): HttpRequestHead {
  const { method = '', url: target = '', headersDistinct, httpVersionMinor: minor } = request;
  const path = pathOf(target);
  const headers = new Map<string, string[]>();
  for (const [name, values = []] of Object.entries(headersDistinct)) {
    const canonical = name.replace(/(?<=^|-)[a-z]/g, (letter) => letter.toUpperCase());
    headers.set(canonical, values);
  }
  const host = request.headers.host ?? '';
  return { method, target, path, query: target.slice(path.length + 1), host, minor, headers };
}
