/**
 * Which connections may stay. Each has a place: in the pool to its server, or as the only one of an account.
 *
 * Two servers may dial each other at once. Then the connection that came later to a place is closed, and what is known
 * about the reason to connect (a configured URL, for instance) moves to the one that stays, so that it is dialled again
 * when it breaks.
 */
import { goQuote } from '../../base/go-quote.ts';
import { closeReasons } from '../../connection/close-reason.ts';
import { joinHostPort, redactUrl } from '../../options/read/go-url.ts';
import { isAddress } from '../../transport/addresses/is-address.ts';
import type { PeerInfo } from '../../wire/peer-info.ts';
import type { ClusterHost } from '../cluster-host.ts';
import type { ClientUrls } from './client-urls.ts';
import { tellOthers } from './gossip.ts';
import { leafNodeUrl, type Neighbours } from './neighbours.ts';
import { probePort } from './probe-port.ts';
import { adoptReason, giveWay, inherit, shareReason } from './reasons-to-connect.ts';
import type { Route } from './route.ts';
import type { RouteDialer } from './route-dialer.ts';
import { RemoteServer, type RouteTable } from './route-table.ts';
import { readRouteUrl } from './route-url.ts';

/** A connection that ends this soon after a crossing was closed as a duplicate, and is dialled again at once. */
const crossingMs = 500;

export class RoutePlaces {
  private readonly host: ClusterHost;
  private readonly table: RouteTable;
  private readonly dialer: RouteDialer;
  private readonly urls: ClientUrls;
  private readonly neighbours: Neighbours;
  private readonly crossedAtMs = new WeakMap<Route, number>();
  /** While the pool is being rebuilt nobody may join it. */
  rejecting = false;

  constructor(
    host: ClusterHost,
    parts: { table: RouteTable; dialer: RouteDialer; urls: ClientUrls; neighbours: Neighbours },
  ) {
    this.host = host;
    this.table = parts.table;
    this.dialer = parts.dialer;
    this.urls = parts.urls;
    this.neighbours = parts.neighbours;
  }

  // ---- who comes ----

  /** Both sides have told who they are. False: the connection is one too many, or closed. */
  register(matched: Route, info: PeerInfo): boolean {
    if (this.dialer.retries.stopped || this.rejecting) return false;
    const { connection } = matched;
    this.completeAddress(matched, info);
    const problem = this.lacksAccount(matched) || this.unfit(matched, info);
    if (problem !== '') {
      connection.logError(problem);
      connection.fail(problem, closeReasons.protocolViolation);
      return false;
    }
    return matched.accountName === '' ? this.addToPool(matched, info) : this.addOwn(matched, info);
  }

  /** Others need an address that they can connect to. */
  private completeAddress(matched: Route, info: PeerInfo): void {
    matched.url ??= readRouteUrl(`nats-route://${joinHostPort(info.host, info.port)}/`);
    info.ip = urlOfPort(matched, info);
  }

  private lacksAccount({ accountName }: Route): string {
    const { accounts } = this.host;
    if (accountName === '' || accounts.get(accountName) !== undefined) return '';
    if (accounts.fetch === undefined) {
      return `Unable to lookup account ${goQuote(accountName)}: account missing`;
    }
    accounts.ensure(accountName);
    return '';
  }

  /** Why the connection makes no sense; '' when it does. */
  private unfit(matched: Route, info: PeerInfo): string {
    const { accountName, target } = matched;
    const { route_pool_size: theirs = 0, route_pool_idx: index = 0 } = info;
    if (theirs <= 0 || this.host.options.cluster.poolSize < 0) {
      matched.noPool = accountName === '';
      if (matched.noPool) return '';
      matched.final = true;
      return `Not possible to have a dedicated route for account ${goQuote(accountName)} between those servers`;
    }
    if (target !== undefined) {
      return index === 0 ? '' : `Route pool index should not be set but is set to ${index}`;
    }
    const size = Math.max(this.table.poolSize, theirs);
    if (index < 0 || index >= size) {
      return `Invalid route pool index: ${index} - pool size is ${theirs}`;
    }
    const isOwn = accountName === '' || this.table.dedicated.has(accountName);
    return isOwn ? '' : `No route for account ${goQuote(accountName)}`;
  }

  /** A connection for one account. */
  private addOwn(matched: Route, info: PeerInfo): boolean {
    const routes = this.table.dedicated.get(matched.accountName)!;
    const known = routes.get(info.server_id);
    if (known !== undefined) {
      this.noteCrossing(matched, known);
      giveWay(matched, known, true);
      return false;
    }
    routes.set(info.server_id, matched);
    this.introduceSelf(matched, 0);
    if (routes.size > 1) tellOthers(this.table, matched, info);
    matched.gossipMode = 0;
    matched.sendInterest();
    return true;
  }

