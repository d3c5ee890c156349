/**
 * One entry of `leafnodes { remotes }`: a hub, or a cluster of hubs, that this server connects to, again and
 * again. It knows the URLs: those that are configured and those that the hub tells, tried in turn. After a failed
 * attempt it waits the reconnect interval and up to as long again; after a connection the interval, and more when
 * the connection ended for a reason that will not go away at once.
 */

import { goQuote } from '../../base/go-quote.ts';
import { shuffled } from '../../base/shuffled.ts';
import { textFileBytes } from '../../base/text-file.ts';
import { emptyTls } from '../../options/default-options.ts';
import { joinHostPort, tryGoUrl, UrlError } from '../../options/read/go-url.ts';
import type { OptionUrl, RemoteLeafOptions } from '../../options/types.ts';
import type { Timer } from '../../platform/clock.ts';
import { isAddress } from '../../transport/addresses/is-address.ts';
import type { ProxyTarget } from '../../transport/proxy/http-tunnel.ts';
import type { PeerInfo } from '../../wire/peer-info.ts';
import type { ClusterHost } from '../cluster-host.ts';
import { type Credentials, credentialsOfFile, credentialsOfSeed } from './leaf-credentials.ts';

export const dialTimeoutDefaultMs = 1000;
/** URLs that a hub may tell. */
const toldUrlsMax = 1000;

const ms = (ns: bigint): number => Number(ns) / 1e6;

/** Opens a connection to `url`; rejects when that fails. Resolves when it has begun. */
export type OpenRemote = (remote: Remote, url: OptionUrl) => Promise<void>;

export class Remote {
  /** Replaced by a reload. */
  options: RemoteLeafOptions;
  private readonly host: ClusterHost;
  private readonly openConnection: OpenRemote;
  private urls: OptionUrl[];
  private current: OptionUrl | undefined;
  /** A host name to check certificates against when a hub tells addresses only. */
  private tlsName = '';
  private login: { user: string; password: string | undefined } | undefined;
  /** The hub wants TLS, though no tls block says so. */
  needsTls: boolean;
  credentials: Credentials | undefined;
  /** Before the next attempt. */
  delayMs = 0;
  private stopped = false;
  private connecting = false;
  private timer: Timer | undefined;
  /** From the first attempt that fails until it is connected: for `jetstream_cluster_migrate`. */
  private cutOff: Timer | undefined;

  constructor(host: ClusterHost, options: RemoteLeafOptions, openConnection: OpenRemote) {
    this.host = host;
    this.options = options;
    this.openConnection = openConnection;
    this.urls = [...options.urls];
    if (!options.noRandomize) this.urls = shuffled(this.urls, host.random);
    this.needsTls = options.tls !== undefined;
    for (const url of this.urls) {
      this.noteName(url);
      if (url.user !== undefined) this.login ??= { user: url.user, password: url.password };
      if (url.scheme.toLowerCase() === 'wss') this.needsTls = true;
    }
  }

  get accountName(): string {
    return this.options.localAccount || '$G';
  }

  /** All URLs are of WebSockets, or none. */
  get webSocket(): boolean {
    return /^wss?$/i.test(this.options.urls[0]?.scheme ?? '');
  }

  /** The HTTP proxy to go through. */
  get proxy(): ProxyTarget | undefined {
    const { url: text, username: user, password, tls } = this.options.proxy;
    const url = text === '' ? undefined : tryGoUrl(text);
    if (url === undefined || url instanceof UrlError) return undefined;
    const secure = url.scheme.toLowerCase() === 'https';
    return {
      host: url.hostname,
      port: Number(url.port) || (secure ? 443 : 80),
      tls: secure ? (tls ?? emptyTls()) : undefined,
      user,
      password,
    };
  }

  /** It is wanted, and may connect. */
  get wanted(): boolean {
    return (
      !this.stopped && !this.options.disabled && !this.host.shuttingDown && !this.host.lameDuck
    );
  }

  // ---- when ----

  /** Connects now, or after `delayMs`; tries until it works. */
  start(): void {
    this.attempt(true, 1);
  }

  /** The connection has ended. */
  again(): void {
    const { leafNode } = this.host.options;
    this.after(ms(leafNode.reconnectIntervalNs), () => this.attempt(false, 1));
  }

  stop(): void {
    this.stopped = true;
    this.pause();
  }

  onConnected(): void {
    if (this.cutOff === undefined) return;
    this.cutOff.clear();
    this.cutOff = undefined;
    this.host.onHubReach(this.accountName, false);
  }

  private onUnreachable(): void {
    const { host, options, accountName } = this;
    if (!options.jetstreamClusterMigrate || !this.wanted) return;
    this.cutOff ??= host.timers.after(ms(options.jetstreamClusterMigrateDelayNs), () =>
      host.onHubReach(accountName, true),
    );
  }

