/**
 * The connections to other clusters. Every server dials one server of each other cluster (outbound: messages go that
 * way) and is dialled by any number of theirs (inbound: their messages come that way, and we announce subscriptions).
 * Clusters are configured or discovered: gateways tell each other which clusters they know, servers of one cluster do
 * so as well, and a cluster that connects here is dialled back.
 */
import type { Account } from '../../account/account.ts';
import { goQuote } from '../../base/go-quote.ts';
import { peerProtocol } from '../../base/version.ts';
import { closeReasons } from '../../connection/close-reason.ts';
import { Connection, connectionKinds } from '../../connection/connection.ts';
import { pinnedByBoth } from '../../connection/pinned-certs.ts';
import type { Accepted, Dialled, ServerListener } from '../../connection/server-network.ts';
import { joinHostPort, splitHostPort } from '../../options/read/go-url.ts';
import type { OptionUrl } from '../../options/types.ts';
import { guardOpening } from '../../platform/stream-fault.ts';
import { encodePeerInfo, type PeerInfo } from '../../wire/peer-info.ts';
import type { ClusterHost } from '../cluster-host.ts';
import { secureLink } from '../secure-link.ts';
import { ClusterAnnouncer } from './cluster-announcer.ts';
import { GatewayDialer } from './gateway-dialer.ts';
import { GatewaySender } from './gateway-sender.ts';
import { InboundGateway } from './inbound-gateway.ts';
import { InterestBeyond } from './interest-beyond.ts';
import { gatewayCommands, OutboundGateway } from './outbound-gateway.ts';
import type { OwnCluster } from './own-cluster.ts';
import { RecentInterest } from './recent-interest.ts';
import type { GatewayRegistry } from './registry.ts';
import { RemoteCluster, wayHash } from './remote-cluster.ts';

/** So that the own cluster can form before others hear of it. */
const solicitDelayMs = 1000;
const insecureWarning =
  'TLS certificate chain and hostname of solicited gateways will not be verified. DO NOT USE IN PRODUCTION!';

export class Gateways implements GatewayRegistry {
  private readonly host: ClusterHost;
  private readonly own: OwnCluster;
  readonly beyond: InterestBeyond;
  private readonly recent: RecentInterest;
  private readonly sender: GatewaySender;
  private readonly announcer: ClusterAnnouncer;
  private readonly dialer: GatewayDialer;
  readonly clusters = new Map<string, RemoteCluster>();
  readonly inbound = new Set<InboundGateway>();
  /** Connections whose handshake is not over. */
  private readonly strangers = new Set<Connection>();
  /** Gateway URLs of this cluster, with the number of servers that told them. */
  private readonly urls = new Map<string, number>();
  listener: ServerListener | undefined;
  private stopped = false;
  /** `host:port` under which others reach this server's gateway. */
  url = '';

  constructor(host: ClusterHost, own: OwnCluster) {
    this.host = host;
    this.own = own;
    const { gateway, noSublistCache } = host.options;
    this.beyond = new InterestBeyond(host.random, !noSublistCache);
    this.recent = new RecentInterest(host.clock);
    this.sender = new GatewaySender({
      deliverer: host.deliverer,
      beyond: this.beyond,
      recent: this.recent,
      clusterHash: wayHash(gateway.name),
      serverHash: wayHash(host.serverId),
      memberBy: (hash, account) => own.memberBy((id) => wayHash(id) === hash, account),
    });
    this.announcer = new ClusterAnnouncer(host, gateway.name, this.inbound);
    this.dialer = new GatewayDialer(host, {
      onDialled: (cluster, url, dialled) =>
        guardOpening(dialled.stream, this.openOutbound(cluster, url, dialled)),
      onUnreachable: (cluster) => this.keepsTrying(cluster),
    });
    for (const { name, tls, urls } of gateway.gateways) {
      if (name === gateway.name) continue;
      this.clusters.set(name, new RemoteCluster(name, tls ?? gateway.tls, urls));
    }
  }

  /** The nearest first. */
  get outbound(): readonly OutboundGateway[] {
    return this.sender.outbound;
  }

  /** Rejects with the system's error, or that of the certificates. */
  async start(): Promise<void> {
    const { host } = this;
    const { gateway } = host.options;
    const port = gateway.port === -1 ? 0 : gateway.port;
    this.listener = await host.listen(
      { host: gateway.host, port },
      ({ gateway: { tls } }) => tls,
      (accepted) => guardOpening(accepted.stream, this.openInbound(accepted)),
    );
    gateway.port = this.listener.port;
    const { logger } = host;
    logger.notice(`Gateway name is ${gateway.name}`);
    logger.notice(
      `Listening for gateways connections on ${joinHostPort(gateway.host, gateway.port)}`,
    );
    this.url = joinHostPort(...this.address());
    const what = gateway.advertise === '' ? 'Address' : 'Advertise address';
    const is = gateway.advertise === '' ? 'is' : 'is set to';
    logger.notice(`${what} for gateway ${goQuote(gateway.name)} ${is} ${this.url}`);
    this.urls.set(this.url, 1);
    const blocks = [gateway.tls, ...gateway.gateways.map(({ tls }) => tls)];
    if (blocks.some((tls) => tls?.insecure)) logger.warn(insecureWarning);
    host.accounts.observe(this);
    host.deliverer.beyond = this.sender;
    this.dialer.retries.later(solicitDelayMs, () => {
      for (const cluster of this.clusters.values())
        if (!cluster.implicit) this.dialer.dial(cluster);
    });
  }

