/**
 * The composition root: constructs the parts of one server, wires the interfaces that lower layers
 * declare, starts and stops. Nothing imports it but cli/ and the embed API. Owner of: the table of
 * connections, accounts, counters, closed connections.
 *
 * Life: new → start() → (reload, lameDuck)* → shutdown(). `start` resolves when every listener
 * listens; `stopped` resolves when a shutdown is complete.
 */

import { isDeepStrictEqual } from 'node:util';
import { type Account, globalAccountName } from '../account/account.ts';
import { Accounts } from '../account/accounts.ts';
import type { AccountsReload } from '../account/accounts-reload.ts';
import { BcryptChecker, type PasswordChecker } from '../auth/bcrypt-checker.ts';
import type { LeafUsers } from '../auth/leaf-users.ts';
import type { Authenticator } from '../auth/users.ts';
import { nameHash } from '../base/name-hash.ts';
import { Nuid } from '../base/nuid.ts';
import type { AnyClient } from '../client/any-client.ts';
import type { ClientContext } from '../client/client.ts';
import { Client, clientInfo } from '../client/client.ts';
import type { ClientAddresses, ClusterHost } from '../cluster/cluster-host.ts';
import { excessClients, excessLeafNodes } from '../connection/account-members.ts';
import { type CloseReason, closeReasons } from '../connection/close-reason.ts';
import { ClosedConnections, closedConnection } from '../connection/closed-connections.ts';
import { type Connection, connectionKinds } from '../connection/connection.ts';
import {
  type BindResult,
  emptyCounters,
  type ServerCounters,
} from '../connection/connection-host.ts';
import { Faults } from '../connection/faults.ts';
import { FlushQueue } from '../connection/flush-queue.ts';
import type { Guard } from '../connection/guard.ts';
import { ClientLimits } from '../connection/limits/client-limits.ts';
import { RateCounter } from '../connection/rate-counter.ts';
import type {
  Accepted,
  ListenAddress,
  PortState,
  ServerListener,
  ServerNetwork,
} from '../connection/server-network.ts';
import { Deliverer } from '../deliver/deliver.ts';
import { SenderHeaders } from '../deliver/sender-headers.ts';
import { ServiceImports } from '../deliver/service-imports.ts';
import { ServiceLatencies } from '../deliver/service-latency.ts';
import type { SystemEvents } from '../events/system-events.ts';
import { clusterOf } from '../jetstream/meta/cluster-of.ts';
import { joinHostPort } from '../options/read/go-url.ts';
import type { Options, TlsOptions } from '../options/types.ts';
import type { Clock, Random, Scheduler, Timers } from '../platform/clock.ts';
import type { Logger } from '../platform/logger.ts';
import type { Listener } from '../platform/network.ts';
import type { Platform } from '../platform/platform.ts';
import { eachInPieces, inTurns, workTurns } from '../platform/work-turns.ts';
import * as lateGuard from '../rights/connection-guard.ts';
import type { ReadBuffer } from '../wire/client-parser.ts';
import { encodeInfo, type ServerInfo } from '../wire/info.ts';
import type { ServerControls } from './controls/server-controls.ts';
import { createIdentity, type ServerIdentity } from './identity.ts';
import type { LateJetStream } from './jetstream/late-jetstream.ts';
import { LameDuck } from './lame-duck.ts';
import { leafTrustOf } from './leaf-trust.ts';
import { LeavingConnections } from './leaving-connections.ts';
import { ClientListener, type ClientListenerHost } from './listeners/client-listener.ts';
import type { HttpApiListener } from './listeners/http-api-listener.ts';
import * as lateHttpApi from './listeners/http-api-listener.ts';
import { listenError } from './listeners/listen-error.ts';
import type { MqttListener } from './listeners/mqtt-listener.ts';
import * as lateMqtt from './listeners/mqtt-listener.ts';
import { SecuredListeners } from './listeners/secured-listeners.ts';
import type { WebSocketListener, WebSocketListenerHost } from './listeners/websocket-listener.ts';
import * as lateWebSocket from './listeners/websocket-listener.ts';
import {
  hasSystemAccount,
  sharesJetStream,
  systemAccountOf,
  usesRemoteJetStream,
} from './logins/account-rules.ts';
import { Authentication } from './logins/authentication.ts';
import { isOperatorMode } from './logins/is-operator-mode.ts';
import { LateOidc } from './logins/late-oidc.ts';
import type { OperatorMode } from './logins/operator-mode.ts';
import * as lateOperatorMode from './logins/operator-mode.ts';
import { serverAlgorithmOf } from './logins/trusted-keys.ts';
import { SaidLines } from './said-lines.ts';
import { buildServerInfo } from './server-info.ts';
import { ServerLinks } from './server-links.ts';

