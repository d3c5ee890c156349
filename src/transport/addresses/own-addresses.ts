/** The addresses under which others can reach this machine: none that only count on it or on its link. */
import { ownInterfaces } from '../../platform/sockets/own-interfaces.ts';

export function ownAddresses(): string[] {
  return ownInterfaces()
    .filter(({ internal, address }) => !internal && !isLinkLocal(address))
    .map(({ address }) => address);
}

function isLinkLocal(address: string): boolean {
  return address.startsWith('169.254.') || /^fe[89ab]/i.test(address);
}
