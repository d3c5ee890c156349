/** Simulated servers that take leaf nodes and devices, with either setting of `cluster_traffic`. */
import { RawLeaf } from '../../cluster/raw-leaf.ts';
import type { SimJsCluster } from '../../replication/harness/sim-js-cluster.ts';
import type { SimJsNode } from '../../replication/harness/sim-js-node.ts';
import type { Ground } from '../../sim/admin/ground.ts';
import { simWire } from '../../sim/admin/wires.ts';

export const trafficSettings = ['system', 'owner'] as const;
export const ports = { leaf: 7422, mqtt: 1883 } as const;
export const leafListener = `leafnodes { port: ${ports.leaf} }`;

/** `more` has further lines of the accounts A and B. */
export const accountsWith = (
  traffic: string,
  more: { A?: string; B?: string } = {},
): string => `accounts {
  A { jetstream { cluster_traffic: ${traffic} }, users: [{ user: a, password: a }]\n${more.A ?? ''}\n}
  B { jetstream { cluster_traffic: ${traffic} }, users: [{ user: b, password: b }]\n${more.B ?? ''}\n}
  SYS { users: [{ user: sys, password: sys }] }
}
system_account: SYS
no_auth_user: a`;

export function dialPort(
  cluster: SimJsCluster,
  { address }: SimJsNode,
  port: number,
): Ground['dial'] {
  return (handler) => simWire(cluster.platform.network, '10.0.1.1', { address, port }, handler);
}

export function rawLeafAt(cluster: SimJsCluster, node: SimJsNode, claims: object = {}): RawLeaf {
  return new RawLeaf(dialPort(cluster, node, ports.leaf), claims);
}
