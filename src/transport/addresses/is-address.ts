import { isIP } from 'node:net';

/** The host is an IP address, not a name. */
export function isAddress(host: string): boolean {
  return isIP(host) !== 0;
}
