/**
 * A connection to another server of the cluster: handshake, interest in both directions, messages.
 *
 *     dialled: CONNECT → ← INFO   INFO →        accepted: INFO → ← CONNECT, INFO
 *
 * When both may compress, the dialler answers INFO with one that names the mode, both switch, and each repeats its
 * INFO. After both INFOs the registry (routes.ts) decides whether the connection may stay; then each side tells its
 * interest. There is no acknowledgement: who dialled sends a PING, and connects once more when the PONG is there,
 * until the pool is full.
 */

import { isDeepStrictEqual } from 'node:util';
import type { Account } from '../../account/account.ts';
import type { Answer } from '../../auth/bcrypt-checker.ts';
import { goQuote } from '../../base/go-quote.ts';
import { closeReasons } from '../../connection/close-reason.ts';
import type { Connection } from '../../connection/connection.ts';
import { Link } from '../../connection/link.ts';
import type { OptionUrl } from '../../options/types.ts';
import { eachInPieces, type Pieces } from '../../platform/work-turns.ts';
import { leaveInTurns } from '../../subject/leave-in-turns.ts';
import { InvalidSubjectError } from '../../subject/sublist.ts';
import { roles, Subscription } from '../../subject/subscription.ts';
import type { InboundMsg } from '../../wire/inbound-msg.ts';
import { encodePeerInfo, type PeerInfo } from '../../wire/peer-info.ts';
import type { MessageForm, PeerArguments } from '../../wire/peer-line.ts';
import type { MessageOperation, PeerOperation } from '../../wire/peer-parser.ts';
import { announceBeforeReading, announceInTurns, linesPerPiece } from '../announce-in-turns.ts';
import type { Interest } from '../announced-interest.ts';
import type { ClusterHost } from '../cluster-host.ts';
import { agreeOnCompression, compressionModes, levelOf, mayCompress } from '../compression.ts';
import { Peer } from '../peer.ts';
import { PeerClaims, SentLogin } from '../peer-claims.ts';
import type { RouteRegistry } from './registry.ts';
import { decodeRouteConnect, type RouteConnect } from './route-connect.ts';
import type { RouteTarget } from './route-dialer.ts';
import {
  decodeInterest,
  encodeInterest,
  type RemoteInterest,
  type RouteDialect,
} from './route-lines.ts';
import { routePermissions } from './route-permissions.ts';
import { routeLogin } from './route-url.ts';
import { WaitingInterest } from './waiting-interest.ts';

/** The cluster name that stands for "none" in interest of leaf nodes. */
const reservedCluster = '_';

const oldDialect: RouteDialect = {
  accountName: '',
  origins: false,
  originsInUnsub: false,
  leafNodes: false,
};

export class Route extends Peer {
  private readonly registry: RouteRegistry;
  readonly link = new Link();
  /** The target that this side dialled; undefined for an accepted connection. */
  readonly target: RouteTarget | undefined;
  /** Where to reconnect if the connection is lost. For an accepted connection, the other side supplies it. */
  url: OptionUrl | undefined;
  /** This side connects again when it is gone: it dialled, or gave up another connection for this one. */
  solicited: boolean;
  /** The other server is listed in `routes`. */
  explicit: boolean;
  /** Another connection was closed for this one, perhaps on both sides. */
  retry = false;
  /** Never to be dialled again. */
  final = false;
  /** The only account that it carries; empty: those of its place in the pool. */
  accountName: string;
  poolIndex = -1;
  /** The other server knows no pool, or this one has none: it carries everything. */
  noPool = false;
  /** As INFO and monitoring name it. */
  compression = '';
  gossipMode: number;
  /** After the next PONG, another connection of the pool is dialled. */
  dialsNext = false;
  /** The other side's INFO. */
  info: Partial<PeerInfo> = {};
  /** The credentials that the peer has sent. */
  readonly claims: PeerClaims;
  private readonly sentLogin = new SentLogin();
  private registered = false;
  private negotiated = false;
  private dialect = oldDialect;
  private forms: Record<MessageOperation, MessageForm> | undefined;
  private readonly waiting = new WaitingInterest();
  /** While new permissions are applied in pieces: whether the former ones let the other side hear of a subject. */
  private mayStillKnow: ((subject: string) => boolean) | undefined = undefined;