/** Each is a write of its own. */
const infosPerPiece = 64;

export interface ServerParts {
  readonly platform: Platform;
  readonly network: ServerNetwork;
  readonly logger: Logger;
  readonly controls?: ServerControls | undefined;
}

/** Told about clients coming and going; the embed API turns it into events. */
export interface ConnectionObserver {
  onConnect(connection: Connection): void;
  onDisconnect(connection: Connection, reason: CloseReason): void;
}

export class Server implements ClusterHost, ClientListenerHost {
  options: Options;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly logger: Logger;
  readonly flushQueue: FlushQueue;
  readonly faults: Faults;
  readonly counters: ServerCounters = emptyCounters();
  readonly accounts: Accounts;
  readonly globalAccount: Account;
  systemAccount: Account;
  readonly clients = new Map<number, Connection>();
  readonly clientOf = new Map<Connection, AnyClient>();
  readonly closedConnections: ClosedConnections;
  readonly identity: ServerIdentity;
  readonly serverName: string;
  /** Marks what this server measures, in reply subjects and internal ones. */
  readonly serverHash: string;
  readonly startMs: number;
  configLoadMs: number;
  readonly deliverer: Deliverer;
  /** Only a test server has them. */
  readonly controls: ServerControls | undefined;
  readonly clientLimits: ClientLimits;
  readonly latencies: ServiceLatencies;
  readonly network: ServerNetwork;
  /** Everything that listens for connections; a reload renews its certificates. */
  readonly listeners: SecuredListeners;
  observer: ConnectionObserver | undefined;
  /** Tells the system account what happens; without one there are none. */
  events: SystemEvents | undefined;
  /** Undefined when no operator is configured. */
  readonly operatorMode: OperatorMode | undefined;
  shuttingDown = false;
  /** Wired by program-server.ts. */
  jetstream: LateJetStream | undefined;
  jetStreamEnabled = false;
  lameDuck = false;
  tlsRate: RateCounter | undefined;
  private readonly platform: Platform;
  readonly passwords: PasswordChecker;
  readonly oidc = new LateOidc(this);
  private readonly authentication: Authentication;
  private authenticator: Authenticator;
  leafUsers: LeafUsers;
  private readonly context: ClientContext;
  readonly clientListener: ClientListener;
  /** These three are undefined without their ports, and before the start. */
  websocketListener: WebSocketListener | undefined;
  mqtt: MqttListener | undefined;
  httpApi: HttpApiListener | undefined;
  /** Connections to other servers. */
  readonly links: ServerLinks;
  private listener: Listener | undefined;
  private readonly saidLines: SaidLines;
  private readonly leaving: LeavingConnections;
  private info: ServerInfo;
  /** Other addresses that clients can connect to; empty without a cluster. */
  private addresses: ClientAddresses = { clients: [], webSockets: [] };
  /** The generated name of an unnamed cluster, used until other servers supply a better one. */
  private madeUpClusterName: string;
  /** nats-server's internal clients take the first ids; tools expect clients behind them. */
  private lastId = 4;
  private duck: LameDuck | undefined;
  private readonly closers: (() => Promise<void> | void)[] = [];
  private stopPromise: Promise<void> | undefined;
  private readonly resolveStopped: () => void;
  /** Resolves when the server has stopped, whoever asked for it. */
  readonly stopped: Promise<void>;

