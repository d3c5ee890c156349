import { isIP } from 'node:net';
import { lookUp, preferredAddress } from '../../platform/sockets/look-up.ts';

export interface ListenAddress {
  readonly address: string;
  readonly family: number;
}

/**
 * Where a listener on this host listens. A name may have several addresses: as Go's net.Listen, the first of IPv4 counts, else the first.
 * Clients that were told 127.0.0.1 find a server on localhost, in whatever order the hosts file has it.
 */
export async function listenAddress(host: string): Promise<ListenAddress> {
  const given = isIP(host);
  if (given !== 0) return { address: host, family: given };
  return preferredAddress(await lookUp(host)) ?? { address: host, family: 4 };
}
