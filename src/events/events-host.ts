/** What system events need of the server they tell about. Implemented by server/. */

import type { Account } from '../account/account.ts';
import type { KnownAccounts } from '../account/resolver.ts';
import type { Feature } from '../base/features.ts';
import type { GoRecord } from '../base/go-json-decode.ts';
import type { Connection } from '../connection/connection.ts';
import type { ServerCounters } from '../connection/connection-host.ts';
import type { ServiceHalf } from '../deliver/remote-latency.ts';
import type { Options } from '../options/types.ts';
import type { Clock, Random, Scheduler, Timers } from '../platform/clock.ts';
import type { Logger } from '../platform/logger.ts';
import type { ProcessStats } from '../platform/process-stats.ts';
import type { ServerInfo } from '../wire/info.ts';

/** The documents of monitoring, which also answer requests. */
export type DocumentName =
  | 'VARZ'
  | 'SUBSZ'
  | 'CONNZ'
  | 'ROUTEZ'
  | 'GATEWAYZ'
  | 'LEAFZ'
  | 'ACCOUNTZ'
  | 'ACCSTATZ'
  | 'ACCOUNTINFO'
  | 'JSZ'
  | 'HEALTHZ'
  | 'EXPVARZ'
  | 'IPQUEUESZ'
  | 'RAFTZ';

/** Not a failure: nobody answers, as when only a leader should. */
export const noAnswer = Symbol('no answer');

/** The request cannot be served; the message is the description in the answer. */
export class RefusedDocument extends Error {
  readonly code = 'ERR_DOCUMENT';
}

export interface EventDocuments {
  /**
   * The document for decoded options (request-options.ts has their keys). Throws RefusedDocument.
   */
  build(name: DocumentName, options: GoRecord): object | typeof noAnswer;
}

export interface GatewayLinks {
  readonly clusterName: string;
  readonly outbound: Connection;
  readonly inbound: readonly Connection[];
}

export interface EventsHost {
  /** Current options, after the last reload. */
  readonly options: Options;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly scheduler: Scheduler;
  readonly random: Random;
  readonly logger: Logger;
  readonly process: ProcessStats;
  readonly counters: ServerCounters;
  readonly startMs: number;
  readonly globalAccount: Account;
  readonly systemAccount: Account;
  readonly clusterName: string;
  /** Stands for this server in subjects. */
  readonly serverHash: string;
  readonly documents: EventDocuments;
  info(): ServerInfo;
  featureFlags(): ReadonlyMap<string, boolean>;
  /** Accounts that this server knows; none is fetched. */
  accounts(): Iterable<Account>;
  account(name: string): Account | undefined;
  /** JetStream's numbers for STATSZ; undefined while it is off. */
  jetStream?(): object | undefined;
  /** What this server can do beyond nats-server. Undefined unless JetStream runs, in a cluster. */
  clusterFeatures?(): readonly Feature[] | undefined;
  hasStreams?(account: Account): boolean;
  /** Responds to a request of another server that has the header `reportHeaderName`. */
  sendReport?(reply: string, name: DocumentName): void;
  /** The server of a responder tells how long a measured service took. */
  serviceHalf?(half: ServiceHalf): void;
  /** Asked about JWTs where no operator is; whoever has operators answers by himself (claims-requests.ts). */
  readonly claimless?: KnownAccounts | undefined;
  /** Connections to and from other clusters. */
  gateways(): Iterable<GatewayLinks>;
  /** Connections to other servers of the cluster. */
  routes(): Iterable<Connection>;
  /** The account has more connections than it may, here and elsewhere: the latest ones here go. */
  closeExcess(account: Account): void;
  client(id: number): Connection | undefined;
  clientCount(): number;
  /** Reads the configuration again; rejects with the text to show. */
  reload(): Promise<void>;
  /** Tells one client that the server will go; false when it would not understand. */
  sendLameDuckInfo(connection: Connection): boolean;
}