  constructor(options: Options, parts: ServerParts) {
    const { platform } = parts;
    this.options = options;
    this.platform = platform;
    this.clock = platform.clock;
    this.timers = platform.timers;
    this.random = platform.random;
    this.logger = parts.logger;
    this.faults = new Faults({
      clock: this.clock,
      logger: this.logger,
      containsFaults: platform.containsFaults === true,
      recover: () => this.deliverer.abandon(),
    });
    this.saidLines = new SaidLines(this.clock);
    this.leaving = new LeavingConnections(this.timers, platform.scheduler);
    this.network = parts.network;
    this.listeners = new SecuredListeners(this);
    this.flushQueue = new FlushQueue(platform.scheduler);
    this.startMs = this.clock.nowMs();
    this.configLoadMs = this.startMs;
    this.identity = createIdentity(platform.random, serverAlgorithmOf(options));
    this.serverName = options.serverName === '' ? this.identity.serverId : options.serverName;
    this.serverHash = nameHash(this.serverName);
    this.accounts = new Accounts({
      random: this.random,
      clock: this.clock,
      timers: this.timers,
      sublistCache: !options.noSublistCache,
    });
    this.accounts.usesRemoteJetStream = (account) => usesRemoteJetStream(account, this.options);
    this.accounts.exportsJetStream = options.jetstream.enabled || sharesJetStream(options);
    this.globalAccount = this.accounts.ensure(globalAccountName);
    this.systemAccount = this.accounts.ensure(systemAccountOf(options));
    this.closedConnections = new ClosedConnections(options.maxClosedClients);
    this.controls = parts.controls;
    this.deliverer = new (parts.controls?.Deliverer ?? Deliverer)(this.random, this.counters, {
      onAutoUnsubscribe: (connection, sub) => {
        connection.logDebug(`Auto-unsubscribe limit of ${sub.max} reached for sid '${sub.sid}'`);
        const client = this.clientOf.get(connection);
        if (client instanceof Client) client.subscriptions.unsubscribe(sub);
      },
    });
    this.deliverer.gate.trust = leafTrustOf(this);
    this.deliverer.uncheckedServers.isMember = (name) =>
      clusterOf(this.jetstream?.current)?.meta.group.core.members.peers.includes(nameHash(name));
    this.deliverer.dropWhenStalled = options.noFastProducerStall;
    if (options.senderHeader.length > 0)
      this.deliverer.sender = new SenderHeaders(options.senderHeader);
    this.clientLimits = new ClientLimits(this);
    this.latencies = new ServiceLatencies(this.deliverer, this.clock, this.random);
    const { latencies } = this;
    this.accounts.onUnanswered = (response, reason) => latencies.reportUnanswered(response, reason);
    this.deliverer.services = new ServiceImports(this.deliverer, latencies, this);
    this.operatorMode = this.createOperatorMode(options);
    this.applyAccounts(options);
    this.passwords = new BcryptChecker(platform.workers, platform.random);
    this.authentication = new Authentication(this, this.passwords, this.oidc);
    this.authenticator = this.authentication.authenticator(options);
    this.leafUsers = this.authentication.leafUsers(options, this.authenticator);
    this.context = {
      deliverer: this.deliverer,
      readArea: parts.network.readBuffer,
      authenticator: this.authenticator,
    };
    this.clientListener = new ClientListener(this, this.context);
    this.madeUpClusterName = new Nuid(this.random).next();
    this.info = this.buildInfo(options.port);
    this.links = new ServerLinks(this);
    ({ promise: this.stopped, resolve: this.resolveStopped } = Promise.withResolvers());
  }

  /** Starts the events and requests of the system account. */
  startEvents(events: SystemEvents): void {
    this.events = events;
    this.deliverer.traces = events.traces;
    events.start();
    this.accounts.observe(events);
    this.operatorMode?.start(events.publisher, this.systemAccount);
  }

