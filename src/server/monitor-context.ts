/**
 * The view of a server for monitoring. It reads directly from the server, so that a reload needs no
 * call.
 */

import type { Account } from '../account/account.ts';
import type { OidcStatus } from '../auth/oidc/oidc-status.ts';
import { tnatsdVersion } from '../base/version.ts';
import type { Gateways } from '../cluster/gateway/gateways.ts';
import type { ClosedConnections } from '../connection/closed-connections.ts';
import type { Connection } from '../connection/connection.ts';
import type { ServerCounters } from '../connection/connection-host.ts';
import type { WorkerLoad } from '../connection/server-network.ts';
import type { SystemLine } from '../events/system-line.ts';
import type { JetStream } from '../jetstream/local/jetstream.ts';
import type { MonitorContext } from '../monitor/context.ts';
import type { HttpApiNumbers } from '../monitor/http-api-metrics.ts';
import type { LeafNodeFacts } from '../monitor/leafz.ts';
import type { MqttNumbers } from '../monitor/mqtt-metrics.ts';
import type { RouteFacts } from '../monitor/routez.ts';
import type { MqttDropFacts } from '../monitor/survey/facts.ts';
import type { CertificateTime } from '../options/read/certificate-times.ts';
import type { Options, TlsOptions } from '../options/types.ts';
import type { Clock, Scheduler, Timers } from '../platform/clock.ts';
import type { Logger } from '../platform/logger.ts';
import { memoryLimitOf } from '../platform/memory/memory-limit.ts';
import type { Platform } from '../platform/platform.ts';
import type { ProcessStats } from '../platform/process-stats.ts';
import type { CacheStats } from '../transport/ocsp/response-cache.ts';
import type { ServerInfo } from '../wire/info.ts';
import type { LoadedCertificates } from './listeners/loaded-certificates.ts';
import type { ServerOcsp } from './listeners/server-ocsp.ts';
import { hasSystemAccount } from './logins/account-rules.ts';
import type { Server } from './server.ts';

export class ServerMonitorContext implements MonitorContext {
  private readonly server: Server;
  private readonly platform: Platform;
  private readonly ocsp: ServerOcsp;
  /** Set when the server gets its first tls block. */
  loaded: LoadedCertificates | undefined;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
  readonly process: ProcessStats;
  readonly counters: ServerCounters;
  readonly tnatsdVersion = tnatsdVersion;
  readonly startMs: number;
  readonly httpRequests = new Map<string, number>();
  readonly closedConnections: ClosedConnections;
  /** When the last reload of the configuration failed. */
  configFailedMs: number | undefined = undefined;

  constructor(server: Server, platform: Platform, ocsp: ServerOcsp) {
    this.server = server;
    this.ocsp = ocsp;
    this.platform = platform;
    this.clock = platform.clock;
    this.timers = platform.timers;
    this.scheduler = server.scheduler;
    this.logger = server.logger;
    this.process = platform.processStats;
    this.counters = server.counters;
    this.startMs = server.startMs;
    this.closedConnections = server.closedConnections;
  }

  get options(): Options {
    return this.server.options;
  }

  get configLoadMs(): number {
    return this.server.configLoadMs;
  }

  get systemAccount(): Account | undefined {
    return hasSystemAccount(this.options) ? this.server.systemAccount : undefined;
  }

  info(): ServerInfo {
    return this.server.copyInfo();
  }

  websocketConnectUrls(): readonly string[] {
    return this.info().ws_connect_urls ?? [];
  }

  *connections(): Iterable<Connection> {
    yield* this.server.clients.values();
    for (const { connection } of this.leafNodes()) yield connection;
  }

  leafNodes(): Iterable<LeafNodeFacts> {
    return this.server.links.allLeafNodes();
  }

  openConnectionCount(): number {
    return this.server.clients.size;
  }

  routes(): Iterable<RouteFacts> {
    return this.server.links.routeFacts();
  }

  silentRoutes(): string[] {
    return this.server.links.silentRoutes();
  }

  systemLine(): SystemLine | undefined {
    return this.server.events?.line;
  }

  availableBytes(path: string): number | undefined {
    return this.platform.machine.availableBytes(path);
  }

  accounts(): Iterable<Account> {
    return this.server.accounts.all();
  }

  account(name: string): Account | undefined {
    return this.server.accounts.get(name);
  }

  httpApiNumbers(): HttpApiNumbers | undefined {
    return this.server.httpApi?.numbers();
  }

  memoryLimitBytes(): number {
    return memoryLimitOf(this.platform);
  }

  temporaryStore(): string | undefined {
    return this.server.jetstream?.temporaryStore;
  }

  mqttDrops(): MqttDropFacts[] {
    return this.server.mqtt?.drops() ?? [];
  }

  mqttNumbers(): MqttNumbers | undefined {
    return this.server.mqtt?.numbers();
  }

  workerLoads(): readonly WorkerLoad[] {
    return this.server.network.workerLoads?.() ?? [];
  }

  uncheckedServers(): string[] {
    const { sender, uncheckedServers } = this.server.deliverer;
    return sender === null ? [] : uncheckedServers.members;
  }

  oidcStatus(): OidcStatus[] {
    return this.server.oidc.status;
  }

  ocspCacheStats(): CacheStats | undefined {
    return this.ocsp.cacheStats;
  }

  jetstream(): JetStream | undefined {
    return this.server.jetstream?.current;
  }

  gateways(): Gateways | undefined {
    return this.server.links.gateways;
  }

  isLameDuck(): boolean {
    return this.server.lameDuck;
  }

  unconnectedRemotes(): string[] {
    return this.server.links.leafNodes?.unconnectedRemotes() ?? [];
  }

  notReady(): { text: string; mayPass: boolean } | undefined {
    if (!this.server.ready)
      return { text: 'failed to be ready for connections after 1ms: server', mayPass: true };
    const text = this.server.network.workerError?.();
    return text === undefined ? undefined : { text, mayPass: false };
  }

  certificateNotAfterMs(tls: TlsOptions): number | undefined {
    const first = tls.certFile || tls.certificates[0]?.certFile;
    return this.loaded?.times.find(({ option, file }) => option === 'cert_file' && file === first)
      ?.endMs;
  }

  certificates(): readonly CertificateTime[] {
    return this.loaded?.times ?? [];
  }

  get reloadFailedMs(): number | undefined {
    return this.configFailedMs ?? this.loaded?.refusedMs;
  }

  /** A server without routes and gateways has nothing to lose by a restart. */
  async restartErrors(): Promise<string[]> {
    const { links } = this.server;
    const isLinked = [...links.routeConnections(), ...links.allGateways()].length > 0;
    return (isLinked && (await this.loaded?.restartErrors())) || [];
  }
}