  constructor(
    host: ClusterHost,
    connection: Connection,
    registry: RouteRegistry,
    target: RouteTarget | undefined,
  ) {
    super(host, connection);
    this.registry = registry;
    this.claims = new PeerClaims(host, connection, ({ cluster, routes }) => ({
      ...cluster,
      urls: routes,
    }));
    this.target = target;
    this.url = target?.url;
    this.solicited = target !== undefined;
    this.explicit = target?.explicit === true;
    this.accountName = target?.accountName ?? '';
    this.gossipMode = target?.gossipMode ?? 0;
    this.awaitsConnect = target === undefined;
    connection.link = this.link;
    connection.verbose = false;
  }

  start(): void {
    const { connection, registry, target } = this;
    const { cluster } = this.host.options;
    // A PING would interfere with the switch to compression.
    if (mayCompress(cluster.compression.mode)) connection.pings.watchUntilStart();
    else connection.pings.startEarly();
    if (target === undefined) connection.startAuthTimer(cluster.authTimeoutSeconds);
    else {
      connection.logDebug('Route connect msg sent');
      const login = this.sentLogin.note(routeLogin(target.url, this.host.options));
      connection.sendUtf8(`CONNECT ${registry.self.connect(login)}\r\n`);
    }
    if (!this.delaysInfo) this.sendInfo(cluster.compression.mode, 0, this.gossipMode);
    connection.logNotice('Route connection created');
    connection.stream.resume();
  }

  /** The side that dialled sends its INFO only when it knows the compression mode and its index in the pool. */
  get delaysInfo(): boolean {
    const { compression, poolSize } = this.host.options.cluster;
    const pooled = this.accountName === '' && poolSize >= 1;
    return this.target !== undefined && (pooled || mayCompress(compression.mode));
  }

  /** The INFO that opens the connection, or repeats it once it is compressed. */
  sendInfo(mode: string, poolIndex = 0, gossipMode = 0): void {
    const { auto } = compressionModes;
    const configured = this.host.options.cluster.compression.mode;
    const info = this.registry.self.info({
      nonce: this.host.random.bytes(11).toString('base64url'),
      // The current level of s2_auto is not announced.
      compression: configured === auto ? auto : mode,
      route_pool_idx: poolIndex,
      route_account: this.target === undefined ? undefined : this.accountName,
      gossip_mode: gossipMode,
    });
    this.connection.sendUtf8(encodePeerInfo(info));
  }

  formOf(operation: MessageOperation): MessageForm | undefined {
    return this.forms?.[operation];
  }

  // ---- authentication ----

  protected processConnect(json: string): void {
    if (!this.awaitsConnect) {
      if (this.target === undefined) this.claims.renew(json);
      return;
    }
    const connect = decodeRouteConnect(json);
    if (connect === undefined) {
      this.violate('CONNECT cannot be parsed');
      return;
    }
    const admitted = this.claims.admit(connect);
    if (typeof admitted === 'boolean') this.judge(admitted, connect);
    else this.pauseFor(admitted, (answer) => this.judge(answer, connect));
  }

  /** After a reload, sends the credentials again if they have changed. */
  renewLogin(): void {
    const { target, info, host, connection } = this;
    if (target !== undefined && info.tnatsd_relogin)
      this.sentLogin.renew(connection, routeLogin(target.url, host.options));
  }

  /** After a reload, closes the connection if its credentials are no longer accepted. */
  async admitAgain(): Promise<void> {
    if (this.awaitsConnect) return;
    const admitted = await this.claims.isAdmitted();
    if (admitted || this.closed) return;
    if (admitted === false) this.final = true;
    this.refuseClaim(admitted, this.claims.user);
  }