  private createOperatorMode(options: Options): OperatorMode | undefined {
    if (!isOperatorMode(options)) return undefined;
    const { accounts, deliverer, logger, network, platform } = this;
    return new lateOperatorMode.OperatorMode({
      options,
      platform,
      logger,
      accounts,
      deliverer,
      clientOf: (connection) => this.clientOf.get(connection),
      accountChanged: async (account) => this.jetstream?.applyAccount(account),
      openHttp: (tls) =>
        network.openHttp?.(tls) ?? Promise.reject(new Error('this network has no HTTP')),
    });
  }

  /** Makes `next` the options: INFO and authenticator follow; live connections do so in reload.ts. */
  applyOptions(next: Options): void {
    this.options = next;
    this.configLoadMs = this.clock.nowMs();
    this.oidc.configure(next);
    this.authenticator = this.authentication.authenticator(next);
    this.leafUsers = this.authentication.leafUsers(next, this.authenticator);
    this.context.authenticator = this.authenticator;
    this.deliverer.dropWhenStalled = next.noFastProducerStall;
    this.setSenderHeader(next.senderHeader);
    this.info = this.buildInfo(this.listener?.port ?? next.port);
  }

  /** Other servers rely on its checks once it has announced them, so it goes on removing such headers until it restarts. */
  private setSenderHeader(subjects: readonly string[]): void {
    const wasOff = this.deliverer.sender === null;
    if (wasOff && subjects.length === 0) return;
    this.deliverer.sender = new SenderHeaders(subjects);
    if (wasOff) this.links.repeatInfo();
  }

  /** A user of that name, or nkey, is configured. */
  hasUser(name: string): boolean {
    return this.authenticator.user(name) !== undefined;
  }

  /** Builds the configured accounts; a reload has found out before which of them differ. */
  applyAccounts(options: Options, reload?: AccountsReload): void {
    this.accounts.map(this.globalAccount, options.mappings);
    this.systemAccount = this.accounts.ensure(systemAccountOf(options));
    const errors = reload?.apply() ?? this.accounts.configure(options.accounts);
    for (const error of errors) this.logger.error(error);
    if (hasSystemAccount(options)) this.accounts.useSystemAccount(this.systemAccount);
  }

  private buildInfo(port: number): ServerInfo {
    return buildServerInfo(this.options, {
      identity: this.identity,
      serverName: this.serverName,
      runtime: this.platform.runtime,
      authRequired: this.authenticator.required,
      port,
      jetStream: this.jetStreamEnabled,
    });
  }

  /** Updates the JetStream flag in INFO. */
  setJetStreamEnabled(enabled: boolean): void {
    this.jetStreamEnabled = enabled;
    this.info = this.buildInfo(this.listener?.port ?? this.options.port);
  }

  // ---- life cycle ----

  /** Opens all listeners. Rejects with nats-server's text when it cannot. */
  async start(): Promise<void> {
    const { options } = this;
    this.limitTlsRate(options.tls?.connectionRateLimit ?? 0);
    this.oidc.configure(this.options);
    if (options.mqtt.port !== 0) this.mqtt = new lateMqtt.MqttListener(this, this.context);
    if (options.websocket.port !== 0) {
      this.websocketListener = new lateWebSocket.WebSocketListener(this, this.scheduler);
    }
    if (options.httpApi.port !== 0)
      this.httpApi = new lateHttpApi.HttpApiListener(this, this.context);
    await this.links.open();
    await this.websocketListener?.start();
    await this.links.startLeafNodes();
    await this.mqtt?.start();
    await this.httpApi?.start();
    if (!options.dontListen) await this.listenForClients();
    await this.links.startRoutes();
  }

  private async listenForClients(): Promise<void> {
    const { options, logger } = this;
    const port = options.port === -1 ? 0 : options.port;
    try {
      this.listener = await this.listeners.listen(
        { host: options.host, port, expectsProxy: options.proxyProtocol },
        options,
        ({ tls }) => tls,
        (accepted) => this.clientListener.accept(accepted),
      );
    } catch (error) {
      throw listenError('client', options, error);
    }
    logger.notice(
      `Listening for client connections on ${joinHostPort(options.host, this.listener.port)}`,
    );
    if (options.proxyProtocol) logger.notice('PROXY protocol enabled for client connections');
    this.logTls();
    options.port = this.listener.port;
    this.info = this.buildInfo(options.port);
  }

