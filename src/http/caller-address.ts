/** The address of a caller behind the proxies in `trusted_proxies`. */
import { isAddress, isFromSource } from '../platform/sockets/source-networks.ts';
import type { HttpExchange, Peer } from './http-host.ts';

/**
 * Each proxy adds the address of its own peer to the end of `X-Forwarded-For`. So the list is read from its end, and only as long as
 * the writer of an entry is trusted. The caller may have written everything before that.
 */
export function callerOf({ peer, headers }: HttpExchange, trusted: readonly string[] = []): Peer {
  if (trusted.length === 0) return peer;
  let address = peer.remoteAddress;
  const entries = String(headers['x-forwarded-for'] ?? '').split(',');
  for (const entry of entries.reverse()) {
    const next = withoutPort(entry.trim());
    if (!isFromSource(trusted, address) || !isAddress(next)) break;
    address = next;
  }
  return address === peer.remoteAddress ? peer : { ...peer, remoteAddress: address };
}

/** Some load balancers add the port. A proxy that listens on both IP versions writes IPv4 addresses with a prefix. */
function withoutPort(entry: string): string {
  const [, inBrackets, plain] = /^(?:\[(.*)\]|([\d.]+))(?::\d+)?$/.exec(entry) ?? [];
  return (inBrackets ?? plain ?? entry).toLowerCase().replace(/^::ffff:(?=\d+\.)/, '');
}
