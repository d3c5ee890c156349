/** What system events see of a server, and monitoring's documents for their requests. */

import type { Account } from '../account/account.ts';
import type { KnownAccounts } from '../account/resolver.ts';
import { errorText } from '../base/error-text.ts';
import { type Feature, ownFeatures } from '../base/features.ts';
import type { GoRecord } from '../base/go-json-decode.ts';
import { closeExcess } from '../client/account-changes.ts';
import { clientInfo } from '../client/client.ts';
import type { Connection } from '../connection/connection.ts';
import type { ServerCounters } from '../connection/connection-host.ts';
import type { ServiceHalf } from '../deliver/remote-latency.ts';
import {
  type DocumentName,
  type EventDocuments,
  type EventsHost,
  type GatewayLinks,
  noAnswer,
  RefusedDocument,
} from '../events/events-host.ts';
import { clusterOf } from '../jetstream/meta/cluster-of.ts';
import { buildAccountDetail, buildAccountz } from '../monitor/accountz.ts';
import { buildAccstatz } from '../monitor/accstatz.ts';
import { buildConnz } from '../monitor/connz.ts';
import type { MonitorContext } from '../monitor/context.ts';
import { expvarDocument } from '../monitor/expvarz.ts';
import { buildGatewayz } from '../monitor/gatewayz.ts';
import { healthzInTurns, healthzOptions } from '../monitor/healthz.ts';
import { buildJetStreamStatsz } from '../monitor/jetstream-numbers.ts';
import { buildJsz, isMetaLeader, type JszOptions, jszOfAccount } from '../monitor/jsz.ts';
import { buildLeafz } from '../monitor/leafz.ts';
import { BadArgumentError, type StateChoice } from '../monitor/query.ts';
import { buildRoutez } from '../monitor/routez.ts';
import * as lateReport from '../monitor/send-report.ts';
import { buildSubsz } from '../monitor/subsz.ts';
import { buildVarz } from '../monitor/varz.ts';
import { mergedFeatureFlags } from '../options/feature-flags.ts';
import type { Options } from '../options/types.ts';
import type { Clock, Random, Scheduler, Timers } from '../platform/clock.ts';
import type { Logger } from '../platform/logger.ts';
import type { ProcessStats } from '../platform/process-stats.ts';
import { wireSubject } from '../subject/tokens.ts';
import { encodeInfo, type ServerInfo } from '../wire/info.ts';
import type { Server } from './server.ts';

export class ServerEventsHost implements EventsHost {
  private readonly server: Server;
  private readonly context: MonitorContext;
  readonly reload: () => Promise<void>;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly scheduler: Scheduler;
  readonly random: Random;
  readonly logger: Logger;
  readonly process: ProcessStats;
  readonly counters: ServerCounters;
  readonly startMs: number;
  readonly globalAccount: Account;
  readonly documents: EventDocuments;

  constructor(server: Server, context: MonitorContext, reload: () => Promise<void>) {
    this.server = server;
    this.context = context;
    this.reload = reload;
    this.clock = server.clock;
    this.timers = server.timers;
    this.scheduler = server.scheduler;
    this.random = server.random;
    this.logger = server.logger;
    this.process = context.process;
    this.counters = server.counters;
    this.startMs = server.startMs;
    this.globalAccount = server.globalAccount;
    this.documents = new MonitorDocuments(context);
  }

  get options(): Options {
    return this.server.options;
  }

  get systemAccount(): Account {
    return this.server.systemAccount;
  }

  get clusterName(): string {
    return this.server.clusterName;
  }

  get serverHash(): string {
    return this.server.serverHash;
  }

  info(): ServerInfo {
    return this.server.copyInfo();
  }

  featureFlags(): ReadonlyMap<string, boolean> {
    return mergedFeatureFlags(this.options.featureFlags);
  }

  accounts(): Iterable<Account> {
    return this.server.accounts.all();
  }

  account(name: string): Account | undefined {
    return name === '' ? undefined : this.server.accounts.get(name);
  }

  jetStream(): object | undefined {
    return buildJetStreamStatsz(this.server.jetstream?.current);
  }

  clusterFeatures(): readonly Feature[] | undefined {
    const { jetstream, options } = this.server;
    return clusterOf(jetstream?.current) && ownFeatures(options.jetstream);
  }

  hasStreams(account: Account): boolean {
    const streams = this.server.jetstream?.current?.accounts.get(account.name)?.streams;
    return streams !== undefined && streams.size > 0;
  }

  sendReport(reply: string, name: DocumentName): void {
    lateReport
      .sendReport(this.context, reply, name)
      .catch((error) =>
        this.logger.error(`The report for another server failed: ${errorText(error)}`),
      );
  }

  serviceHalf(half: ServiceHalf): void {
    const exporter = this.account(half.account);
    if (exporter !== undefined) this.server.latencies.processHalf(exporter, half);
  }