  /** Fixed at start, as in nats-server. */
  private limitTlsRate(limit: number): void {
    if (limit <= 0) return;
    const rate = new RateCounter(limit, this.clock);
    rate.report(this.timers, (blocked) =>
      this.logger.warn(`Rejected ${blocked} connections due to TLS rate limiting`),
    );
    this.tlsRate = rate;
    this.onShutdown(() => rate.close());
  }

  private logTls(): void {
    const { options, logger } = this;
    const { tls } = options;
    if (tls === undefined) return;
    const firstOnly = tls.handshakeFirst && tls.handshakeFirstFallbackNs === 0n;
    const available = options.allowNonTls && !firstOnly;
    logger.notice(`TLS ${available ? 'available' : 'required'} for client connections`);
    if (firstOnly) {
      logger.warn('Clients that are not using "TLS Handshake First" option will fail to connect');
    }
  }

  /** Clients can connect. */
  get ready(): boolean {
    return (
      this.options.dontListen ||
      (this.listener !== undefined && !this.lameDuck && !this.shuttingDown)
    );
  }

  /** The port clients connect to; undefined before start. */
  get clientPort(): number | undefined {
    return this.listener?.port;
  }

  /** Runs `close` when the server shuts down: other listeners, log files, port files. */
  onShutdown(close: () => Promise<void> | void): void {
    this.closers.push(close);
  }

  /** Stops: no new connections, what was parsed is routed, buffers are flushed. */
  shutdown(): Promise<void> {
    this.stopPromise ??= this.stop();
    return this.stopPromise;
  }

  private async stop(): Promise<void> {
    // This comes first, so that no event is published for each connection that closes.
    this.events?.shutdown();
    this.logger.notice('Initiating Shutdown...');
    this.shuttingDown = true;
    this.duck?.stop();
    this.httpApi?.drain();
    if (this.mqtt !== undefined) await this.mqtt.stop();
    const cluster = clusterOf(this.jetstream?.current);
    const moving = cluster?.peers.departure.finish();
    if (moving !== undefined) await moving;
    if (cluster !== undefined) await cluster.handovers.leave();
    // Before its clients go: waiting pull requests get an answer.
    await this.jetstream?.stop();
    if (this.deliverer.holds?.isActive) await this.deliverer.holds.whenEmpty();
    this.listeners.close();
    this.websocketListener?.close();
    this.links.close();
    for (const connection of [...this.clients.values()]) {
      connection.close(closeReasons.serverShutdown);
    }
    await this.leaving.gone(Number(this.options.writeDeadlineNs) / 1e6);
    if (this.httpApi !== undefined) await this.httpApi.close();
    for (const close of this.closers.reverse()) await close();
    if (this.network.close !== undefined) await this.network.close();
    this.clientLimits.close();
    this.passwords.close();
    this.oidc.close();
    this.accounts.close();
    this.logger.notice('Server Exiting..');
    this.resolveStopped();
  }

  /** Enters lame duck mode; ends with a shutdown. */
  enterLameDuck(): void {
    if (this.shuttingDown || this.lameDuck || this.listener === undefined) return;
    this.logger.notice('Entering lame duck mode, stop accepting new clients');
    this.lameDuck = true;
    this.events?.onLameDuck();
    this.mqtt?.service.others.ask();
    // Long before the first client is closed; without clients the shutdown waits for it.
    void clusterOf(this.jetstream?.current)?.handovers.handOverAll('replicated');
    clusterOf(this.jetstream?.current)?.peers.departure.begin();
    const { routes, gateways } = this.links;
    const { httpApi } = this;
    const staying = [routes?.listener, gateways?.listener];
    this.listeners.close([...staying, httpApi?.listener]);
    this.websocketListener?.close();
    httpApi?.enterLameDuck();
    const leafs = [...this.links.allLeafNodes()];
    this.duck = new LameDuck({
      options: this.options,
      timers: this.timers,
      random: this.random,
      logger: this.logger,
      connections: [...this.clients.values(), ...leafs.map(({ connection }) => connection)],
      lasting: new Set(leafs.flatMap((leaf) => (leaf.wantsHolds ? [leaf.connection] : []))),
      httpApi: httpApi && {
        isBusy: () => httpApi.isBusy,
        close: () => {
          this.listeners.close(staying);
          httpApi.drain();
        },
      },
      sendLameDuckInfo: () => this.sendLameDuckInfo(),
      shutdown: () => void this.shutdown(),
    });
    this.duck.start();
  }

