/** How this server introduces itself to others of its cluster: INFO and CONNECT. */
import { goJson } from '../../base/go-json.ts';
import { peerProtocol } from '../../base/version.ts';
import { joinHostPort, splitHostPort } from '../../options/read/go-url.ts';
import type { PeerInfo } from '../../wire/peer-info.ts';
import type { ClusterHost } from '../cluster-host.ts';
import type { OwnLogin } from '../peer-claims.ts';
import type { ClientUrls } from './client-urls.ts';
import type { Neighbours } from './neighbours.ts';

export class OwnIntroduction {
  private readonly host: ClusterHost;
  private readonly urls: ClientUrls;
  private readonly neighbours: Neighbours;

  constructor(host: ClusterHost, urls: ClientUrls, neighbours: Neighbours) {
    this.host = host;
    this.urls = urls;
    this.neighbours = neighbours;
  }

  /** Our INFO, with what is special about one connection. */
  info(special: Partial<PeerInfo> = {}): Partial<PeerInfo> {
    const { host } = this;
    const { cluster } = host.options;
    const own = host.copyInfo();
    const { server_id, server_name, version, go, headers, max_payload, domain } = own;
    const secured = cluster.tls === undefined ? undefined : (true as const);
    const urls = cluster.noAdvertise ? undefined : this.urls.own;
    const leafNodes = this.neighbours.leafNodes?.url ?? '';
    return {
      server_id,
      server_name,
      version,
      go,
      headers,
      max_payload,
      domain,
      proto: peerProtocol,
      jetstream: own.jetstream,
      ...this.address(),
      auth_required: cluster.username === '' ? undefined : true,
      tls_required: secured,
      tls_verify: secured,
      cluster: host.clusterName,
      cluster_dynamic: cluster.name === '' ? true : undefined,
      connect_urls: urls && [...urls.clients],
      ws_connect_urls: urls && [...urls.webSockets],
      import: cluster.permissions?.import,
      export: cluster.permissions?.export,
      lnoc: true,
      lnocu: true,
      ln: true,
      route_pool_size: Math.max(0, cluster.poolSize),
      gateway_url: this.neighbours.gateways?.url,
      leafnode_urls: leafNodes === '' ? undefined : [leafNodes],
      tnatsd_sender: host.deliverer.sender === null ? undefined : true,
      tnatsd_relogin: cluster.username === '' ? undefined : true,
      ...special,
    };
  }

  private address(): Pick<PeerInfo, 'host' | 'port' | 'ip'> {
    const { advertise, host, port } = this.host.options.cluster;
    if (advertise === '') return { host, port };
    const parts = splitHostPort(advertise);
    const told = { host: parts?.host ?? advertise, port: Number(parts?.port) || port };
    return { ...told, ip: `nats-route://${joinHostPort(told.host, told.port)}/` };
  }

  /** The argument of CONNECT. */
  connect({ user, password }: OwnLogin): string {
    const { host } = this;
    const { cluster } = host.options;
    return goJson({
      echo: true,
      verbose: false,
      pedantic: false,
      user: user || undefined,
      pass: password || undefined,
      tls_required: cluster.tls !== undefined,
      headers: !host.options.noHeaderSupport,
      name: host.serverId,
      cluster: host.clusterName,
      cluster_dynamic: cluster.name === '' ? true : undefined,
      lnoc: true,
      ln: true,
    });
  }
}
