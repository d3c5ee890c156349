/** Connects through a SOCKS5 proxy (RFC 1928, 1929), which looks up names itself. */
import type { Socket } from 'node:net';
import { connectByName } from '../../platform/sockets/connect-by-name.ts';
import type { HttpProxy } from './proxy-environment.ts';

const loginBytesMax = 255;
/** The library uses a timer of Node, which cannot wait longer. */
const timeoutMsMax = 2 ** 31 - 1;

export interface SocksTarget {
  readonly host: string;
  readonly port: number;
  readonly timeoutMs: number;
}

/** Resolves with the connection to the target; rejects with the reason, the socket destroyed. */
export async function dialSocks(proxy: HttpProxy, target: SocksTarget): Promise<Socket> {
  const { host, port, user: userId, password } = proxy;
  const { timeoutMs } = target;
  // The library would throw where nobody can catch it.
  if ([userId, password].some((text) => Buffer.byteLength(text) > loginBytesMax))
    throw new Error(`socks connect: a name or password has more than ${loginBytesMax} bytes`);
  const { SocksClient } = await import('./socks-client.ts');
  const socket = await connectByName({ host, port, timeoutMs });
  try {
    await SocksClient.createConnection({
      proxy: { type: 5, host, port, userId, password },
      command: 'connect',
      destination: target,
      existing_socket: socket,
      timeout: Math.min(Math.max(1, timeoutMs), timeoutMsMax),
    });
    return socket;
  } catch (error) {
    socket.destroy();
    // The library's error contains the password, so it is not kept as the cause.
    throw new Error(`socks connect: ${(error as Error).message}`);
  }
}
