/**
 * What every server must believe that others want, worked out from where clients are and what they subscribed to.
 * One line per server, or other cluster, that tells it: `<who> <subject> [queue]`, with the members of the group, or
 * for plain subscriptions how many different lines say so.
 *
 * - A server tells its cluster what its clients want, and apart from that what leaf nodes want, one line per cluster
 *   of leaf nodes.
 * - A leaf node tells its hub what its own clients want, and its own leaf nodes; not the rest of its cluster, who have
 *   hubs themselves.
 * - A hub tells a leaf node what anybody wants who is not of the leaf node's cluster, its own hub included.
 * - A cluster tells other clusters what any of its clients and leaf nodes wants.
 */
import type { Connection } from '../../../src/connection/connection.ts';
import type { ClusterClient } from './cluster-client.ts';
import { clusterOf, type SimNode } from './sim-cluster.ts';

type Interest = ReadonlyMap<string, number>;

/** Plain interest is there once, however many want it. */
function united(parts: readonly Interest[]): Interest {
  const all = new Map<string, number>();
  for (const part of parts) {
    for (const [key, count] of part) {
      all.set(key, key.includes(' ') ? (all.get(key) ?? 0) + count : 1);
    }
  }
  return all;
}

function hasGateways({ program }: SimNode): boolean {
  return program!.server.links.gateways !== undefined;
}

/** Servers, clients and one account, when all is quiet. */
export class ExpectedInterest {
  private readonly nodes: readonly SimNode[];
  private readonly clients: readonly ClusterClient[];
  private readonly account: string;

  constructor(nodes: readonly SimNode[], clients: readonly ClusterClient[], account: string) {
    this.nodes = nodes;
    this.clients = clients.filter((client) => client.account === account);
    this.account = account;
  }

  /** What `node` must believe. */
  of(node: SimNode): Interest {
    const lines = new Map<string, number>();
    const hears = (from: string, parts: readonly Interest[]): void => {
      for (const part of parts) {
        for (const [key, count] of part) {
          const line = `${from} ${key}`;
          lines.set(line, (lines.get(line) ?? 0) + count);
        }
      }
    };
    for (const other of this.membersOf(clusterOf(node))) {
      if (other !== node) hears(other.name, [this.clientsOf(other), ...this.leafClustersOf(other)]);
    }
    for (const leaf of this.leafNodesOf(node)) hears(leaf.name, [this.toldUpBy(leaf)]);
    const hub = this.hubOf(node);
    if (hub !== undefined) hears(hub.name, [this.toldTo(node, hub)]);
    for (const [name, wanted] of this.beyond(node)) hears(name, [wanted]);
    return lines;
  }

  /** What other clusters tell a server that has gateways. */
  private beyond(node: SimNode): [clusterName: string, Interest][] {
    if (!hasGateways(node)) return [];
    const others = this.nodes.filter(hasGateways).map(clusterOf);
    const names = new Set(others.filter((name) => name !== clusterOf(node)));
    return [...names].map((name) => {
      const wanted = this.membersOf(name).flatMap((member) => [
        this.clientsOf(member),
        ...this.leafClustersOf(member),
      ]);
      return [name, new Map([...united(wanted).keys()].map((key) => [key, 1]))];
    });
  }

  private membersOf(clusterName: string): SimNode[] {
    return this.nodes.filter((node) => clusterOf(node) === clusterName);
  }

  private clientsOf(node: SimNode): Interest {
    const here = this.clients.filter((client) => client.node === node);
    const subs = here.flatMap((client) => [...client.subs.values()]);
    return united(subs.map(({ subject, queue }) => new Map([[`${subject} ${queue}`.trim(), 1]])));
  }

  private hubOf({ program }: SimNode): SimNode | undefined {
    for (const { account, link } of program!.server.links.allLeafNodes()) {
      if (!link.spoke || account.name !== this.account) continue;
      return this.nodes.find(({ name }) => name === link.remoteName);
    }
    return undefined;
  }

  private leafNodesOf(hub: SimNode): SimNode[] {
    return this.nodes.filter((node) => this.hubOf(node) === hub);
  }

  /** Of each cluster of leaf nodes at this hub; without that of one leaf node. */
  private leafClustersOf(hub: SimNode, without = ''): Interest[] {
    const leafs = this.leafNodesOf(hub);
    const names = new Set(leafs.map(clusterOf).filter((name) => name !== without));
    return [...names].map((name) =>
      united(leafs.filter((leaf) => clusterOf(leaf) === name).map((leaf) => this.toldUpBy(leaf))),
    );
  }

  private toldUpBy(leaf: SimNode): Interest {
    return united([this.clientsOf(leaf), ...this.leafClustersOf(leaf)]);
  }

  private toldTo(leaf: SimNode, hub: SimNode): Interest {
    const cluster = this.membersOf(clusterOf(hub)).flatMap((member) => [
      this.clientsOf(member),
      ...this.leafClustersOf(member, clusterOf(leaf)),
    ]);
    const beyond = this.beyond(hub).map(([, wanted]) => wanted);
    const above = this.hubOf(hub);
    return united([...cluster, ...beyond, ...(above ? [this.toldTo(hub, above)] : [])]);
  }
}

/** What a server does believe, in the same form; subjects of the servers themselves are left out. */
export function beliefsOf({ program }: SimNode, account: string): Interest {
  const { accounts, links } = program!.server;
  const found = new Map<string, number>();
  const add = (from: string, { subject, queue }: Told, weight: number): void => {
    if (/^[$_]/.test(subject)) return;
    const line = `${from} ${subject} ${queue}`.trim();
    found.set(line, (found.get(line) ?? 0) + weight);
  };
  for (const sub of accounts.get(account)?.sublist.all() ?? []) {
    const { link } = sub.owner as Connection;
    if (link) add(link.remoteName, sub, sub.weight);
  }
  for (const { cluster, interest } of links.gateways?.outbound ?? []) {
    for (const sub of interest.accounts.get(account)?.subs.values() ?? [])
      add(cluster.name, sub, 1);
  }
  return found;
}

interface Told {
  readonly subject: string;
  readonly queue: string;
}