  private addToPool(matched: Route, info: PeerInfo): boolean {
    const { table } = this;
    const { noPool, target } = matched;
    const { route_pool_size: theirs = 0, route_pool_idx: told = 0 } = info;
    const size = Math.max(table.poolSize, theirs);
    let server = table.servers.get(info.server_id);
    if (noPool && server !== undefined) {
      giveWay(matched, server.pool[0], true);
      return false;
    }
    if (server === undefined) {
      server = new RemoteServer(info.server_id, size);
      table.servers.set(server.id, server);
    }
    // The other side may have made its pool larger meanwhile.
    while (server.pool.length < size) server.pool.push(undefined);
    // Counts even when this connection is one too many.
    if (target !== undefined) shareReason(matched, server.routes);
    const index = target === undefined ? told : server.pool.indexOf(undefined);
    if (index < 0) {
      matched.connection.logDebug(
        `Route pool size reached, closing extra connection to ${goQuote(server.id)}`,
      );
      giveWay(matched, undefined, true);
      return false;
    }
    const known = server.pool[index];
    if (known !== undefined) {
      this.noteCrossing(matched, known);
      giveWay(matched, known, false);
      return false;
    }
    if (target === undefined) adoptReason(matched, server.routes);
    const isFirst = server.routes.length === 0;
    server.pool[index] = matched;
    matched.poolIndex = index;
    if (index === 0) server.poolSize = theirs;
    this.introduceSelf(matched, index);
    if (isFirst) this.welcome(matched, info);
    matched.sendInterest();
    // Its PONG proves that we were let in.
    if (!noPool && target !== undefined && server.routes.length !== size) {
      matched.dialsNext = true;
      matched.connection.sendPing();
    }
    return true;
  }

  /** Both servers dialled at once. Each may keep its own connection and close the other's, which leaves none. */
  private noteCrossing(extra: Route, kept: Route): void {
    if (extra.target === undefined && kept.target !== undefined)
      this.crossedAtMs.set(kept, this.host.clock.monotonicMs());
  }

  /** Who dialled tells who it is only now that it knows the place of the connection. */
  private introduceSelf(matched: Route, index: number): void {
    if (matched.delaysInfo) matched.sendInfo(matched.compression, index, matched.gossipMode);
  }

  /** The first connection to a server. */
  private welcome(matched: Route, info: PeerInfo): void {
    if (this.table.servers.size > 1) tellOthers(this.table, matched, info);
    if (this.neighbours.gateways)
      matched.connection.sendUtf8(this.neighbours.gateways.onMember(info.gateway_url ?? ''));
    if (!this.host.options.cluster.noAdvertise) this.urls.add(info);
    this.neighbours.leafNodes?.onMember(leafNodeUrl(info));
  }

  // ---- who goes ----

  /** The connection is gone. */
  leave(matched: Route): void {
    if (this.dialer.retries.stopped) return;
    matched.dropAll();
    this.remove(matched);
    if (!matched.final) this.reconnect(matched);
  }

  /** Whoever had a reason to connect connects again. */
  private reconnect(matched: Route): void {
    const { host, table } = this;
    const { explicit, solicited, retry, url, accountName, link } = matched;
    if (url === undefined || !(solicited || retry)) return;
    const { logger, options } = host;
    const server = table.servers.get(link.remoteId);
    if (accountName === '' && options.cluster.poolSize < 1 && server !== undefined) {
      if (solicited) inherit(server.pool[0], url, explicit);
      const id = goQuote(link.remoteId);
      logger.debug(`Not attempting reconnect for solicited route, already connected to ${id}`);
    } else if (link.remoteId === host.serverId) {
      logger.debug(`Detected route to self, ignoring ${goQuote(redactUrl(url))}`);
    } else {
      logger.debug(`Attempting reconnect for solicited route ${goQuote(redactUrl(url))}`);
      const sinceCrossingMs =
        host.clock.monotonicMs() - (this.crossedAtMs.get(matched) ?? -Infinity);
      const isUrgent = sinceCrossingMs < crossingMs;
      this.dialer.redial({ url, explicit, accountName, gossipMode: 0 }, isUrgent);
    }
  }

  private remove(matched: Route): void {
    const { table } = this;
    const { accountName, link, info, poolIndex } = matched;
    if (accountName !== '') {
      const routes = table.dedicated.get(accountName);
      if (routes?.get(link.remoteId) === matched) routes.delete(link.remoteId);
      return;
    }
    const server = table.servers.get(link.remoteId);
    if (server === undefined || poolIndex < 0 || server.pool[poolIndex] !== matched) return;
    server.pool[poolIndex] = undefined;
    if (server.routes.length > 0) return;
    table.servers.delete(server.id);
    if (!this.host.options.cluster.noAdvertise) this.urls.remove(info);
    this.neighbours.gateways?.onMemberGone(info.gateway_url ?? '');
    this.neighbours.leafNodes?.onMemberGone(leafNodeUrl(info));
    if (matched.noPool) this.askForPool(matched);
    this.host.onRoutesLost(link.remoteName, () => probePort(this.host, urlOfPort(matched, info)));
  }

  /** The server that knew no pool may be replaced by one that does. */
  private askForPool({ url, explicit }: Route): void {
    if (url === undefined) return;
    const { pinnedAccounts } = this.host.options.cluster;
    const names = [...(this.table.poolSize > 1 ? [''] : []), ...pinnedAccounts];
    for (const accountName of names) {
      this.dialer.dial({ url, explicit, accountName, gossipMode: 0 });
    }
  }
}

/** Where the server at the other end takes routes. */
function urlOfPort({ connection }: Route, { ip, host = '', port = 0 }: Partial<PeerInfo>): string {
  const { remoteAddress } = connection.stream;
  return (
    ip || `nats-route://${joinHostPort(isAddress(remoteAddress) ? remoteAddress : host, port)}/`
  );
}
