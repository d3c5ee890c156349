/**
 * Which server each address in `routes` leads to. An address may be a DNS name or a proxy, so that is known for sure only when a
 * server has introduced itself on a connection to it.
 */
import { joinHostPort } from '../../options/read/go-url.ts';
import type { ClusterHost } from '../cluster-host.ts';
import type { RouteTable } from './route-table.ts';

export interface ListedAddress {
  /** `host:port`, as it is configured. */
  readonly address: string;
  /** The name of its server, which may be this one. It is undefined if that is unknown, or not connected. */
  readonly server: string | undefined;
  /** How many servers it may stand for, because a DNS name can have several addresses. */
  readonly count: number;
}

const anyHosts = ['', '0.0.0.0', '::'];

export class ListedAddresses {
  private readonly host: ClusterHost;
  private readonly table: RouteTable;
  private readonly isOfMachine: (address: string) => boolean;
  private readonly servers = new Map<string, string>();
  private readonly resolved = new Map<string, readonly string[]>();

  constructor(host: ClusterHost, table: RouteTable, isOfMachine: (address: string) => boolean) {
    this.host = host;
    this.table = table;
    this.isOfMachine = isOfMachine;
  }

  onReached(address: string, server: string): void {
    if (this.isListed(address)) this.servers.set(address, server);
  }

  /** One server often has an address of each family. */
  onResolved(address: string, found: readonly string[]): void {
    const distinct = [...new Set(found)];
    const version4 = distinct.filter((one) => !one.includes(':'));
    if (this.isListed(address))
      this.resolved.set(address, version4.length > 0 ? version4 : distinct);
  }

  /** The IP addresses that its DNS name had last. */
  hostsOf(address: string): readonly string[] {
    return this.resolved.get(address) ?? [];
  }

  all(): ListedAddress[] {
    return this.host.options.routes.map(({ host: address }) => ({
      address,
      server: this.serverAt(address),
      count: this.hostsOf(address).length || 1,
    }));
  }

  private isListed(address: string): boolean {
    return this.host.options.routes.some(({ host }) => host === address);
  }

  private serverAt(address: string): string | undefined {
    const { serverName } = this.host;
    const reached = this.servers.get(address);
    if (reached === serverName || (reached === undefined && this.isOwn(address))) return serverName;
    for (const { link, url, info, connection } of this.table.pooled()) {
      const calledFrom = joinHostPort(connection.stream.remoteAddress, info.port ?? 0);
      if (link.remoteName === reached || url?.host === address || calledFrom === address)
        return link.remoteName;
    }
    return undefined;
  }

  private isOwn(address: string): boolean {
    const { host, port, advertise } = this.host.options.cluster;
    const named = [joinHostPort(host, port), advertise, joinHostPort(advertise, port)];
    return named.includes(address) || (anyHosts.includes(host) && this.isOfMachine(address));
  }
}
