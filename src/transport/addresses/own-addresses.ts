/**
 * The addresses under which others can reach this machine. As in nats-server, the address decides and not its interface: routed hosts
 * often have their service address on the loopback interface.
 */
import { ownInterfaces } from '../../platform/sockets/own-interfaces.ts';

/** Loopback, link-local, multicast, broadcast and unspecified addresses, in the short form that the system reports. */
const notRoutable = [
  /^(127\.|169\.254\.|22[4-9]\.|23\d\.|255\.255\.255\.255$|0\.0\.0\.0$)/,
  /^(::1?$|fe[89ab][\da-f]:|ff[\da-f]{2}:)/i,
];

export function routableAddresses(interfaces: readonly { address: string }[]): string[] {
  return interfaces
    .map(({ address }) => address)
    .filter((address) => !notRoutable.some((form) => form.test(address)));
}

export function ownAddresses(): string[] {
  return routableAddresses(ownInterfaces());
}
