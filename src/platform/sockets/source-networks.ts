/**
 * Networks that a caller may come from. As in Go's `net`, an address has no zone, an IPv4-mapped IPv6 address is that IPv4 address,
 * and no IPv6 network contains an IPv4 address.
 */
import { BlockList, type IPVersion, isIP } from 'node:net';
import { perOwner } from '../../base/per-owner.ts';

const mappedPrefixBits = 96;
const mapped = new BlockList();
mapped.addSubnet('::ffff:0:0', mappedPrefixBits, 'ipv6');

export const isAddress = (text: string): boolean => isIP(text) !== 0 && !text.includes('%');

const writtenAs = (address: string): IPVersion => (address.includes(':') ? 'ipv6' : 'ipv4');

const familyOf = (address: string): IPVersion =>
  writtenAs(address) === 'ipv4' || mapped.check(address, 'ipv6') ? 'ipv4' : 'ipv6';

/** Returns undefined if the text is not a CIDR. */
export function parseNetwork(cidr: string): { address: string; prefixBits: number } | undefined {
  const [, address = '', length] = /^([^/]+)\/(\d{1,8})$/.exec(cidr) ?? [];
  const prefixBits = Number(length);
  const fits = prefixBits <= (writtenAs(address) === 'ipv4' ? 32 : 128);
  return fits && isAddress(address) ? { address, prefixBits } : undefined;
}

/** As in nats-server, the networks after an invalid one do not count. */
const listsOf = perOwner((src: readonly string[]): Record<IPVersion, BlockList> => {
  const lists = { ipv4: new BlockList(), ipv6: new BlockList() };
  for (const network of src.map(parseNetwork)) {
    if (network === undefined) break;
    const { address, prefixBits } = network;
    const family = prefixBits < mappedPrefixBits ? writtenAs(address) : familyOf(address);
    lists[family].addSubnet(address, prefixBits, writtenAs(address));
  }
  return lists;
});

/** Whether `host` may connect. `src` lists CIDRs, and must not change; an empty list allows every address. */
export function isFromSource(src: readonly string[], host: string): boolean {
  if (src.length === 0) return true;
  return isAddress(host) && listsOf(src)[familyOf(host)].check(host, writtenAs(host));
}
