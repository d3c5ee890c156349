/** Connects to other servers: plain sockets read straight into the read area, others may become TLS. */

import * as net from 'node:net';
import { joinHostPort } from '../base/go-url.ts';
import type { TlsOptions } from '../options/types.ts';
import type { Stream } from '../platform/network.ts';
import { connectByName } from '../platform/sockets/connect-by-name.ts';
import { lookUp } from '../platform/sockets/look-up.ts';
import type { BlockOcsp } from './ocsp/ocsp.ts';
import type { ProxyTarget } from './proxy/http-tunnel.ts';
import { LateStream, PlainStream, readInto, type SocketStream } from './tcp.ts';
import type { TlsState } from './tls/tls-state.ts';

export interface DialTarget {
  /** A name or an address. */
  readonly host: string;
  readonly port: number;
  readonly timeoutMs: number;
  /** The connection may become a TLS connection: it must not be read before that is known. */
  readonly mayUpgrade: boolean;
  /** An HTTP proxy to connect through. */
  readonly proxy?: ProxyTarget | undefined;
}

export async function resolveHost(host: string): Promise<readonly string[]> {
  if (net.isIP(host) !== 0) return [host];
  const found = await lookUp(host);
  return found.map(({ address }) => address);
}

/** As dialTcp, through a proxy when one is given. */
export async function dial(options: DialTarget): Promise<DialledSocket> {
  const { host, port, proxy, timeoutMs } = options;
  if (proxy === undefined) return dialTcp(options);
  const { dialTunnel } = await import('./proxy/http-tunnel.ts');
  const socket = await dialTunnel(proxy, joinHostPort(host, port), timeoutMs);
  return new DialledSocket(socket, new LateStream(socket));
}

/** Resolves with a connected stream that does not read yet; rejects in Go's words. */
export async function dialTcp(options: DialTarget): Promise<DialledSocket> {
  const { host, port, timeoutMs, mayUpgrade } = options;
  let stream: SocketStream | undefined;
  const onread = readInto(() => stream);
  const open = (address: string): net.Socket => {
    const where = { host: address, port, noDelay: true };
    const socket = net.connect(mayUpgrade ? where : { ...where, onread });
    return socket.once('connect', () => {
      socket.pause();
      stream = mayUpgrade ? new LateStream(socket) : new PlainStream(socket);
    });
  };
  const socket = await connectByName({ host, port, timeoutMs, open }).catch((error: Error) => {
    throw dialError(host, port, error);
  });
  return new DialledSocket(socket, stream!);
}

function dialError(host: string, port: number, cause: NodeJS.ErrnoException): Error {
  const reasons: Record<string, string> = {
    ECONNREFUSED: 'connect: connection refused',
    ETIMEDOUT: 'i/o timeout',
    EHOSTUNREACH: 'connect: no route to host',
    ENETUNREACH: 'connect: network is unreachable',
    ENOTFOUND: `lookup ${host}: no such host`,
  };
  const reason = reasons[cause.code ?? ''] ?? cause.message;
  return new Error(`dial tcp ${joinHostPort(host, port)}: ${reason}`, { cause });
}

export class DialledSocket {
  readonly stream: SocketStream;
  private readonly socket: net.Socket;
  /** Tells what OCSP does in the handshakes of a tls block. */
  ocspOf: ((tls: TlsOptions) => BlockOcsp | undefined) | undefined;

  constructor(socket: net.Socket, stream: SocketStream) {
    this.socket = socket;
    this.stream = stream;
  }

  /** Rejects with the reason; the socket is gone then. */
  async upgrade(
    options: TlsOptions,
    serverName: string,
    timeoutMs: number,
  ): Promise<{ stream: Stream; state: TlsState }> {
    const { secureDialled } = await import('./tls/tls-upgrade.ts');
    // From now on the TLS stream reports data and the close, so the handler of the plain socket must get no more events.
    this.stream.handler = { onBytes() {}, onDrain() {}, onClose() {} };
    return secureDialled(this.socket, options, {
      serverName,
      timeoutMs,
      ocsp: this.ocspOf?.(options),
    });
  }
}