  private judge(admitted: Answer, connect: RouteConnect): void {
    const { connection, registry } = this;
    const { user, lang, gateway, cluster, isDynamic, name } = connect;
    if (!admitted) {
      this.refuseClaim(admitted, user);
      return;
    }
    connection.clearAuthTimer();
    connection.connectReceived = true;
    const claim = { name: cluster, isDynamic, serverId: name, isCaller: true };
    if (lang !== '') this.refuse('attempted to connect to route port', closeReasons.wrongPort);
    else if (gateway !== '') {
      const text = `Rejecting connection from gateway ${goQuote(gateway)} on the Route port`;
      this.refuse(text, closeReasons.wrongGateway);
    } else if (cluster === reservedCluster) {
      const text = `Rejecting connection, cluster name ${goQuote(cluster)} is reserved`;
      this.refuse(text, closeReasons.clusterNameConflict);
    } else if (!registry.agreeOnCluster(claim)) {
      const ours = goQuote(this.host.clusterName);
      const text = `Rejecting connection, cluster name ${goQuote(cluster)} does not match ${ours}`;
      this.refuse(text, closeReasons.clusterNameConflict);
    } else this.awaitsConnect = false;
  }

  // ---- INFO ----

  protected processInfo(info: PeerInfo): void {
    const { connection, host, link, registry } = this;
    if (this.target !== undefined && !this.registered)
      registry.listed.onReached(this.target.url.host, info.server_name);
    if (info.server_id === host.serverId) {
      link.remoteId = info.server_id;
      connection.close(closeReasons.duplicateRoute);
      return;
    }
    const { cluster: name = '', server_id: serverId, server_name } = info;
    const claim = { name, isDynamic: info.cluster_dynamic === true, serverId, isCaller: false };
    if (name === reservedCluster || (name !== '' && !registry.agreeOnCluster(claim))) {
      connection.close(closeReasons.clusterNameConflict);
      return;
    }
    if (this.registered) {
      registry.update(this, info);
      return;
    }
    if (this.target === undefined && server_name === host.serverName) {
      connection.logError(`Remote server has a duplicate name: ${goQuote(server_name)}`);
      connection.close(closeReasons.duplicateServerName);
      return;
    }
    if (!this.negotiate(info)) this.introduce(info);
  }

  /** True: the other side repeats its INFO, compressed; or the connection is closed. */
  private negotiate({ compression: offered }: PeerInfo): boolean {
    const { connection, host, target } = this;
    const options = host.options.cluster.compression;
    if (!mayCompress(options.mode)) {
      const { notSupported, off } = compressionModes;
      this.compression = !offered || options.mode === notSupported ? notSupported : off;
      return false;
    }
    if (this.negotiated) {
      if (target !== undefined) connection.pings.startEarly();
      return false;
    }
    this.negotiated = true;
    let agreed: string;
    try {
      agreed = agreeOnCompression(options.mode, offered);
    } catch (error) {
      this.refuse((error as Error).message, closeReasons.protocolViolation);
      return true;
    }
    connection.pings.startEarly();
    this.compression = agreed;
    if (!mayCompress(agreed)) return false;
    const rttMs = connection.rttMs || host.clock.nowMs() - connection.startMs;
    const level = levelOf(agreed, rttMs, options);
    this.compression = level;
    // The side that dialled names the mode while the other side still reads uncompressed bytes.
    if (target !== undefined) this.sendInfo(level);
    this.compress(level);
    if (target === undefined) this.sendInfo(level);
    return true;
  }

  /** Called when both sides have sent their INFO. */
  private introduce(info: PeerInfo): void {
    const { connection, host, link, registry, target } = this;
    this.info = { ...info };
    link.remoteId = info.server_id;
    link.remoteName = info.server_name;
    link.traces = info.proto >= 3;
    if (target === undefined) this.accountName = info.route_account ?? '';
    this.speakAs(info);
    connection.headers = info.headers && !host.options.noHeaderSupport;
    const { accountName } = this;
    if (accountName !== '') info.route_account = accountName;
    this.registered = registry.places.register(this, info);
    const quoted = goQuote(info.server_id);
    if (!this.registered) {
      connection.logDebug(`Detected duplicate remote route ${quoted}`);
      connection.close(closeReasons.duplicateRoute);
      return;
    }
    const of = accountName === '' ? '' : ` for account ${goQuote(accountName)}`;
    connection.logDebug(`Registering remote route ${quoted}${of}`);
    this.renewLogin();
  }

  private speakAs({ ln, lnoc, lnocu }: PeerInfo): void {
    const { accountName, link } = this;
    const leafNodes = ln === true;
    link.accountName = accountName;
    link.wantsOrigin = leafNodes || lnoc === true;
    this.dialect = {
      accountName,
      origins: link.wantsOrigin,
      originsInUnsub: leafNodes || lnocu === true,
      leafNodes,
    };
    const account = accountName === '';
    this.forms = {
      RMSG: { origin: false, account, header: false },
      HMSG: { origin: false, account, header: true },
      LMSG: { origin: true, account, header: true },
    };
  }

