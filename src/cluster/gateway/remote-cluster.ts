/** Another cluster: its name, and where its servers are, as configured and as they tell. */

import { nameHash } from '../../base/name-hash.ts';
import { shuffled } from '../../base/shuffled.ts';
import { wayHashLength } from '../../deliver/reply-way.ts';
import { tryGoUrl, UrlError } from '../../options/read/go-url.ts';
import type { OptionUrl, TlsOptions } from '../../options/types.ts';
import type { Random } from '../../platform/clock.ts';
import { isAddress } from '../../transport/addresses/is-address.ts';

/** Servers of one cluster that are remembered. */
const urlsMax = 1024;

/** What stands for a cluster, or a server's id, in reply subjects. */
export function wayHash(name: string): string {
  return nameHash(name).slice(0, wayHashLength);
}

export class RemoteCluster {
  readonly name: string;
  readonly hash: string;
  /** Not configured: others told of it. */
  readonly implicit: boolean;
  /** Replaced by a reload. */
  tls: TlsOptions | undefined;
  private readonly configured: readonly OptionUrl[];
  private urls = new Map<string, OptionUrl>();
  /** For certificates of servers that are known by their address only. */
  private tlsName = '';
  /** Somebody is busy connecting. */
  dialling = false;

  constructor(name: string, tls: TlsOptions | undefined, configured?: readonly OptionUrl[]) {
    this.name = name;
    this.hash = wayHash(name);
    this.implicit = configured === undefined;
    this.tls = tls;
    this.configured = configured ?? [];
    this.useConfigured();
  }

  private useConfigured(): void {
    for (const url of this.configured) this.add(url);
  }

  private add(url: OptionUrl): void {
    if (this.urls.has(url.host) || this.urls.size >= urlsMax) return;
    this.urls.set(url.host, url);
    if (this.tls !== undefined && this.tlsName === '' && !isAddress(url.hostname)) {
      this.tlsName = url.hostname;
    }
  }

  /** `host:port` of each. */
  get hosts(): string[] {
    return [...this.urls.keys()];
  }

  /** Other servers of the cluster, as `host:port`. */
  addHosts(hosts: readonly string[]): void {
    for (const host of hosts) {
      const url = tryGoUrl(`${this.tls === undefined ? 'nats' : 'tls'}://${host}`);
      if (!(url instanceof UrlError)) this.add(url);
    }
  }

  /** These are all, besides those configured. */
  useHosts(hosts: readonly string[]): void {
    this.urls = new Map();
    this.useConfigured();
    this.addHosts(hosts);
  }

  shuffled(random: Random): OptionUrl[] {
    return shuffled(this.urls.values(), random);
  }

  /** What the certificate of a server must be for. */
  serverName({ hostname }: OptionUrl): string {
    return isAddress(hostname) && this.tlsName !== '' ? this.tlsName : hostname;
  }

  /** A certificate was for another name. */
  forgetServerName(name: string): void {
    if (this.tlsName === name) this.tlsName = '';
  }
}
