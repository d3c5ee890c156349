/**
 * The interface through which monitoring reads its server. Implemented by server/. Everything is read when a document is
 * built, so a reload needs no call. Nothing here may block.
 */

import type { Account } from '../account/account.ts';
import type { OidcStatus } from '../auth/oidc/oidc-status.ts';
import type { Gateways } from '../cluster/gateway/gateways.ts';
import type { ClosedConnections } from '../connection/closed-connections.ts';
import type { Connection } from '../connection/connection.ts';
import type { ServerCounters } from '../connection/connection-host.ts';
import type { WorkerLoad } from '../connection/server-network.ts';
import type { SystemLine } from '../events/system-line.ts';
import type { JetStream } from '../jetstream/local/jetstream.ts';
import type { CertificateTime } from '../options/read/certificate-times.ts';
import type { Options, TlsOptions } from '../options/types.ts';
import type { Clock, Scheduler, Timers } from '../platform/clock.ts';
import type { Logger } from '../platform/logger.ts';
import type { ProcessStats } from '../platform/process-stats.ts';
import type { CacheStats } from '../transport/ocsp/response-cache.ts';
import type { ServerInfo } from '../wire/info.ts';
import type { HttpApiNumbers } from './http-api-metrics.ts';
import type { LeafNodeFacts } from './leafz.ts';
import type { MqttNumbers } from './mqtt-metrics.ts';
import type { RouteFacts } from './routez.ts';
import type { MqttDropFacts } from './survey/facts.ts';

export interface MonitorContext {
  /** Current options, after the last reload. */
  readonly options: Options;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
  readonly process: ProcessStats;
  readonly counters: ServerCounters;
  /** Our own version, beside `info().version`. */
  readonly tnatsdVersion: string;
  readonly startMs: number;
  readonly configLoadMs: number;
  /** When the last reload failed; undefined: it succeeded, or there was none. */
  readonly reloadFailedMs?: number | undefined;
  /** Requests per endpoint path; monitoring counts, the server keeps (a restart of the listener does not reset). */
  readonly httpRequests: Map<string, number>;
  readonly closedConnections: ClosedConnections;
  readonly systemAccount: Account | undefined;

  /** INFO without the fields of one client: id, name, host, port, what is required, connect_urls. */
  info(): ServerInfo;
  websocketConnectUrls(): readonly string[];
  /** Open connections of clients and leaf nodes. */
  connections(): Iterable<Connection>;
  /** Counts only clients. */
  openConnectionCount(): number;
  /** Absent where there are none. */
  leafNodes?(): Iterable<LeafNodeFacts>;
  /** Absent without a cluster. */
  routes?(): Iterable<RouteFacts>;
  /** `host:port` of those in `routes` that are not known to lead to a connected server, or to this one. */
  silentRoutes?(): string[];
  /** With `sender_header`: the members of JetStream that lack that option. */
  uncheckedServers?(): string[];
  /** Undefined without a system account. */
  systemLine?(): SystemLine | undefined;
  /** The free bytes on the file system of this folder; undefined if that is unknown. */
  availableBytes?(path: string): number | undefined;
  accounts(): Iterable<Account>;
  account(name: string): Account | undefined;
  /** Why the server is not ready, in nats-server's words, or which I/O worker is stuck. Undefined if all is well. */
  notReady(): { text: string; mayPass: boolean } | undefined;
  /** A sentence for each remote of `leafnodes` that is enabled and has no connection. */
  unconnectedRemotes?(): string[];
  isLameDuck?(): boolean;
  /** When the first certificate of a tls block expires; undefined when unknown. */
  certificateNotAfterMs(tls: TlsOptions): number | undefined;
  /** Those that are loaded. Their files may hold newer ones. */
  certificates?(): readonly CertificateTime[];
  /** Why other servers would refuse this one after a restart. */
  restartErrors?(): Promise<string[]>;
  /** Undefined while JetStream is off. */
  jetstream?(): JetStream | undefined;
  /** One entry for each I/O worker. */
  workerLoads?(): readonly WorkerLoad[];
  /** Undefined when there are none. */
  gateways?(): Gateways | undefined;
  /** Undefined without `http_api`. */
  httpApiNumbers?(): HttpApiNumbers | undefined;
  /** Undefined without an MQTT listener. */
  mqttNumbers?(): MqttNumbers | undefined;
  mqttDrops?(): MqttDropFacts[];
  /** The smallest of the machine's memory, the container's limit and `GOMEMLIMIT`. */
  memoryLimitBytes?(): number;
  /** The path of the store, if it is in a temporary folder because `store_dir` is not set. */
  temporaryStore?(): string | undefined;
  /** One entry for each OpenID Connect provider. */
  oidcStatus?(): OidcStatus[];
  /** The cache of OCSP answers about peers; undefined when there is none. */
  ocspCacheStats?(): CacheStats | undefined;
}
