/** The real network of a server: TCP listeners, and TLS on top when it is configured. */

import type * as net from 'node:net';
import type { TlsOptions } from '../options/types.ts';
import type { HttpClient, HttpSender } from '../platform/http-client.ts';
import type { Listener, Stream } from '../platform/network.ts';
import { nodeTimers } from '../platform/node/node-timers.ts';
import { noteAccept } from './accept-streak.ts';
import { type BoundPort, bindPort, type ListenAddress } from './addresses/bound-port.ts';
import { ownAddresses } from './addresses/own-addresses.ts';
import { type DialledSocket, type DialTarget, dial, resolveHost } from './dial.ts';
import type { BlockOcsp } from './ocsp/ocsp.ts';
import { readProxyHeader } from './proxy/read-proxy-header.ts';
import { readArea } from './read-area.ts';
import { acceptStream, LateStream, listenTcp, type SocketStream } from './tcp.ts';
import { TlsLoadError } from './tls/tls-load-error.ts';
import type { TlsState } from './tls/tls-state.ts';

/** Settings of the security layer, loaded lazily so that a plain server does not pay for it. */
export interface SecureLayer {
  /** Configured suites and curves that this runtime does not have. */
  readonly missing: readonly string[];
  upgrade(
    socket: net.Socket,
    timeoutMs: number,
    first: boolean,
  ): Promise<{ stream: Stream; state: TlsState }>;
}

/** One accepted socket, which may still become a TLS connection. */
class AcceptedSocket {
  readonly stream: SocketStream;
  private readonly socket: net.Socket;
  private readonly secure: SecureLayer | undefined;

  constructor(socket: net.Socket, secure: SecureLayer | undefined, expectsProxy: boolean) {
    this.socket = socket;
    this.secure = secure;
    // A socket that may be upgraded must not be read directly: what is peeked goes back into it.
    this.stream =
      secure === undefined && !expectsProxy ? acceptStream(socket) : new LateStream(socket);
  }

  peek(timeoutMs: number): Promise<number | undefined> {
    const { socket } = this;
    return new Promise((resolve) => {
      const done = (byte: number | undefined): void => {
        timer.clear();
        socket.off('readable', onReadable);
        socket.off('close', onClose);
        resolve(byte);
      };
      const onClose = (): void => done(undefined);
      const onReadable = (): void => {
        const chunk = socket.read() as Buffer | null;
        if (chunk === null || chunk.length === 0) return;
        socket.unshift(chunk);
        done(chunk[0]);
      };
      const timer = nodeTimers.after(timeoutMs, () => done(undefined));
      socket.on('readable', onReadable);
      socket.on('close', onClose);
    });
  }

  async readProxyHeader(): ReturnType<typeof readProxyHeader> {
    const header = await this.alone(readProxyHeader(this.socket));
    // Its end may have come with the last byte of the header, while nobody listened.
    if (this.socket.readableEnded) this.stream.handler.onClose(undefined);
    return header;
  }

  upgrade(timeoutMs: number, first = false): Promise<{ stream: Stream; state: TlsState }> {
    const layer = this.secure;
    if (layer === undefined) return Promise.reject(new Error('TLS is not configured'));
    return this.alone(layer.upgrade(this.socket, timeoutMs, first));
  }

  /** While it lasts, this tells how the socket ended, and not the stream below it. */
  private alone<T>(work: Promise<T>): Promise<T> {
    const { handler } = this.stream;
    this.stream.handler = { onBytes() {}, onDrain() {}, onClose() {} };
    return work.finally(() => {
      this.stream.handler = handler;
    });
  }
}

/** A listener whose certificates may be exchanged while it listens. */
export interface SecuredListener extends Listener {
  readonly missing: readonly string[];
  prepareTls(tls: TlsOptions | undefined): Promise<{ missing: readonly string[]; use(): void }>;
}

class NodeListener implements SecuredListener {
  readonly host: string;
  readonly port: number;
  private readonly listener: Listener;
  private readonly secure: { layer: SecureLayer | undefined };
  private readonly ocspOf: OcspOf | undefined;
  readonly adopt: (socket: object) => void;

  constructor(
    listener: Listener,
    secure: { layer: SecureLayer | undefined },
    ocspOf: OcspOf | undefined,
    accept: (socket: net.Socket) => void,
  ) {
    this.adopt = (socket) => accept(socket as net.Socket);
    this.listener = listener;
    this.host = listener.host;
    this.port = listener.port;
    this.secure = secure;
    this.ocspOf = ocspOf;
  }

  get missing(): readonly string[] {
    return this.secure.layer?.missing ?? [];
  }

  async prepareTls(
    tls: TlsOptions | undefined,
  ): Promise<{ missing: readonly string[]; use(): void }> {
    const layer = await loadSecureLayer(tls, this.ocspOf);
    return {
      missing: layer?.missing ?? [],
      use: () => {
        this.secure.layer = layer;
      },
    };
  }

  close(): void {
    this.listener.close();
  }
}

export class NodeNetwork {
  readonly addresses = ownAddresses;
  readonly readBuffer = readArea;
  /** On Windows, Node cannot send a socket to a worker thread. */
  readonly listenForSockets = process.platform === 'win32' ? undefined : listenTcp;
  /** Set before anything listens. */
  ocspOf: OcspOf | undefined;

  /** Rejects in nats-server's words when a certificate or key cannot be used. */
  async openHttp(tls: TlsOptions | undefined): Promise<HttpClient & HttpSender> {
    const { NodeHttpClient } = await import('./http/http-client.ts');
    return new NodeHttpClient(tls, tls && this.ocspOf?.(tls));
  }

  async dial(target: DialTarget): Promise<DialledSocket> {
    const dialled = await dial(target);
    dialled.ocspOf = this.ocspOf;
    return dialled;
  }

  resolve(host: string): Promise<readonly string[]> {
    return resolveHost(host);
  }

  bind(host: string, port: number): Promise<BoundPort | undefined> {
    return bindPort(host, port);
  }

  async listen(
    where: ListenAddress,
    tls: TlsOptions | undefined,
    onAccept: (accepted: AcceptedSocket) => void,
  ): Promise<SecuredListener> {
    const secure = { layer: await this.loadTls(tls) };
    const accept = (socket: net.Socket): void => {
      noteAccept();
      socket.on('error', () => {});
      onAccept(new AcceptedSocket(socket, secure.layer, where.expectsProxy === true));
    };
    const { host, port, adopts } = where;
    const listener = adopts ? { host, port, close() {} } : await listenTcp(where, accept);
    return new NodeListener(listener, secure, this.ocspOf, accept);
  }

  /** Rejects with TlsLoadError. */
  protected loadTls(tls: TlsOptions | undefined): Promise<SecureLayer | undefined> {
    return loadSecureLayer(tls, this.ocspOf);
  }
}

/** What OCSP does in the handshakes of a tls block. */
type OcspOf = (tls: TlsOptions) => BlockOcsp | undefined;

async function loadSecureLayer(
  tls: TlsOptions | undefined,
  ocspOf: OcspOf | undefined,
): Promise<SecureLayer | undefined> {
  if (tls === undefined) return undefined;
  const { createSecureLayer } = await import('./tls/tls-upgrade.ts');
  try {
    return createSecureLayer(tls, ocspOf?.(tls));
  } catch (error) {
    throw new TlsLoadError(error as Error);
  }
}