  protected override processPong(): void {
    super.processPong();
    const { mode } = this.host.options.cluster.compression;
    if (mode === compressionModes.auto) this.useCompression();
    if (!this.dialsNext) return;
    this.dialsNext = false;
    this.registry.dialNext(this);
  }

  /** Writes with the level that is configured, or suits the round trip. */
  useCompression(): void {
    const { compressed, connection } = this;
    const options = this.host.options.cluster.compression;
    if (compressed === null) return;
    compressed.mode = levelOf(options.mode, connection.rttMs, options);
    this.compression = compressed.mode;
  }

  /** The other server's protocol version. It is 0 for one that cannot be notified of changes. */
  get protocol(): number {
    return this.info.proto ?? 0;
  }

  protected override processError(text: string): void {
    this.connection.logError(`Route Error ${text}`);
    this.connection.close(closeReasons.parseError);
  }

  // ---- interest ----

  /** Announces all interest that the other side is permitted to know. */
  sendInterest(): void {
    announceBeforeReading(this.connection, this.announceAll());
  }

  private *announceAll(): Pieces<void> {
    yield* eachInPieces(this.registry.interest.of(this), linesPerPiece, (one) =>
      this.announce(one),
    );
    this.connection.logDebug('Route sent local subscriptions');
  }

  /** The other side changed what it imports and exports: it may want to know more than before. */
  usePermissionsOf({ import: imports, export: exports }: PeerInfo): void {
    const { import: oldImports, export: oldExports } = this.info;
    if (isDeepStrictEqual([imports, exports], [oldImports, oldExports])) return;
    this.info = { ...this.info, import: imports, export: exports };
    const [before, now] = [
      routePermissions(undefined, oldExports),
      routePermissions(undefined, exports),
    ];
    const announceNew = (interest: Interest): void => {
      const { subject } = interest;
      if (now.canSubscribe(subject) && !before.canSubscribe(subject)) this.announce(interest);
    };
    const all = this.registry.interest.of(this);
    void announceInTurns(this.connection, eachInPieces(all, linesPerPiece, announceNew));
  }

  /** This server has other permissions than `before`. The next change must wait for the result. */
  followPermissions(before: RouteRegistry['permissions']): void | Promise<void> {
    return announceInTurns(this.connection, this.reviseInterest(before));
  }

  private *reviseInterest(before: RouteRegistry['permissions']): Pieces<void> {
    const { connection, registry } = this;
    const now = registry.permissions;
    const knew = (subject: string): boolean => before?.canPublish(subject) !== false;
    const isForbidden = (subject: string): boolean => now?.canSubscribe(subject) === false;
    this.mayStillKnow = knew;
    this.waiting.drop((_account, subject) => isForbidden(subject));
    yield* eachInPieces(connection.subs.values(), linesPerPiece, (sub) => {
      if (isForbidden(sub.subject)) this.drop(sub);
      else sub.useFilter(now?.denyFilterFor(sub.subject) ?? null);
    });
    yield* eachInPieces(registry.interest.of(this), linesPerPiece, (interest) => {
      const knows = now?.canPublish(interest.subject) !== false;
      if (knows === knew(interest.subject)) return;
      if (knows) this.announce(interest);
      else this.retract(interest);
    });
    this.mayStillKnow = undefined;
  }

  announce(interest: Interest): void {
    const { connection, registry } = this;
    if (registry.permissions?.canPublish(interest.subject) === false) {
      // Interest that ends now would not be found any more by the piece that was to retract it.
      if (interest.count === 0 && this.mayStillKnow?.(interest.subject)) this.retract(interest);
      return;
    }
    const line = encodeInterest(interest, this.dialect);
    if (connection.trace) connection.traceOut(line.trimEnd(), '');
    connection.send(line);
  }

  /** Retracts interest that the other side is no longer permitted to know. */
  retract(interest: Interest): void {
    this.connection.send(encodeInterest({ ...interest, count: 0 }, this.dialect));
  }

