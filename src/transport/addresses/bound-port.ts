/**
 * A port that is taken before anybody listens there: connections are refused as if nobody had it, and whoever else wants it is told that
 * it is in use.
 */
import type * as net from 'node:net';
import {
  type BoundHandle,
  bindHandle,
  canBind,
  listenOn,
} from '../../platform/sockets/bound-handle.ts';
import { listenAddress } from './listen-address.ts';

const portMax = 65_535;

export class BoundPort {
  private handle: BoundHandle | undefined;

  constructor(handle: BoundHandle) {
    this.handle = handle;
  }

  listen(server: net.Server, backlog: number): void {
    const { handle } = this;
    this.handle = undefined;
    if (handle !== undefined) listenOn(server, handle, backlog);
  }

  close(): void {
    this.handle?.close();
    this.handle = undefined;
  }
}

/** Rejects as `listen` does; undefined where it cannot be known before. */
export async function bindPort(host: string, port: number): Promise<BoundPort | undefined> {
  if (!canBind()) return undefined;
  checkPort(port);
  const all = host === '' || host === '0.0.0.0';
  const { address, family } = all ? { address: '::', family: 6 } : await listenAddress(host);
  let found = bindHandle(address, port, family);
  // Machines without IPv6 refuse `::`.
  if (all && typeof found === 'string' && found !== 'EADDRINUSE' && found !== 'EACCES') {
    found = bindHandle('0.0.0.0', port, 4);
  }
  if (typeof found === 'string') throw listenProblem(found);
  return new BoundPort(found);
}

/** Throws as `listen` does. */
export function checkPort(port: number): void {
  if (port < 0 || port > portMax) throw listenProblem('ERR_SOCKET_BAD_PORT');
}

export function listenProblem(code: string): NodeJS.ErrnoException {
  return Object.assign(new Error(`listen ${code}`), { code, syscall: 'listen' });
}

export interface ListenAddress {
  readonly host: string;
  readonly port: number;
  /** A PROXY header may come first on every connection. */
  readonly expectsProxy?: boolean;
  /** No port is opened. The listener gets its sockets through `adopt`. */
  readonly adopts?: boolean;
  /** The result of `bind` for this address. */
  readonly bound?: BoundPort | undefined;
  /** Reports why connections are lost before they are accepted. It is not called for each of them. */
  readonly onTrouble?: ((reason: string) => void) | undefined;
}

/** Why a port cannot be opened, in Go's words, by Node's error code. */
export const bindReasons = new Map([
  ['EADDRINUSE', 'bind: address already in use'],
  ['EACCES', 'bind: permission denied'],
  ['EADDRNOTAVAIL', 'bind: cannot assign requested address'],
]);
