/** The ways through proxies that the environment names. */
import type { RequestOptions } from 'node:http';
import type { Socket } from 'node:net';
import { joinHostPort } from '../../base/go-url.ts';
import { emptyTls } from '../../options/default-options.ts';
import { connectProxy, dialTunnel, type ProxyTarget, proxyLogin } from './http-tunnel.ts';
import type { HttpProxy } from './proxy-environment.ts';
import { dialSocks, type SocksTarget } from './socks.ts';

/** Opens the way to a place. Without `tunnel` an HTTP proxy is sent the request itself: see `askProxy`. */
export async function connectBehind(
  proxy: HttpProxy,
  place: SocksTarget,
  tunnel: boolean,
): Promise<Socket> {
  const { host, port, timeoutMs } = place;
  try {
    if (proxy.protocol.startsWith('socks5')) return await dialSocks(proxy, place);
    const target = proxyTarget(proxy);
    if (!tunnel) return (await connectProxy(target, timeoutMs)).resume();
    return await dialTunnel(target, joinHostPort(host, port), timeoutMs);
  } catch (error) {
    throw new Error(`proxyconnect tcp: ${(error as Error).message}`, { cause: error });
  }
}

function proxyTarget({ protocol, ...proxy }: HttpProxy): ProxyTarget {
  if (protocol !== 'http:' && protocol !== 'https:') {
    throw new Error(`unknown scheme ${protocol.slice(0, -1)}`);
  }
  return { ...proxy, tls: protocol === 'https:' ? emptyTls() : undefined };
}

/** What an HTTP proxy wants of a plain request: the whole URL, and perhaps a login. */
export function askProxy(
  proxy: HttpProxy,
  { href, protocol: scheme }: URL,
): Pick<RequestOptions, 'path'> & { headers: Record<string, string> } {
  if (scheme !== 'http:' || proxy.protocol.startsWith('socks5')) return { headers: {} };
  return { path: href, headers: proxyLogin(proxy) };
}
