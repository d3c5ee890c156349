/** Connects through an HTTP proxy: CONNECT, and the bytes behind its answer are those of the target. */

import type * as net from 'node:net';
import type { TlsOptions } from '../../options/types.ts';
import { nodeTimers } from '../../platform/node/node-timers.ts';
import { connectByName } from '../../platform/sockets/connect-by-name.ts';

export interface ProxyTarget {
  readonly host: string;
  readonly port: number;
  /** Of an `https` proxy. */
  readonly tls: TlsOptions | undefined;
  readonly user: string;
  readonly password: string;
}

const answerBytesMax = 8192;

/** The header by which somebody logs in at a proxy; none without a user. */
export function proxyLogin({
  user,
  password,
}: Pick<ProxyTarget, 'user' | 'password'>): Record<string, string> {
  if (user === '') return {};
  const login = Buffer.from(`${user}:${password}`, 'utf8').toString('base64');
  return { 'Proxy-Authorization': `Basic ${login}` };
}

/** `target` is `host:port`. Resolves with a paused socket; rejects with the reason, the socket destroyed. */
export async function dialTunnel(
  proxy: ProxyTarget,
  target: string,
  timeoutMs: number,
): Promise<net.Socket> {
  const socket = await connectProxy(proxy, timeoutMs);
  const proof = Object.entries(proxyLogin(proxy)).map(([name, value]) => `${name}: ${value}\r\n`);
  socket.write(
    `CONNECT ${target} HTTP/1.1\r\nHost: ${target}\r\nUser-Agent: tnatsd\r\n${proof.join('')}\r\n`,
  );
  const status = await readStatus(socket, timeoutMs);
  if (/^HTTP\/1\.[01] 200\b/.test(status)) return socket;
  socket.destroy();
  throw new Error(`proxy CONNECT failed: ${status.replace(/^HTTP\/\S+ /, '')}`);
}

/** Connected, and secured where the proxy wants it; paused then. */
export async function connectProxy(proxy: ProxyTarget, timeoutMs: number): Promise<net.Socket> {
  const { host, port } = proxy;
  const socket = await connectByName({ host, port, timeoutMs }).catch((error: Error) => {
    throw new Error(`failed to connect to proxy: ${error.message}`, { cause: error });
  });
  if (proxy.tls === undefined) return socket;
  const { buildTlsClient } = await import('../tls/tls-context.ts');
  const { connectSecure } = await import('../tls/tls-dial.ts');
  const options = { ...buildTlsClient(proxy.tls), socket, serverName: host };
  try {
    return (await connectSecure(options, timeoutMs)).pause();
  } catch (error) {
    const { message } = error as Error;
    throw new Error(`proxy TLS handshake failed: ${message}`, { cause: error });
  }
}

/** The first line of the answer; what stands behind its head goes back into the socket. */
function readStatus(socket: net.Socket, timeoutMs: number): Promise<string> {
  return new Promise((resolve, reject) => {
    let seen = Buffer.alloc(0);
    const end = (): void => {
      timer.clear();
      socket.off('readable', read).off('close', closed).off('error', fail);
    };
    const fail = (error: Error): void => {
      end();
      socket.on('error', () => {});
      socket.destroy();
      reject(new Error(`failed to read proxy response: ${error.message}`, { cause: error }));
    };
    const closed = (): void => fail(new Error('unexpected EOF'));
    const timer = nodeTimers.after(timeoutMs, () => fail(new Error('i/o timeout')));
    const read = (): void => {
      const chunk = socket.read() as Buffer | null;
      if (chunk === null) return;
      seen = Buffer.concat([seen, chunk]);
      const at = seen.indexOf('\r\n\r\n');
      if (at < 0) {
        if (seen.length > answerBytesMax) fail(new Error('the response is too long'));
        return;
      }
      end();
      socket.pause();
      if (seen.length > at + 4) socket.unshift(seen.subarray(at + 4));
      resolve(seen.latin1Slice(0, seen.indexOf('\r\n')));
    };
    socket.on('readable', read).on('close', closed).on('error', fail);
  });
}
