/**
 * The routes of this server: listening, dialling, and the connections. What they announce is in own-introduction.ts
 * and route-interest.ts, which of them may stay in route-places.ts, and how servers learn of each other in gossip.ts
 * and learned-servers.ts.
 */

import type { PermissionSet } from '../../auth/permissions.ts';
import { goQuote } from '../../base/go-quote.ts';
import { closeReasons } from '../../connection/close-reason.ts';
import { Connection, connectionKinds } from '../../connection/connection.ts';
import type { Accepted, Dialled, ServerListener } from '../../connection/server-network.ts';
import { joinHostPort } from '../../options/read/go-url.ts';
import type { OptionUrl } from '../../options/types.ts';
import { guardOpening } from '../../platform/stream-fault.ts';
import { isAddress } from '../../transport/addresses/is-address.ts';
import { encodePeerInfo, type PeerInfo } from '../../wire/peer-info.ts';
import type { ClusterHost } from '../cluster-host.ts';
import type { OwnCluster } from '../gateway/own-cluster.ts';
import { type Handshake, secureLink } from '../secure-link.ts';
import { AccountMoves } from './account-moves.ts';
import { ClientUrls } from './client-urls.ts';
import { LearnedServers } from './learned-servers.ts';
import { ListedAddresses } from './listed-addresses.ts';
import type { ClusterGateways, ClusterLeafNodes } from './neighbours.ts';
import { OwnIntroduction } from './own-introduction.ts';
import type { ClusterClaim, RouteRegistry } from './registry.ts';
import { Route } from './route.ts';
import { RouteDialer, type RouteTarget } from './route-dialer.ts';
import { RouteInterest } from './route-interest.ts';
import { routePermissions } from './route-permissions.ts';
import { RoutePlaces } from './route-places.ts';
import { RouteTable } from './route-table.ts';

export const insecureWarning =
  'TLS certificate chain and hostname of solicited routes will not be verified. DO NOT USE IN PRODUCTION!';

export class Routes implements RouteRegistry, OwnCluster {
  gateways: ClusterGateways | undefined;
  leafNodes: ClusterLeafNodes | undefined;
  permissions: PermissionSet | undefined;
  readonly table = new RouteTable();
  readonly dialer: RouteDialer;
  readonly listed: ListedAddresses;
  readonly urls: ClientUrls;
  readonly moves: AccountMoves;
  readonly interest: RouteInterest;
  readonly self: OwnIntroduction;
  readonly places: RoutePlaces;
  private readonly learned: LearnedServers;
  private readonly host: ClusterHost;
  /** All of them, also before their handshake is over. */
  readonly opened = new Set<Route>();
  listener: ServerListener | undefined;
  /** For certificates of servers that are known by their address only. */
  private tlsName = '';
  private stopped = false;

  constructor(host: ClusterHost) {
    this.host = host;
    this.urls = new ClientUrls(host);
    this.moves = new AccountMoves(host, this.table);
    this.listed = new ListedAddresses(host, this.table, (address) => this.dialer.isOwn(address));
    this.dialer = new RouteDialer(host, {
      onResolved: (url, found, isOwn) => {
        this.listed.onResolved(url.host, found);
        if (isOwn) this.listed.onReached(url.host, host.serverName);
      },
      onDialled: (target, dialled) =>
        guardOpening(dialled.stream, this.openDialled(target, dialled)),
      isDedicated: (accountName) => this.table.dedicated.has(accountName),
    });
    const { dialer, table, urls } = this;
    this.interest = new RouteInterest(host, table);
    this.self = new OwnIntroduction(host, urls, this);
    this.places = new RoutePlaces(host, { table, dialer, urls, neighbours: this });
    this.learned = new LearnedServers(host, table, dialer);
  }

  /** Rejects with the system's error, or that of the certificates. */
  async start(): Promise<void> {
    const { host } = this;
    const { logger, options } = host;
    const { cluster } = options;
    logger.notice(`Cluster name is ${host.clusterName}`);
    if (cluster.name === '') {
      logger.warn('Cluster name was dynamically generated, consider setting one');
    }
    this.usePermissions();
    this.table.poolSize = Math.max(1, cluster.poolSize);
    for (const name of cluster.pinnedAccounts) this.table.dedicated.set(name, new Map());
    host.accounts.observe(this.interest);
    this.listener = await host.listen(
      { host: cluster.host, port: cluster.port === -1 ? 0 : cluster.port },
      ({ cluster: { tls } }) => tls,
      (accepted) => guardOpening(accepted.stream, this.openAccepted(accepted)),
    );
    cluster.port = this.listener.port;
    const where = joinHostPort(cluster.host, cluster.port);
    logger.notice(`Listening for route connections on ${where}`);
    if (cluster.tls?.insecure === true) logger.warn(insecureWarning);
    this.urls.renewOwn();
    this.dialer.excludeOwn(cluster.port);
    this.solicit(options.routes, cluster.pinnedAccounts);
  }

  /** Connects to servers, with a pool and for these accounts. */
  solicit(urls: readonly OptionUrl[], accountNames: readonly string[]): void {
    for (const { hostname } of urls) {
      if (this.tlsName === '' && !isAddress(hostname)) this.tlsName = hostname;
    }
    this.solicitAccounts(urls, ['', ...accountNames]);
  }

  solicitAccounts(urls: readonly OptionUrl[], accountNames: readonly string[]): void {
    for (const accountName of accountNames) {
      for (const url of urls) this.dialer.dial({ url, explicit: true, accountName, gossipMode: 0 });
    }
  }

