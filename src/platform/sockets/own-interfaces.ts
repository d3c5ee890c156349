import { type NetworkInterfaceInfo, networkInterfaces } from 'node:os';

/**
 * Every address of this machine. None where nobody may know them: a hardened unit of systemd that allows no AF_NETLINK, as nats-server's
 * own. Everything works without; others are told fewer addresses.
 */
export function ownInterfaces(): NetworkInterfaceInfo[] {
  try {
    return Object.values(networkInterfaces()).flatMap((list) => list ?? []);
  } catch {
    return [];
  }
}