  private sendLameDuckInfo(): void {
    this.links.enterLameDuck();
    this.sendAsyncInfo((info) => {
      info.ldm = true;
    });
  }

  /** Pushes INFO to the clients that understand it and got their first PONG. */
  sendAsyncInfo(
    change: (info: ServerInfo) => void,
    concerns: (connection: Connection) => boolean = () => true,
  ): void {
    const send = (connection: Connection): void => {
      if (!concerns(connection)) return;
      if (connection.options.protocol < 1 || !connection.firstPongSent) return;
      const info = clientInfo(connection);
      change(info);
      connection.sendUtf8(encodeInfo(info));
    };
    void inTurns(
      workTurns(this.scheduler),
      eachInPieces(this.clients.values(), infosPerPiece, send),
    );
  }

  // ---- ConnectionHost ----

  get clusterName(): string {
    const { cluster, gateway, leafNode } = this.options;
    const inCluster = cluster.port !== 0 || gateway.port !== 0;
    if (inCluster) return cluster.name || this.madeUpClusterName;
    // Its hubs tell a leaf node without a cluster from others by its own name.
    return leafNode.remotes.length === 0 ? '' : cluster.name || this.serverName;
  }

  get otherClusters(): readonly string[] | undefined {
    return this.links.gateways?.outbound.map(({ cluster }) => cluster.name);
  }

  bindAccount(connection: Connection, accountName: string): BindResult {
    const account = this.accounts.get(accountName);
    if (account === undefined) return 'unknownAccount';
    const before = connection.account;
    before.remove(connection);
    connection.account = account;
    connection.applyLimits();
    this.clientLimits.replaceIdle(connection);
    const isLeaf = connection.kind === connectionKinds.leaf;
    const excess = isLeaf ? excessLeafNodes(account) : excessClients(account);
    if (excess >= 0) return 'tooManyConnections';
    if (this.clientLimits.isOverLimit(connection)) return 'tooManyOfUser';
    account.add(connection);
    if (account !== before) {
      this.events?.onMembersChanged(before);
      this.events?.onMembersChanged(account);
    }
    return 'ok';
  }

  guardOf(connection: Connection): Guard | null {
    return lateGuard.guardOf(connection, this.deliverer, (account) =>
      this.jetstream?.current?.account(account.name),
    );
  }

  mayLog(line: string): boolean {
    return this.saidLines.mayLog(line);
  }

  copyInfo(): ServerInfo {
    const { clients, webSockets } = this.addresses;
    return {
      ...this.info,
      cluster: this.clusterName || undefined,
      connect_urls: [...clients],
      ws_connect_urls: [...webSockets],
    };
  }

  nextConnectionId(): number {
    return ++this.lastId;
  }

  // ---- ClusterHost ----

  get serverId(): string {
    return this.identity.serverId;
  }

  get readArea(): ReadBuffer {
    return this.network.readBuffer;
  }

  listen(
    where: ListenAddress,
    tlsOf: (options: Options) => TlsOptions | undefined,
    onAccept: (accepted: Accepted) => void,
  ): Promise<ServerListener> {
    return this.listeners.listen(where, this.options, tlsOf, onAccept);
  }

  get scheduler(): Scheduler {
    return this.platform.scheduler;
  }

  get acceptLeafNode(): WebSocketListenerHost['acceptLeafNode'] {
    if (this.options.leafNode.port === 0) return undefined;
    return (...leaf) => this.links.leafNodes?.acceptWebSocket(...leaf);
  }

  setClusterName(name: string): void {
    this.madeUpClusterName = name;
    this.logger.notice(`Cluster name updated to ${name}`);
  }

