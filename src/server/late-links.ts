/** What connects servers to each other, loaded by those that do. */

import type { ClusterHost } from '../cluster/cluster-host.ts';
import type { Gateways } from '../cluster/gateway/gateways.ts';
import type { OwnCluster } from '../cluster/gateway/own-cluster.ts';
import type { HoldExchange } from '../cluster/holds/hold-exchange.ts';
import type { LeafBorder } from '../cluster/holds/leaf-border.ts';
import type { ServerConnections } from '../cluster/holds/orders.ts';
import type { LeafNodes } from '../cluster/leafnode/leaf-nodes.ts';
import type { RouteReload } from '../cluster/route/route-reload.ts';
import type { Routes } from '../cluster/route/routes.ts';

export async function createRoutes(host: ClusterHost): Promise<Routes> {
  const module = await import('../cluster/route/routes.ts');
  return new module.Routes(host);
}

export async function createGateways(host: ClusterHost, own: OwnCluster): Promise<Gateways> {
  const module = await import('../cluster/gateway/gateways.ts');
  return new module.Gateways(host, own);
}

export async function createLeafNodes(host: ClusterHost, border: LeafBorder): Promise<LeafNodes> {
  const module = await import('../cluster/leafnode/leaf-nodes.ts');
  return new module.LeafNodes(host, border);
}

export async function createRouteReload(host: ClusterHost, routes: Routes): Promise<RouteReload> {
  const module = await import('../cluster/route/route-reload.ts');
  return new module.RouteReload(host, routes);
}

export async function createHolds(
  host: ClusterHost,
  links: ServerConnections,
): Promise<HoldExchange> {
  const module = await import('../cluster/holds/hold-exchange.ts');
  return new module.HoldExchange(host, links);
}
