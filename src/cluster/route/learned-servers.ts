/** Servers that others tell of (see gossip.ts): those that are not known yet are dialled. */
import { goQuote } from '../../base/go-quote.ts';
import { joinHostPort } from '../../options/read/go-url.ts';
import type { PeerInfo } from '../../wire/peer-info.ts';
import type { ClusterHost } from '../cluster-host.ts';
import type { Route } from './route.ts';
import type { RouteDialer } from './route-dialer.ts';
import type { RouteTable } from './route-table.ts';
import { readRouteUrl } from './route-url.ts';

export class LearnedServers {
  private readonly host: ClusterHost;
  private readonly table: RouteTable;
  private readonly dialer: RouteDialer;

  constructor(host: ClusterHost, table: RouteTable, dialer: RouteDialer) {
    this.host = host;
    this.table = table;
    this.dialer = dialer;
  }

  learn(from: Route, info: PeerInfo): void {
    const { host, table } = this;
    const { cluster } = host.options;
    const { route_account: accountName = '', gossip_mode: gossipMode = 0, server_id: id } = info;
    if (id === host.serverId) return;
    if (accountName === '' ? table.servers.has(id) : cluster.poolSize <= 0) return;
    if (table.dedicated.get(accountName)?.has(id) || this.isConfigured(info)) return;
    let url = readRouteUrl(info.ip ?? '');
    if (url === undefined) {
      host.logger.error(`Error parsing URL from INFO: ${goQuote(info.ip ?? '')}`);
      return;
    }
    if (info.auth_required) url = { ...url, user: cluster.username, password: cluster.password };
    const target = { url, explicit: false, gossipMode };
    this.dialer.dial({ ...target, accountName });
    // Who knows no accounts of their own does not tell of these connections.
    if (!from.noPool || accountName !== '') return;
    for (const name of cluster.pinnedAccounts) this.dialer.dial({ ...target, accountName: name });
  }

  /** `routes` name it: it is dialled anyway. */
  private isConfigured({ host, port, ip }: PeerInfo): boolean {
    const places = [joinHostPort(host, port).toLowerCase()];
    const told = readRouteUrl(ip ?? '');
    if (told !== undefined) places.push(joinHostPort(told.hostname, port).toLowerCase());
    return this.host.options.routes.some((url) => places.includes(url.host.toLowerCase()));
  }
}