  gateways(): Iterable<GatewayLinks> {
    return this.server.links.gatewayConnections();
  }

  /** No JWT can change an account of the configuration: who asks for it learns so, as from nats-server. */
  get claimless(): KnownAccounts | undefined {
    const { operatorMode, accounts } = this.server;
    if (operatorMode !== undefined) return undefined;
    return {
      isKnown: (key) => accounts.get(key) !== undefined,
      updateClaims: () => Promise.reject(new Error('account validation failed')),
      disable() {},
    };
  }

  routes(): Iterable<Connection> {
    return this.server.links.routeConnections();
  }

  closeExcess(account: Account): void {
    closeExcess(account);
  }

  client(id: number): Connection | undefined {
    return this.server.clients.get(id);
  }

  clientCount(): number {
    return this.server.clients.size;
  }

  sendLameDuckInfo(connection: Connection): boolean {
    if (connection.options.protocol < 1 || !connection.firstPongSent) return false;
    connection.sendUtf8(encodeInfo({ ...clientInfo(connection), ldm: true }));
    return true;
  }
}

type Build = (context: MonitorContext, options: GoRecord) => object | typeof noAnswer;

const states = new Map<bigint, StateChoice>([
  [0n, 'open'],
  [1n, 'closed'],
  [2n, 'all'],
]);

const documents: Record<DocumentName, Build> = {
  VARZ: (context) => buildVarz(context),
  SUBSZ: (context, options) =>
    buildSubsz(context, {
      subs: options.bool('subscriptions'),
      offset: options.int('offset'),
      limit: options.int('limit'),
      test: wireSubject(options.text('test')),
      account: options.text('account'),
    }),
  CONNZ: (context, options) =>
    buildConnz(context, {
      sort: options.text('sort'),
      auth: options.bool('auth'),
      subs: options.bool('subscriptions'),
      detail: options.bool('subscriptions_detail'),
      offset: options.int('offset'),
      limit: options.int('limit'),
      cid: options.int('cid'),
      state: states.get(options.int('state')) ?? 'none',
      user: options.text('user'),
      account: options.text('acc'),
      mqttClient: options.text('mqtt_client'),
      filterSubject: wireSubject(options.text('filter_subject')),
    }),
  ROUTEZ: (context, options) =>
    buildRoutez(context, {
      subs: options.bool('subscriptions'),
      detail: options.bool('subscriptions_detail'),
    }),
  GATEWAYZ: (context, options) => {
    const account = options.text('account_name');
    return buildGatewayz(context, {
      name: options.text('name'),
      account,
      accounts: options.bool('accounts') || account !== '',
      subs: options.bool('subscriptions'),
      detail: options.bool('subscriptions_detail'),
    });
  },
  LEAFZ: (context, options) =>
    buildLeafz(context, {
      subs: options.bool('subscriptions'),
      account: options.text('account'),
    }),
  ACCOUNTZ: (context, options) => buildAccountz(context, options.text('account')),
  ACCSTATZ: (context, options) =>
    buildAccstatz(context, {
      unused: options.bool('include_unused'),
      accounts: options.list('accounts'),
    }),
  ACCOUNTINFO: (context, options) => buildAccountDetail(context, options.text('account')),
  JSZ: (context, options) => {
    if (options.bool('of_account')) return jszOfAccount(context, jszOptionsOf(options));
    if (options.bool('leader_only') && !isMetaLeader(context.jetstream?.())) return noAnswer;
    return buildJsz(context, jszOptionsOf(options));
  },
  HEALTHZ: (context, options) => healthzInTurns(context, healthzOptions(options)),
  EXPVARZ: (context) => expvarDocument(context.process),
  IPQUEUESZ: () => ({}),
  RAFTZ: (context, options) =>
    clusterOf(context.jetstream?.())?.peers.status.buildRaftz(
      options.text('account'),
      options.text('group'),
    ) ?? {},
};

function jszOptionsOf(options: GoRecord): JszOptions {
  return {
    account: options.text('account'),
    accounts: options.bool('accounts'),
    streams: options.bool('streams'),
    consumers: options.bool('consumer'),
    directConsumers: options.bool('direct_consumer'),
    config: options.bool('config'),
    leaderOnly: options.bool('leader_only'),
    offset: Number(options.int('offset')),
    limit: Number(options.int('limit')),
    raft: options.bool('raft'),
    streamLeaderOnly: options.bool('stream_leader_only'),
  };
}

export class MonitorDocuments implements EventDocuments {
  private readonly context: MonitorContext;

  constructor(context: MonitorContext) {
    this.context = context;
  }

  build(name: DocumentName, options: GoRecord): object | typeof noAnswer {
    try {
      return documents[name](this.context, options);
    } catch (error) {
      if (error instanceof BadArgumentError) throw new RefusedDocument(error.message);
      throw error;
    }
  }
}