  /** No further attempt until `start`. It is not missed meanwhile. */
  pause(): void {
    this.clearTimer();
    this.onConnected();
  }

  private clearTimer(): void {
    this.timer?.clear();
    this.timer = undefined;
  }

  private after(delayMs: number, action: () => void): void {
    this.clearTimer();
    if (!this.wanted) return;
    this.timer = this.host.timers.after(delayMs, () => {
      this.timer = undefined;
      if (this.wanted) action();
    });
  }

  private attempt(first: boolean, count: number): void {
    const { delayMs } = this;
    this.delayMs = 0;
    if (delayMs > 0) this.after(delayMs, () => void this.connect(first, count));
    else if (this.wanted) void this.connect(first, count);
  }

  private async connect(first: boolean, count: number): Promise<void> {
    if (this.connecting) return;
    this.connecting = true;
    const url = this.nextUrl();
    try {
      await this.readCredentials();
      await this.openConnection(this, url);
    } catch (error) {
      this.report(url, first, count, (error as Error).message);
      this.onUnreachable();
      const interval = ms(this.host.options.leafNode.reconnectIntervalNs);
      const delay = interval + this.host.random.below(Math.max(1, Math.floor(interval)));
      this.after(delay, () => void this.connect(first, count + 1));
    } finally {
      this.connecting = false;
    }
  }

  private report(url: OptionUrl, first: boolean, count: number, why: string): void {
    const { logger, options } = this.host;
    const every = first ? options.connectErrorReports : options.reconnectErrorReports;
    const text = `Error trying to connect as leafnode to remote server ${goQuote(url.host)} (attempt ${count}): ${why}`;
    if (count === 1 || count % every === 0) logger.error(text);
    else logger.debug(text);
  }

  /** Read for each connection, so that new ones count without a reload. */
  private async readCredentials(): Promise<void> {
    const { credentials, nkey } = this.options;
    if (credentials !== '') {
      this.credentials = credentialsOfFile(
        textFileBytes(await this.host.readFile(credentials)).toString('utf8'),
      );
    } else if (nkey !== '') this.credentials = credentialsOfSeed(nkey);
  }

  // ---- where ----

  /** The next one in turn; the one that was tried last goes to the end. */
  private nextUrl(): OptionUrl {
    const [first] = this.urls;
    if (this.current !== undefined && this.current === first && this.urls.length > 1) {
      this.urls.push(this.urls.shift()!);
    }
    this.current = this.urls[0]!;
    return this.current;
  }

  /** What the hub tells are the members of its cluster now; the configured ones stay. */
  useInfo({ leafnode_urls: urls = [], ws_connect_urls: webSocketUrls = [] }: PeerInfo): void {
    if (this.options.ignoreDiscoveredServers) return;
    if (urls.length === 0 && webSocketUrls.length === 0) return;
    const { webSocket, options } = this;
    const scheme = webSocket ? (this.needsTls ? 'wss' : 'ws') : 'nats-leaf';
    const told = (webSocket ? webSocketUrls : urls).slice(0, toldUrlsMax).flatMap((text) => {
      const url = tryGoUrl(`${scheme}://${text}`);
      const known = url instanceof UrlError || options.urls.some(({ host }) => host === url.host);
      return known ? [] : [url];
    });
    for (const url of told) this.noteName(url);
    this.urls = [...told, ...options.urls];
  }

  private noteName({ hostname }: OptionUrl): void {
    if (this.tlsName === '' && !isAddress(hostname)) this.tlsName = hostname;
  }

  /** What the hub's certificate must be for. */
  serverName({ hostname }: OptionUrl): string {
    return isAddress(hostname) && this.tlsName !== '' ? this.tlsName : hostname;
  }

  /** User and password, or token, for CONNECT. */
  loginFor(url: OptionUrl): { user?: string; pass?: string; auth_token?: string } {
    const own = url.user === undefined ? this.login : { user: url.user, password: url.password };
    if (own === undefined) return {};
    // Whoever gives a single word may mean a user or a token.
    if (own.password === undefined) return { user: own.user, auth_token: own.user };
    return { user: own.user, pass: own.password };
  }

  /** As a log line shows it. */
  static shownAddress(url: OptionUrl, address: string): string {
    const whole = joinHostPort(address, Number(url.port));
    return whole === url.host ? goQuote(url.host) : `${goQuote(url.host)} (${whole})`;
  }

  /** How long connecting may take. */
  get dialTimeoutMs(): number {
    const { leafNode } = this.host.options;
    const ofProxy = ms(this.options.proxy.timeoutNs);
    if (ofProxy > 0) return ofProxy;
    return ms(this.options.dialTimeoutNs) || ms(leafNode.dialTimeoutNs) || dialTimeoutDefaultMs;
  }

  get infoTimeoutMs(): number {
    return ms(this.options.firstInfoTimeoutNs) || dialTimeoutDefaultMs;
  }
}