  close(): void {
    this.stopped = true;
    this.dialer.retries.close();
    for (const { connection } of [...this.inbound, ...this.outbound]) {
      connection.close(closeReasons.serverShutdown);
    }
    for (const connection of this.strangers) connection.close(closeReasons.serverShutdown);
  }

  /** What others are told to connect to. */
  get advertised(): [host: string, port: number] {
    return splitAddress(this.url);
  }

  /** Accounts whose interest others are told. */
  get accountNames(): Iterable<string> {
    return this.announcer.accountNames;
  }

  private address(): [host: string, port: number] {
    const { advertise, host, port } = this.host.options.gateway;
    if (advertise !== '') {
      const parts = splitHostPort(advertise);
      return parts === undefined ? [advertise, port] : [parts.host, Number(parts.port) || port];
    }
    if (host !== '0.0.0.0' && host !== '::') return [host, port];
    const [own] = this.host.network.addresses?.() ?? [];
    if (own === undefined) {
      const name = goQuote(this.host.options.gateway.name);
      this.host.logger.error(
        `Could not find any non-local IP for gateway ${name} with listen specification ${goQuote(host)}`,
      );
    }
    return [own ?? host, port];
  }

  onAccount(account: Account): void {
    account.sublist.watch((sub, change) => this.recent.note(sub, change));
    this.announcer.follow(account);
  }

  onRemoved(account: Account): void {
    this.announcer.leave(account);
    for (const gateway of this.inbound) gateway.forgetAccount(account);
  }

  // ---- connections ----

  private async openInbound(accepted: Accepted): Promise<void> {
    const { host, strangers } = this;
    if (this.stopped) {
      accepted.stream.destroy();
      return;
    }
    const id = host.nextConnectionId();
    const connection = new Connection(host, accepted.stream, id, connectionKinds.gateway, () => {
      strangers.delete(connection);
      this.inbound.delete(gateway);
    });
    strangers.add(connection);
    const gateway = new InboundGateway(host, connection, this);
    connection.logNotice('Processing inbound gateway connection');
    const { tls } = host.options.gateway;
    if (tls !== undefined) {
      const run = () => accepted.upgrade(tls.timeoutSeconds * 1000);
      const { pinnedCerts } = tls;
      if (!(await secureLink(connection, { type: 'gateway', side: 'server', pinnedCerts, run }))) {
        return;
      }
    }
    if (!connection.closed) gateway.start();
  }

  private async openOutbound(
    cluster: RemoteCluster,
    url: OptionUrl,
    dialled: Dialled,
  ): Promise<void> {
    const { host, strangers } = this;
    const id = host.nextConnectionId();
    const connection = new Connection(host, dialled.stream, id, connectionKinds.gateway, () => {
      strangers.delete(connection);
      this.onOutboundClosed(gateway);
    });
    strangers.add(connection);
    const gateway = new OutboundGateway(host, connection, this, { cluster, url });
    connection.logNotice(`Creating outbound gateway connection to ${goQuote(cluster.name)}`);
    const { tls } = cluster;
    if (tls !== undefined) {
      const serverName = cluster.serverName(url);
      const run = () => dialled.upgrade(tls, serverName, tls.timeoutSeconds * 1000);
      const pinnedCerts = pinnedByBoth(host.options.gateway.tls?.pinnedCerts, tls.pinnedCerts);
      const handshake = { type: 'gateway', side: 'client', pinnedCerts, run } as const;
      const forget = (error: Error & { code?: string }): void => {
        if (error.code === 'ERR_TLS_CERT_ALTNAME_INVALID') cluster.forgetServerName(serverName);
      };
      if (!(await secureLink(connection, handshake, forget))) return;
    }
    if (!connection.closed) gateway.start();
  }

  private onOutboundClosed(gateway: OutboundGateway): void {
    const { cluster } = gateway;
    gateway.end();
    this.sender.outbound = this.sender.outbound.filter((one) => one !== gateway);
    if (this.stopped || gateway.final) return;
    const name = goQuote(cluster.name);
    if (this.clusters.get(cluster.name) === cluster) {
      this.host.logger.debug(`Attempting reconnect for gateway ${name}`);
      this.dialer.redial(cluster);
    } else {
      this.host.logger.debug(`Gateway ${name} not in configuration, not attempting reconnect`);
    }
  }