  /** Tries each IP address of a listed name once, and the name itself, which may have other addresses by now. */
  dialAgain(address: string): void {
    const { routes, cluster } = this.host.options;
    const url = routes.find(({ host }) => host === address);
    if (url === undefined) return;
    for (const hostname of [...this.listed.hostsOf(address), url.hostname]) {
      const one = { ...url, hostname, host: joinHostPort(hostname, url.port) };
      for (const accountName of ['', ...cluster.pinnedAccounts])
        this.dialer.dial({ url: one, explicit: false, accountName, gossipMode: 0 });
    }
  }

  usePermissions(): void {
    const { permissions } = this.host.options.cluster;
    this.permissions = permissions && routePermissions(permissions.import, permissions.export);
  }

  close(): void {
    this.stopped = true;
    this.dialer.retries.close();
    for (const { connection } of [...this.opened]) connection.close(closeReasons.serverShutdown);
  }

  /** The server takes no new clients: others must not send any. */
  enterLameDuck(): void {
    this.tell(encodePeerInfo({ ...this.self.info(), ldm: true }));
    this.urls.forgetOwn();
  }

  // ---- connections ----

  private async openAccepted(accepted: Accepted): Promise<void> {
    if (this.stopped) {
      accepted.stream.destroy();
      return;
    }
    const matched = this.open(accepted.stream, undefined);
    const { tls } = this.host.options.cluster;
    if (tls !== undefined) {
      const run = () => accepted.upgrade(tls.timeoutSeconds * 1000);
      if (!(await this.secure(matched, 'server', run))) return;
    }
    if (!matched.connection.closed) matched.start();
  }

  private async openDialled(target: RouteTarget, dialled: Dialled): Promise<void> {
    const matched = this.open(dialled.stream, target);
    const { tls } = this.host.options.cluster;
    if (tls !== undefined) {
      const { hostname } = target.url;
      const name = isAddress(hostname) && this.tlsName !== '' ? this.tlsName : hostname;
      const run = () => dialled.upgrade(tls, name, tls.timeoutSeconds * 1000);
      const forget = (error: Error & { code?: string }): void => {
        const wrongName = error.code === 'ERR_TLS_CERT_ALTNAME_INVALID';
        if (wrongName && this.tlsName === name) this.tlsName = '';
      };
      if (!(await this.secure(matched, 'client', run, forget))) return;
    }
    if (!matched.connection.closed) matched.start();
  }

  /** False: the handshake failed, and the connection is closed. */
  private secure(
    { connection }: Route,
    side: Handshake['side'],
    run: Handshake['run'],
    onError?: (error: Error) => void,
  ): Promise<boolean> {
    const pinnedCerts = this.host.options.cluster.tls?.pinnedCerts;
    return secureLink(connection, { type: 'route', side, pinnedCerts, run }, onError);
  }

  private open(stream: Connection['stream'], target: RouteTarget | undefined): Route {
    const { host, opened, places } = this;
    const id = host.nextConnectionId();
    const connection = new Connection(host, stream, id, connectionKinds.route, () => {
      opened.delete(matched);
      places.leave(matched);
    });
    const matched = new Route(host, connection, this, target);
    opened.add(matched);
    return matched;
  }

  // ---- RouteRegistry ----

  agreeOnCluster({ name, isDynamic, serverId, isCaller }: ClusterClaim): boolean {
    const { host } = this;
    const { clusterName, options } = host;
    if (name === clusterName) return true;
    // Of two names that were made up the greater one stays.
    if (options.cluster.name !== '' || (isDynamic && clusterName >= name)) return false;
    host.setClusterName(name);
    if (isCaller && !isDynamic) options.cluster.name = name;
    for (const { connection, link } of [...this.table.all()]) {
      if (link.remoteId !== serverId) connection.close(closeReasons.clusterNameConflict);
    }
    return true;
  }

  dialNext({ url, explicit, gossipMode }: Route): void {
    if (url !== undefined) this.dialer.dial({ url, explicit, accountName: '', gossipMode });
  }

  // ---- INFO that comes later ----

  update(matched: Route, info: PeerInfo): void {
    if (info.route_acc_add_reqid !== undefined) this.moves.onInfo(matched, info);
    else if (info.gateway !== undefined) this.learnGateway(matched, info);
    else if (info.server_id !== matched.link.remoteId) this.learned.learn(matched, info);
    else if (info.ldm === true) {
      if (!this.host.options.cluster.noAdvertise) this.urls.remove(matched.info);
      matched.info = { ...matched.info, connect_urls: undefined, ws_connect_urls: undefined };
    } else matched.usePermissionsOf(info);
  }

  private learnGateway(matched: Route, info: PeerInfo): void {
    if (this.gateways !== undefined) {
      this.gateways.learn(info);
      return;
    }
    const { remoteId } = matched.link;
    this.host.logger.error(
      `Received information about gateway ${goQuote(info.gateway ?? '')} from ${remoteId}, but gateway is not configured`,
    );
  }

  all(): Iterable<Route> {
    return this.table.all();
  }

  // ---- OwnCluster ----

  hasServer(name: string): boolean {
    return [...this.table.firsts()].some(({ link }) => link.remoteName === name);
  }

  memberBy(fits: (serverId: string) => boolean, accountName: string): Connection | undefined {
    const server = [...this.table.servers.values()].find(({ id }) => fits(id));
    return this.table.carrier(server, accountName)?.connection;
  }

  tell(line: string): void {
    for (const { connection } of this.table.firsts()) connection.sendUtf8(line);
  }
}