  protected processInterest(operation: PeerOperation, line: string): boolean {
    if (!this.registered) return false;
    const { connection, registry } = this;
    const interest = decodeInterest(operation, line, this.dialect);
    if (interest === undefined) return false;
    const { accountName, subject, queue, key } = interest;
    const known = connection.subs.get(key);
    if (operation.endsWith('-')) {
      if (known !== undefined) this.drop(known);
      this.waiting.delete(key);
      this.paceInterest(known && this.sublistOf(known));
      return true;
    }
    if (registry.interest.isMoving(accountName, this)) return true;
    const account = registry.interest.accountFor(accountName, subject, this);
    if (account === undefined) this.waiting.add(interest);
    else if (known === undefined) this.place(account, interest);
    else if (queue !== '') account.sublist.reweigh(known, interest.weight);
    this.paceInterest(account?.sublist);
    return true;
  }

  private place(account: Account, interest: RemoteInterest): void {
    const { connection, registry } = this;
    const { subject, queue, key } = interest;
    const { permissions } = registry;
    if (permissions?.canSubscribe(subject) === false) {
      connection.logDebug(
        `Can not export ${goQuote(subject)}, ignoring remote subscription request`,
      );
      return;
    }
    const sub = new Subscription(connection, subject, queue, key);
    sub.role = roles.remote;
    sub.weight = interest.weight;
    sub.leaf = interest.leaf;
    sub.origin = interest.origin;
    sub.filter = permissions?.denyFilterFor(subject) ?? null;
    try {
      account.sublist.insert(sub);
      connection.subs.set(key, sub);
    } catch (error) {
      if (!(error instanceof InvalidSubjectError)) throw error;
      connection.logError('Could not insert subscription: sublist: invalid subject');
      connection.sendErr('Invalid Subscription');
    }
  }

  /** Called when an account was created. Adds the interest that the other side has already announced for it. */
  placeInterest(account: Account): void {
    for (const interest of this.waiting.take(account.name)) this.place(account, interest);
  }

  override forgetAccount(account: Account): void {
    super.forgetAccount(account);
    for (const sub of this.connection.subs.values()) {
      if (accountNameOf(sub) !== account.name) continue;
      this.connection.subs.delete(sub.sid);
      const { sid: key, subject, queue, weight, leaf, origin } = sub;
      this.waiting.add({ accountName: account.name, subject, queue, weight, leaf, origin, key });
    }
  }

  private drop(sub: Subscription): void {
    sub.closed = true;
    this.connection.subs.delete(sub.sid);
    this.sublistOf(sub)?.remove(sub);
  }

  private sublistOf(sub: Subscription): Account['sublist'] | undefined {
    return this.host.accounts.get(accountNameOf(sub))?.sublist;
  }

  /** Drops all interest that came over this connection, which has closed. */
  dropAll(): void {
    const { flushQueue } = this.connection.host;
    if (this.connection.subs.size > 0)
      this.host.onRouteClosed(this.link.remoteName, () => this.subjectsByAccount());
    const all = this.connection.subs.takeAll();
    void leaveInTurns(
      flushQueue.scheduler,
      all,
      (sub) => this.drop(sub),
      (sub) => this.sublistOf(sub),
    );
    this.waiting.drop(() => true);
  }

  private subjectsByAccount(): Map<string, Set<string>> {
    const all = new Map<string, Set<string>>();
    for (const sub of this.connection.subs.values()) {
      const name = accountNameOf(sub);
      all.set(name, (all.get(name) ?? new Set<string>()).add(sub.subject));
    }
    return all;
  }

  /** Drops the interest that this connection no longer carries. */
  dropInterest(fits: (accountName: string, subject: string) => boolean): void {
    for (const sub of this.connection.subs.values()) {
      if (fits(accountNameOf(sub), sub.subject)) this.drop(sub);
    }
    this.waiting.drop(fits);
  }

  // ---- messages ----

  protected override accountOf(msg: InboundMsg, args: PeerArguments): Account | undefined {
    if (this.accountName === '') return super.accountOf(msg, args);
    return this.host.accounts.get(this.accountName);
  }
}

/** The account name is part of the subscription's key. */
function accountNameOf({ sid }: Subscription): string {
  const start = sid.indexOf(' ') + 1;
  return sid.slice(start, sid.indexOf(' ', start));
}