  private keepsTrying(cluster: RemoteCluster): boolean {
    for (const { clusterName } of this.inbound) if (clusterName === cluster.name) return true;
    this.clusters.delete(cluster.name);
    return false;
  }

  // ---- GatewayRegistry ----

  infoLine(): string {
    const { gateway } = this.host.options;
    const { server_id, server_name, version, max_payload, headers } = this.host.copyInfo();
    const proto = peerProtocol;
    const [host, port] = this.advertised;
    const secured = gateway.tls === undefined ? undefined : (true as const);
    const info: Partial<PeerInfo> = {
      server_id,
      server_name,
      version,
      proto,
      host,
      port,
      headers,
      max_payload,
      auth_required: gateway.username === '' ? undefined : true,
      tls_required: secured,
      tls_verify: secured,
      gateway: gateway.name,
      gateway_urls: [...this.urls.keys()],
      gateway_url: this.url,
      gateway_nrp: true,
      gateway_iom: true,
      tnatsd_sender: this.host.deliverer.sender === null ? undefined : true,
      tnatsd_relogin: gateway.username === '' ? undefined : true,
    };
    return encodePeerInfo(info, false);
  }

  rejects(clusterName: string): boolean {
    return this.host.options.gateway.rejectUnknown && !this.clusters.has(clusterName);
  }

  hasServer(name: string): boolean {
    return name !== '' && (name === this.host.serverName || this.own.hasServer(name));
  }

  registerInbound(gateway: InboundGateway, info: PeerInfo): void {
    const { connection, clusterName } = gateway;
    this.strangers.delete(connection);
    this.inbound.add(gateway);
    connection.logNotice(
      `Inbound gateway connection from ${goQuote(clusterName)} (${info.server_id}) registered`,
    );
    this.announcer.sendQueues(gateway);
    this.learn(info);
    for (const cluster of this.clusters.values()) {
      if (cluster.name !== clusterName)
        connection.sendUtf8(this.gossip(cluster, this.host.serverId));
    }
    this.announcer.sendPlain(gateway);
  }

  private gossip({ name, hosts }: RemoteCluster, serverId: string): string {
    if (hosts.length === 0) return '';
    const gateway_cmd = gatewayCommands.gossip;
    return encodePeerInfo(
      { server_id: serverId, gateway: name, gateway_urls: hosts, gateway_cmd },
      false,
    );
  }

  registerOutbound(gateway: OutboundGateway): boolean {
    const { outbound } = this.sender;
    if (outbound.some(({ cluster }) => cluster.name === gateway.cluster.name)) return false;
    this.strangers.delete(gateway.connection);
    this.sender.outbound = [...outbound, gateway];
    this.reorder();
    return true;
  }

  reorder(): void {
    const { outbound } = this.sender;
    this.sender.outbound = [...outbound].sort((a, b) => a.connection.rttMs - b.connection.rttMs);
  }

  learn({ gateway: name, gateway_urls: hosts = [] }: PeerInfo): void {
    const { gateway } = this.host.options;
    if (name === undefined || name === gateway.name) return;
    const known = this.clusters.get(name);
    if (known !== undefined) {
      known.addHosts(hosts);
      return;
    }
    const cluster = new RemoteCluster(name, gateway.tls);
    cluster.addHosts(hosts);
    if (cluster.hosts.length === 0) return;
    this.clusters.set(name, cluster);
    this.dialer.dial(cluster);
  }

  spread({ gateway, gateway_urls }: PeerInfo): void {
    this.own.tell(
      encodePeerInfo(
        {
          // Not the id of the server: old ones would take it for a new route.
          server_id: `GW${this.host.serverId}`,
          server_name: this.host.serverName,
          gateway,
          gateway_urls,
          gateway_cmd: gatewayCommands.gossip,
        },
        false,
      ),
    );
  }

  // ---- what routes tell ----

  /** A server of this cluster is connected: returns what it should know of other clusters. */
  onMember(gatewayUrl: string): string {
    if (gatewayUrl !== '') this.countUrl(gatewayUrl, 1);
    const id = `GW${this.host.serverId}`;
    return this.outbound.map(({ cluster }) => this.gossip(cluster, id)).join('');
  }

  onMemberGone(gatewayUrl: string): void {
    if (gatewayUrl !== '' && !this.stopped) this.countUrl(gatewayUrl, -1);
  }

  private countUrl(url: string, change: number): void {
    const before = this.urls.get(url) ?? 0;
    const now = before + change;
    if (now > 0) this.urls.set(url, now);
    else this.urls.delete(url);
    if (before > 0 && now > 0) return;
    const line = this.infoLine();
    for (const { connection } of this.inbound) connection.sendUtf8(line);
  }
}

function splitAddress(url: string): [host: string, port: number] {
  const parts = splitHostPort(url);
  return [parts?.host ?? url, Number(parts?.port ?? 0)];
}
