/**
 * Addresses in two steps: taken first, listened on later. Node has no public call for this; its `net.Server` does the same, and both
 * steps are within reach. The second one by itself also spares a start node:cluster, which `server.listen` loads, a tenth of what it costs.
 */
import * as net from 'node:net';
import { getSystemErrorName } from 'node:util';

export interface BoundHandle {
  close(): void;
}

interface Handle extends BoundHandle {
  /** Tells of an address in use; `bind` keeps that for later. */
  getsockname?(name: object): number;
}

/** The path of a Unix socket has port and family -1. */
type Bind = (address: string, port: number, family: number) => Handle | number;
type Listen = (this: net.Server, address: null, port: -1, family: -1, backlog: number) => void;

const { _createServerHandle: bind } = net as unknown as { _createServerHandle?: Bind };

/** False: a version of Node that does it another way, or a worker of node:cluster, whose addresses are those of its parent. */
export function canBind(): boolean {
  if (bind === undefined || process.send === undefined) return bind !== undefined;
  const cluster = process.getBuiltinModule('node:cluster') as unknown as { isWorker: boolean };
  return !cluster.isWorker;
}

/** The handle, or the name of the error. */
export function bindHandle(address: string, port = -1, family = -1): BoundHandle | string {
  const handle = bind?.(address, port, family) ?? 0;
  if (typeof handle === 'number') return getSystemErrorName(handle);
  const error = port < 0 ? 0 : (handle.getsockname?.({}) ?? 0);
  if (error === 0) return handle;
  handle.close();
  return getSystemErrorName(error);
}

/** From then on the address is the server's. */
export function listenOn(server: net.Server, handle: BoundHandle, backlog: number): void {
  const { _listen2: listen } = server as unknown as { _listen2?: Listen };
  if (listen === undefined) server.listen({ _handle: handle }, backlog);
  else {
    Object.assign(server, { _handle: handle });
    listen.call(server, null, -1, -1, backlog);
  }
}
