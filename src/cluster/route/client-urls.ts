/**
 * Where clients can connect in the cluster: to this server and to those that told their addresses. Clients hear of
 * every change, so that they know where to go when their server stops.
 */
import { goQuote } from '../../base/go-quote.ts';
import { joinHostPort, splitHostPort } from '../../options/read/go-url.ts';
import type { PeerInfo } from '../../wire/peer-info.ts';
import type { ClientAddresses, ClusterHost } from '../cluster-host.ts';

/** Addresses that are remembered of other servers. */
const addressesMax = 4096;

export class ClientUrls {
  private readonly host: ClusterHost;
  /** Of this server. */
  own: ClientAddresses = { clients: [], webSockets: [] };
  /** With the number of servers that told them. */
  private readonly clients = new Map<string, number>();
  private readonly webSockets = new Map<string, number>();

  constructor(host: ClusterHost) {
    this.host = host;
  }

  /** Finds out anew under which addresses clients reach this server. */
  renewOwn(): void {
    const { clientAdvertise, host, port, websocket } = this.host.options;
    const { advertise, host: webHost, port: webPort } = websocket;
    const clients = port === 0 ? [] : this.addressesOf(clientAdvertise, host, port);
    const webSockets = webPort === 0 ? [] : this.addressesOf(advertise, webHost, webPort);
    this.own = { clients, webSockets };
  }

  private addressesOf(advertise: string, host: string, port: number): string[] {
    if (advertise !== '') {
      const parts = splitHostPort(advertise);
      if (parts === undefined) return [joinHostPort(advertise, port)];
      return [joinHostPort(parts.host, Number(parts.port) || port)];
    }
    if (host !== '0.0.0.0' && host !== '::' && host !== '') return [joinHostPort(host, port)];
    const addresses = this.host.network.addresses?.();
    if (addresses?.length === 0) {
      this.host.logger.error(`Address ${goQuote(host)} can not be resolved properly`);
    }
    return (addresses ?? []).map((address) => joinHostPort(address, port));
  }

  /** No more clients shall come here. */
  forgetOwn(): void {
    this.own = { clients: [], webSockets: [] };
    this.tell();
  }

  add(info: Pick<PeerInfo, 'connect_urls' | 'ws_connect_urls'>): void {
    this.count(info, 1);
  }

  remove(info: Pick<PeerInfo, 'connect_urls' | 'ws_connect_urls'>): void {
    this.count(info, -1);
  }

  private count(
    { connect_urls = [], ws_connect_urls = [] }: Pick<PeerInfo, 'connect_urls' | 'ws_connect_urls'>,
    change: number,
  ): void {
    const clients = countEach(this.clients, connect_urls, change);
    const webSockets = countEach(this.webSockets, ws_connect_urls, change);
    if (clients || webSockets) this.tell();
  }

  private tell(): void {
    this.host.advertise({
      clients: [...this.own.clients, ...this.clients.keys()],
      webSockets: [...this.own.webSockets, ...this.webSockets.keys()],
    });
  }
}

/** True: another set of them. */
function countEach(counts: Map<string, number>, urls: readonly string[], change: number): boolean {
  let changed = false;
  for (const url of urls) {
    const before = counts.get(url) ?? 0;
    const now = before + change;
    if (now <= 0) counts.delete(url);
    else if (before > 0 || counts.size < addressesMax) counts.set(url, now);
    if (before === 0 || now === 0) changed = true;
  }
  return changed;
}
