/** Everything that connects this server to others: closed before the clients. */

import type { ClusterHost } from '../cluster/cluster-host.ts';
import type { Gateways } from '../cluster/gateway/gateways.ts';
import * as lateGateways from '../cluster/gateway/gateways.ts';
import { alone } from '../cluster/gateway/own-cluster.ts';
import type { HoldExchange } from '../cluster/holds/hold-exchange.ts';
import * as lateHolds from '../cluster/holds/hold-exchange.ts';
import type { LeafNode } from '../cluster/leafnode/leaf-node.ts';
import type { LeafNodes } from '../cluster/leafnode/leaf-nodes.ts';
import * as lateLeafNodes from '../cluster/leafnode/leaf-nodes.ts';
import type { ListedAddress } from '../cluster/route/listed-addresses.ts';
import * as lateRouteReload from '../cluster/route/route-reload.ts';
import type { Routes } from '../cluster/route/routes.ts';
import * as lateRoutes from '../cluster/route/routes.ts';
import type { Connection } from '../connection/connection.ts';
import type { GatewayLinks } from '../events/events-host.ts';
import type { RouteFacts } from '../monitor/routez.ts';
import type { ListenerName, Options, TlsOptions } from '../options/types.ts';
import { encodePeerInfo } from '../wire/peer-info.ts';
import { listenError } from './listeners/listen-error.ts';

export class ServerLinks {
  private readonly host: ClusterHost;
  routes: Routes | undefined;
  gateways: Gateways | undefined;
  /** Undefined for a server that stands alone. */
  leafNodes: LeafNodes | undefined;
  private holds: HoldExchange | undefined;

  constructor(host: ClusterHost) {
    this.host = host;
  }

  /** Makes all links, and starts gateways, before clients can connect. Rejects with the text of the fatal log line when it cannot listen. */
  async open(): Promise<void> {
    const { cluster, gateway, leafNode } = this.host.options;
    const ports = [cluster.port, gateway.port, leafNode.port];
    if (ports.every((port) => port === 0) && leafNode.remotes.length === 0) return;
    const leafNodes = this.openLeafNodes();
    const holds = this.holds!;
    const isClustered = cluster.port !== 0 || gateway.port !== 0;
    const isHub = leafNode.port !== 0 || leafNode.remotes.some(({ hub }) => hub);
    if (isClustered || isHub) this.host.deliverer.holds = holds;
    if (isClustered && this.host.options.jetstream.enabled) holds.listen();
    if (cluster.port !== 0) this.routes = new lateRoutes.Routes(this.host);
    if (gateway.port === 0) return;
    this.gateways = new lateGateways.Gateways(this.host, this.routes ?? alone);
    if (this.routes !== undefined) this.routes.gateways = this.gateways;
    leafNodes.followBeyond(this.gateways.beyond);
    this.gateways.beyond.watch((_, sub, change) => holds.channel.onInterest(sub, change));
    await opened('gateway', this.host.options, this.gateways.start());
  }

  /** Before clients can connect, too: routes tell where leaf nodes can. */
  async startLeafNodes(): Promise<void> {
    if (this.leafNodes === undefined) return;
    if (this.routes !== undefined) this.routes.leafNodes = this.leafNodes;
    await opened('leafNode', this.host.options, this.leafNodes.start());
  }

  /** Others learn where clients can connect: the last to start. */
  async startRoutes(): Promise<void> {
    if (this.routes !== undefined) {
      await opened('cluster', this.host.options, this.routes.start());
    }
  }

  /** Sends this server's INFO again on every connection over which its messages leave for other servers and clusters. */
  repeatInfo(): void {
    const { routes, gateways } = this;
    for (const { connection } of routes?.all() ?? [])
      connection.sendUtf8(encodePeerInfo(routes!.self.info()));
    for (const { connection } of gateways?.outbound ?? [])
      connection.sendUtf8(gateways!.infoLine());
  }

  *routeFacts(): Iterable<RouteFacts> {
    for (const route of this.routes?.all() ?? []) {
      const { connection, solicited, explicit, accountName, compression, info } = route;
      const rules = { import: info.import, export: info.export };
      yield { connection, solicited, configured: explicit, accountName, compression, ...rules };
    }
  }

  /** `host:port` of those in `routes` that are not known to lead to a connected server, or to this one. */
  silentRoutes(): string[] {
    return this.listedRoutes().flatMap(({ address, server }) =>
      server === undefined ? [address] : [],
    );
  }

  listedRoutes(): ListedAddress[] {
    const unknown = ({ host }: { host: string }) => ({
      address: host,
      server: undefined,
      count: 1,
    });
    return this.routes?.listed.all() ?? this.host.options.routes.map(unknown);
  }

  *routeConnections(): Iterable<Connection> {
    for (const { connection } of this.routes?.all() ?? []) yield connection;
  }

  *gatewayConnections(): Iterable<GatewayLinks> {
    const inbound = [...(this.gateways?.inbound ?? [])];
    for (const { cluster, connection } of this.gateways?.outbound ?? []) {
      const { name } = cluster;
      const into = inbound.filter(({ clusterName }) => clusterName === name);
      const connections = into.map((gateway) => gateway.connection);
      yield { clusterName: name, outbound: connection, inbound: connections };
    }
  }

  *outboundGateways(): Iterable<Connection> {
    for (const { connection } of this.gateways?.outbound ?? []) yield connection;
  }

  *leafConnections(): Iterable<Connection> {
    for (const { connection } of this.allLeafNodes()) yield connection;
  }

  /** In both directions. */
  *allGateways(): Iterable<Connection> {
    const { outbound = [], inbound = [] } = this.gateways ?? {};
    for (const { connection } of [...outbound, ...inbound]) yield connection;
  }

  *dialledWithTls(): Iterable<[Connection, TlsOptions]> {
    const { gateways } = this.host.options.gateway;
    for (const { cluster, connection } of this.gateways?.outbound ?? []) {
      const tls = gateways.find(({ name }) => name === cluster.name)?.tls;
      if (tls !== undefined) yield [connection, tls];
    }
    for (const { connection, remote } of this.leafNodes?.solicited() ?? []) {
      if (remote.options.tls !== undefined) yield [connection, remote.options.tls];
    }
  }

  allLeafNodes(): Iterable<LeafNode> {
    return this.leafNodes?.all() ?? [];
  }

  /** A server that stood alone may get its first remote. */
  async reloadLeafNodes(old: Options): Promise<void> {
    this.openLeafNodes().reload(old.leafNode);
  }

  private openLeafNodes(): LeafNodes {
    this.holds ??= new lateHolds.HoldExchange(this.host, this);
    return (this.leafNodes ??= new lateLeafNodes.LeafNodes(this.host, this.holds.border));
  }

  /** The options are those of now already. */
  async reload(field: string, old: Options): Promise<void> {
    if (this.routes === undefined) return;
    const reload = new lateRouteReload.RouteReload(this.host, this.routes);
    if (field === 'cluster') await reload.useCluster(old.cluster);
    if (field === 'routes') reload.useUrls(old.routes);
  }

  /** Others must send no more clients here. */
  enterLameDuck(): void {
    this.routes?.enterLameDuck();
  }

  close(): void {
    this.holds?.close();
    this.leafNodes?.close();
    this.gateways?.close();
    this.routes?.close();
  }
}

async function opened(name: ListenerName, options: Options, start: Promise<void>): Promise<void> {
  try {
    await start;
  } catch (error) {
    throw listenError(name, options, error);
  }
}
