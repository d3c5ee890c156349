/**
 * How a server reaches the outside: the parts of the network that the composition takes as
 * parameters, so that the simulator runs the same composition on its own.
 */

import type { TlsOptions } from '../options/types.ts';
import type { HttpClient, HttpSender } from '../platform/http-client.ts';
import type { Listener, Stream } from '../platform/network.ts';
import type { BoundPort, ListenAddress } from '../transport/addresses/bound-port.ts';
import type { DialTarget } from '../transport/dial.ts';
import type { listenHttp } from '../transport/http/http-listener.ts';
import type { BlockOcsp } from '../transport/ocsp/ocsp.ts';
import type { ProxySource } from '../transport/proxy/proxy-protocol.ts';
import type { TlsState } from './connection.ts';

/** An accepted connection before anybody reads it. */
export interface Accepted {
  /** The stream in the clear. Not reading yet. */
  readonly stream: Stream;
  /**
   * Waits for the first bytes without consuming them: resolves with the first byte, or undefined
   * when none came in time or the peer left.
   */
  peek(timeoutMs: number): Promise<number | undefined>;
  /**
   * Reads the header of a proxy, and nothing behind it. Rejects with ProxyProtocolError. Absent where
   * no proxy can be; else only on a listener that expects them.
   */
  readProxyHeader?(): Promise<{
    readonly found: boolean;
    readonly source: ProxySource | undefined;
  }>;
  /**
   * Becomes the server side of a TLS connection; what peek saw is part of the handshake. `first`: no
   * byte was sent in the clear before.
   */
  upgrade(timeoutMs: number, first?: boolean): Promise<{ stream: Stream; state: TlsState }>;
}

/** A stream on which nothing is left to negotiate. `why` is the error of an upgrade. */
export function negotiated(stream: Stream, why: string): Accepted {
  return {
    stream,
    peek: () => Promise.resolve(undefined),
    upgrade: () => Promise.reject(new Error(why)),
  };
}

export type { DialTarget };

/** A connection to another server before anybody reads it. */
export interface Dialled {
  /** The stream in the clear. Not reading yet. */
  readonly stream: Stream;
  /**
   * Becomes the client side of a TLS connection; `serverName` is what the certificate must be for. What
   * was read before is not part of it.
   */
  upgrade(
    tls: TlsOptions,
    serverName: string,
    timeoutMs: number,
  ): Promise<{ stream: Stream; state: TlsState }>;
}

export interface ServerNetwork {
  /** Connects to another server; rejects with the system's error. Absent where there is none. */
  dial?(target: DialTarget): Promise<Dialled>;
  /** The addresses of a host name; rejects with the system's error. */
  resolve?(host: string): Promise<readonly string[]>;
  /** The addresses at which others can reach this machine. */
  addresses?(): readonly string[];
  /** Asked for each tls block that is loaded; the server sets it, a network without OCSP ignores it. */
  ocspOf?: ((tls: TlsOptions) => BlockOcsp | undefined) | undefined;
  /** For monitoring; absent: a real listener. */
  listenHttp?: typeof listenHttp;
  /** Where a `resolver: URL(…)` can be asked; rejects when the certificates cannot be used. */
  openHttp?(tls: TlsOptions | undefined): Promise<HttpClient & HttpSender>;
  /** Where streams deliver (see transport/read-area.ts). */
  readonly readBuffer: {
    readonly buffer: Buffer;
    readonly view: DataView;
    readonly headroom: number;
    readonly capacity: number;
  };
  /**
   * Binds an address without listening yet. Rejects like `listen`. It is absent, or resolves with undefined, where that
   * cannot be done in advance.
   */
  bind?(host: string, port: number): Promise<BoundPort | undefined>;
  /**
   * Listens; port 0 picks one. `onAccept` gets every connection. With `tls`, the certificates are loaded first. Rejects
   * with TlsLoadError, in nats-server's words, if they are invalid, and with the system's error if the address is not
   * available.
   */
  listen(
    where: ListenAddress,
    tls: TlsOptions | undefined,
    onAccept: (accepted: Accepted) => void,
  ): Promise<ServerListener>;
  /** Listens, and hands out sockets that can be sent to another thread. Undefined where the runtime cannot send them. */
  readonly listenForSockets?:
    | ((where: ListenAddress, onSocket: (socket: object) => void) => Promise<Listener>)
    | undefined;
  /** One entry for each I/O worker. */
  workerLoads?(): readonly WorkerLoad[];
  /** Names the I/O workers that are stuck. Undefined: there are none. */
  workerError?(): string | undefined;
  /** The last step of a shutdown. Nothing that was written before it is lost. */
  close?(): Promise<void>;
}

export interface WorkerLoad {
  /** How long its event loop has been at work since it started. */
  readonly busyMs: number;
  readonly connections: number;
}

export type { ListenAddress };

/** One listener with certificates, authorities and session keys of its own. */
export interface ServerListener extends Listener {
  /** Configured suites and curves that are not available here. */
  readonly missing: readonly string[];
  /**
   * Loads other certificates, or the same files again; rejects as `listen` does and changes nothing.
   * They count for connections accepted after `use()`; undefined: they stay in the clear.
   */
  prepareTls(tls: TlsOptions | undefined): Promise<PreparedTls>;
  /** Takes a socket from `listenForSockets` as if this listener had accepted it. */
  adopt?(socket: object): void;
}

/** Loaded, and not in use yet: so that a reload can be refused as long as nothing has changed. */
export interface PreparedTls {
  readonly missing: readonly string[];
  use(): void;
}

/** `refuses`: the machine is reached, and nothing listens. `silent`: it is not reached, or the connection is closed at once. */
export type PortState = 'answers' | 'refuses' | 'silent';
