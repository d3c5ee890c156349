/** Carries orders over routes and gateways, as JSON in the system account, and counts their confirmations. */
import { parseObject, textOf } from '../../base/foreign-json.ts';
import { nameHash } from '../../base/name-hash.ts';
import { type Connection, connectionKinds } from '../../connection/connection.ts';
import { InternalClient } from '../../deliver/internal-client.ts';
import { within } from '../../platform/waits.ts';
import { type Subscription, scopes } from '../../subject/subscription.ts';
import type { ClusterHost } from '../cluster-host.ts';
import { decodeOrders, type Orders } from './orders.ts';

/** `hub` reaches the own cluster too. A subscription to its subject promises that the server can hold for leaf nodes. */
export type Reach = 'cluster' | 'everywhere' | 'hub';

export interface Sender {
  readonly server: string;
  /** It is in another cluster. */
  readonly isDistant: boolean;
}

const reaches: readonly Reach[] = ['cluster', 'everywhere', 'hub'];

export class OrderChannel {
  private readonly host: ClusterHost;
  private readonly onOrders: (orders: Orders, sender: Sender) => void;
  private system: InternalClient | undefined;
  private isClosed = false;
  /** Called for each confirmation, by its name. */
  private readonly awaited = new Map<string, () => void>();

  /** A server without JetStream begins to listen when one at the other end of a route or gateway does. */
  readonly onInterest = ({ subject, owner }: Subscription, change: number): void => {
    if (this.system !== undefined || change < 0 || !subject.startsWith('$JSC.TNATSD.')) return;
    const { kind } = owner as Connection;
    if (kind !== connectionKinds.route && kind !== connectionKinds.gateway) return;
    if (reaches.some((reach) => subject === this.subjectOf(reach)))
      this.host.scheduler.endOfTurn(() => this.listen());
  };

  constructor(host: ClusterHost, onOrders: (orders: Orders, sender: Sender) => void) {
    this.host = host;
    this.onOrders = onOrders;
    host.systemAccount.sublist.watch(this.onInterest);
  }

  listen(): void {
    if (this.system !== undefined || this.isClosed) return;
    this.system = new InternalClient(this.host.deliverer, this.host.systemAccount);
    for (const reach of reaches) {
      this.system.subscribe(
        this.subjectOf(reach),
        (_subject, _reply, _header, payload) => this.process(reach, payload),
        '',
        scopes.others,
      );
    }
  }

  close(): void {
    this.isClosed = true;
    this.host.systemAccount.sublist.unwatch(this.onInterest);
    this.system?.close();
  }

  send(reach: Reach, orders: Orders): void {
    const { serverName: server, clusterName: cluster } = this.host;
    const payload = Buffer.from(JSON.stringify({ server, cluster, ...orders }));
    this.system?.publish(this.subjectOf(reach), payload);
  }

  /** Resolves after `count` calls of `onConfirmed` with this name, or after `ms`. */
  async whenConfirmed(name: string, count: number, ms: number): Promise<void> {
    let missing = count;
    if (missing === 0) return;
    const confirmed = new Promise<void>((resolve) => {
      this.awaited.set(name, () => --missing === 0 && resolve());
    });
    await within(this.host.timers, ms, confirmed);
    this.awaited.delete(name);
  }

  onConfirmed(name: string): void {
    this.awaited.get(name)?.();
  }

  /** The names of the servers of this cluster that can hold for leaf nodes. */
  hubServers(): string[] {
    const hub = this.subjectOf('hub');
    return [...this.host.systemAccount.sublist.matchString(hub).remotes]
      .filter(({ subject }) => subject === hub)
      .map(({ owner }) => (owner as Connection).link!.remoteName);
  }

  private subjectOf(reach: Reach): string {
    const cluster = reach === 'everywhere' ? 'ALL' : nameHash(this.host.clusterName);
    return `$JSC.TNATSD.${reach === 'hub' ? 'LEAFHOLD' : 'HOLD'}.${cluster}`;
  }

  private process(reach: Reach, payload: Buffer): void {
    const { clusterName, otherClusters = [] } = this.host;
    const json = parseObject(payload.toString()) ?? {};
    const isDistant = reach !== 'hub' && json.cluster !== clusterName;
    // A cluster of leaf nodes may share the system account. Its orders count only as leaf-border.ts admits them.
    if (isDistant && !otherClusters.includes(textOf(json.cluster))) return;
    this.onOrders(decodeOrders(json), { server: textOf(json.server), isDistant });
  }
}