  advertise(addresses: ClientAddresses): void {
    const { clients, webSockets } = this.addresses;
    this.addresses = addresses;
    const changed = {
      nats: !isDeepStrictEqual(clients, addresses.clients),
      websocket: !isDeepStrictEqual(webSockets, addresses.webSockets),
    };
    if (this.shuttingDown || this.lameDuck) return;
    this.sendAsyncInfo(
      () => {},
      ({ transport }) => (transport === 'websocket' ? changed.websocket : changed.nats),
    );
  }

  readFile(path: string): Promise<Buffer> {
    return this.platform.disk.readFile(path);
  }

  accountsWithStream(name: string): Account[] {
    const all = [...(this.jetstream?.current?.accounts.values() ?? [])];
    return all.filter(({ streams }) => streams.has(name)).map(({ account }) => account);
  }

  get expiryClock(): Clock {
    return this.jetstream?.current?.host.clock ?? this.clock;
  }

  get clusterSize(): number {
    return 1 + this.peerIds.size;
  }

  get peerIds(): ReadonlySet<string> {
    return new Set([...this.links.routeConnections()].map(({ link }) => link?.remoteId ?? ''));
  }

  hasJetStream(account: Account): boolean {
    return this.jetstream?.current?.account(account.name) !== undefined;
  }

  onGroupNeeded(group: string): void {
    clusterOf(this.jetstream?.current)?.groups.all.get(group)?.onNeeded();
  }

  servesAsset(key: string): boolean {
    return clusterOf(this.jetstream?.current)?.handovers.serves(key) === true;
  }

  onRouteClosed(serverName: string, interest: () => Map<string, Set<string>>): void {
    clusterOf(this.jetstream?.current)?.handovers.onRouteClosed(serverName, interest());
  }

  onRoutesLost(serverName: string, probe: () => Promise<PortState>): void {
    const cluster = clusterOf(this.jetstream?.current);
    cluster?.groups.syncNow();
    void cluster?.crashes.onRoutesLost(serverName, async () => (await probe()) !== 'answers');
    void cluster?.ended.onRoutesLost(serverName, probe);
  }

  jetStreamSharing(isDialled: boolean): 'shared' | 'apart' | 'undecided' {
    if (!this.options.jetstream.enabled) return 'shared';
    const cluster = clusterOf(this.jetstream?.current);
    if (!isDialled) return cluster === undefined ? 'apart' : 'shared';
    const state = cluster?.extension?.state ?? 'own';
    return ({ own: 'apart', extends: 'shared', undecided: 'undecided' } as const)[state];
  }

  onHubReach(account: string, isCutOff: boolean): void {
    clusterOf(this.jetstream?.current)?.notify((part) => part.onHubReach?.(account, isCutOff));
  }

  onLeafNode(connection: Connection): void {
    if (connection.account === this.systemAccount)
      clusterOf(this.jetstream?.current)?.notify((part) => part.onHubConnected?.());
    // The origins of mirrors and sources may be reachable through this connection.
    const streams = this.jetstream?.current?.account(connection.account.name)?.streams;
    for (const { mirror, sources } of streams?.values() ?? []) {
      mirror?.hurry();
      sources.hurry();
    }
    this.events?.onConnected(connection);
  }

  onConnected(connection: Connection): void {
    this.observer?.onConnect(connection);
    this.events?.onConnected(connection);
  }

  onConnectionClosed(connection: Connection, reason: CloseReason): void {
    const { kind } = connection;
    if (kind === connectionKinds.route || kind === connectionKinds.gateway) return;
    const known = this.clients.delete(connection.id);
    try {
      this.events?.onDisconnected(connection, reason);
    } finally {
      // Whatever becomes of the event, the connection must not count against the account's limit any more.
      connection.account.remove(connection);
    }
    this.events?.onMembersChanged(connection.account);
    this.closedConnections.add(closedConnection(connection, reason));
    if (!known) return;
    this.observer?.onDisconnect(connection, reason);
    this.leaving.add(connection);
  }
}
