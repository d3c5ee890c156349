/**
 * One class for every socket: identity, state, outbound buffer, timers and the way it ends. What a
 * kind speaks is the business of its protocol object (client/, later route, gateway, leaf node).
 * Owner: the worker whose loop reads the socket.
 *
 * Life: constructed with its stream, `start` when it may be read, `close(reason)` once. A close
 * detaches the connection from account and server at once, flushes what is buffered unless the
 * reason forbids it, and gives the stream until the write deadline to take it.
 *
 * Whatever the event loop calls on behalf of a connection is guarded: its stream (`onFault`), its timers (`after`) and its
 * promises (`watch`). An exception there closes this connection only; see faults.ts.
 */

import type { Account } from '../account/account.ts';
import type { WaysBack } from '../account/ways-back.ts';
import type { AuthUser } from '../auth/auth-user.ts';
import { shownNkey } from '../auth/nkeys.ts';
import type { PermissionSet } from '../auth/permissions.ts';
import type { ResponsePermits } from '../auth/response-permits.ts';
import { LargeMap } from '../base/large-map.ts';
import type { RecentMap } from '../base/recent-map.ts';
import { withoutJwts } from '../base/without-jwts.ts';
import { formatDuration } from '../options/duration.ts';
import type { Timer, TimerKind } from '../platform/clock.ts';
import type { Stream } from '../platform/network.ts';
import type { Subscription } from '../subject/subscription.ts';
import type { TlsState } from '../transport/tls/tls-state.ts';
import { type ConnectOptions, defaultConnectOptions } from '../wire/connect.ts';
import { encodeErr, protocolErrors } from '../wire/protocol-errors.ts';
import { type CloseReason, closeReasons, closesWithoutFlush } from './close-reason.ts';
import type { ConnectionHost } from './connection-host.ts';
import type { Dialect } from './dialect.ts';
import type { Guard } from './guard.ts';
import { type ConnectionKind, connectionKinds, idNames, kindNames } from './kinds.ts';
import type { Throttle } from './limits/throttle.ts';
import type { Link } from './link.ts';
import { Outbound } from './outbound.ts';
import { Pings } from './pings.ts';
import { ProducerStall } from './producer-stall.ts';
import { type Timing, timingOf } from './timing.ts';

export { type ConnectionKind, connectionKinds } from './kinds.ts';

/** How the bytes travel, for /connz and connection types. */
export type ConnectionTransport = 'nats' | 'websocket' | 'mqtt' | 'http' | 'in-process';

export type { TlsState };

const limitGraceMs = 20;

export class Connection {
  readonly id: number;
  readonly kind: ConnectionKind;
  readonly host: ConnectionHost;
  readonly outbound: Outbound;
  stream: Stream;
  transport: ConnectionTransport = 'nats';
  /** The server at the other end; null for clients. */
  link: Link | null = null;
  /** The parser of a NATS client. `suspend` returns the function that resumes it, unless it is suspended already. */
  reader: { suspend(): (() => void) | undefined } | null = null;
  /** Null for those who speak NATS. */
  dialect: Dialect | null = null;
  account: Account;
  /** By sid, which for clients of every protocol goes through `sidKey`. */
  readonly subs = new LargeMap<string | number, Subscription>();
  options: ConnectOptions = defaultConnectOptions();
  /** Undefined: everything is allowed. */
  permissions: PermissionSet | undefined;
  /** Null unless the permissions have denials or rights. */
  guard: Guard | null = null;
  /** `allow_responses`: replies this connection may publish to for a while. */
  responses: ResponsePermits | undefined;
  /** Where its answers to requests of other clusters go; null when it got none. */
  waysBack: WaysBack | null = null;
  /** Requests of other servers' clients that are measured: when each came, by its reply subject. */
  measured: RecentMap<string, number> | null = null;
  /** Null: no rate limit has ever applied to it. */
  throttle: Throttle | null = null;
  /** Subscription and payload limits; -1 is unlimited. */
  maxSubs = -1;
  maxPayload = -1;
  echo = true;
  headers = false;
  verbose = true;
  trace = false;
  closed = false;
  /** It is closed, or will be at the end of the turn. Nothing is read or delivered any more. */
  doomed = false;
  closeReason: CloseReason | undefined;
  connectReceived = false;
  firstPongSent = false;
  /** Name of the user, as monitoring shows it. */
  userName = '';
  /** Who logged in; undefined before, and without authentication. */
  user: AuthUser | undefined;
  nonce = '';
  /** Key of the trusted proxy that the client came through; empty without one. */
  proxyKey = '';
  /** Credentials from the cookies of a WebSocket's upgrade, for what CONNECT leaves empty. */
  cookies: { jwt: string; user: string; pass: string; token: string } | undefined;
  /** See `Upgraded.foreignPage`. */
  foreignPage: string | undefined;
  tls: TlsState | undefined;
  readonly startMs: number;
  lastActivityMs: number;
  lastInMs: number;
  stopMs = 0;
  /** Of the last PING that was answered; 0: not known yet. */
  rttMs = 0;
  readonly pings: Pings;
  readonly stall: ProducerStall;
  inMsgs = 0;
  inBytes = 0;
  outMsgs = 0;
  outBytes = 0;
  stalls = 0;
  slowConsumer = false;
  /** Whom the connection comes from; behind a proxy not whom its stream comes from. */
  remoteHost: string;
  remotePort: number;
  /** `ip:port - cid:n`, later with `"v1:lang:name"` and account: the prefix of log lines. */
  label: string;
  private authTimer: Timer | null = null;
  private deadlineTimer: Timer | null = null;
  /** How many want this connection not to be read now: a stall, a password being compared. */
  private pauses = 0;
  private readonly onEnd: (connection: Connection) => void;

  constructor(
    host: ConnectionHost,
    stream: Stream,
    id: number,
    kind: ConnectionKind,
    onEnd: (connection: Connection) => void,
  ) {
    this.host = host;
    this.stream = stream;
    this.id = id;
    this.kind = kind;
    this.onEnd = onEnd;
    this.account = host.globalAccount;
    this.remoteHost = stream.remoteAddress;
    this.remotePort = stream.remotePort;
    const now = host.clock.nowMs();
    this.startMs = now;
    this.lastActivityMs = now;
    this.lastInMs = now;
    this.trace = host.logger.traceEnabled;
    this.outbound = new Outbound(host.flushQueue, this, host.options.maxPending);
    this.attach(stream);
    this.pings = new Pings(this);
    this.stall = new ProducerStall(this);
    const ip = stream.remoteAddress.includes(':')
      ? `[${stream.remoteAddress}]`
      : stream.remoteAddress;
    this.label = `${ip}:${stream.remotePort} - ${idNames[kind]}:${id}`;
  }

  /** The stream was secured: this one takes its place. */
  useStream(stream: Stream, tls: TlsState | undefined): void {
    stream.handler = this.stream.handler;
    this.attach(stream);
    this.tls = tls;
  }

  /** This stream is the one to write to from now on. */
  attach(stream: Stream): void {
    this.stream = stream;
    this.outbound.attach(stream);
    stream.onFault = (error) => this.abort(error);
  }

  // ---- exceptions ----

  /** A timer of this connection. */
  after(delayMs: number, callback: () => void, kind?: TimerKind): Timer {
    return this.host.timers.after(
      delayMs,
      () => {
        try {
          callback();
        } catch (error) {
          this.abort(error);
        }
      },
      kind,
    );
  }

  /** `work` is done for this connection, and nobody else waits for it. Resolves when it has ended, in whatever way. */
  watch(work: Promise<unknown>): Promise<void> {
    return work.then(
      () => {},
      (error: unknown) => this.abort(error),
    );
  }

  /** An exception has come up to the event loop while this connection was served. */
  abort(error: unknown): void {
    // What the repair delivers must not reach it any more.
    this.outbound.close();
    this.host.faults.contain(error, this.label);
    this.cutOff();
  }

  /** The same for one that is caught further down, perhaps in the middle of a delivery to others. */
  abortLater(error: unknown): void {
    this.doomed = true;
    this.outbound.close();
    this.host.faults.containLater(error, this.label, () => this.cutOff());
  }

  /** It may be closed already, with a stream that is still being ended. */
  private cutOff(): void {
    this.close(closeReasons.internalError);
    this.attempt(() => this.stream.destroy());
  }

  /** One step of a close. The others must be taken even if it throws, or the connection would never be gone. */
  private attempt(step: () => void): boolean {
    try {
      step();
      return true;
    } catch (error) {
      this.host.faults.containLater(error, this.label);
      return false;
    }
  }

  // ---- sending ----

  /** Queues protocol text whose characters are bytes (latin1: it may hold subjects). */
  send(text: string): void {
    this.outbound.appendText(text);
  }

  /** Queues protocol text made of characters: JSON, quoted errors. */
  sendUtf8(text: string): void {
    const bytes = Buffer.from(text, 'utf8');
    this.outbound.appendBytes(bytes, 0, bytes.length);
  }

  sendErr(text: string): void {
    if (this.dialect !== null) {
      this.dialect.onError?.(text);
      return;
    }
    if (this.trace) this.traceOut('-ERR', text);
    this.sendUtf8(encodeErr(text));
  }

  sendOk(): void {
    if (this.trace) this.traceOut('OK', '');
    this.outbound.appendText('+OK\r\n');
  }

  sendPong(): void {
    if (this.trace) this.traceOut('PONG', '');
    this.outbound.appendText('PONG\r\n');
  }

  sendPing(): void {
    this.pings.onSent();
    if (this.trace) this.traceOut('PING', '');
    this.outbound.appendText('PING\r\n');
  }

  // ---- who it is ----

  get kindName(): string {
    return kindNames[this.kind];
  }

  /** As events and monitoring name the user; a token, or a seed sent as the key, stays secret. */
  get rawUser(): string {
    const { nkey, user, jwt, auth_token } = this.options;
    if (nkey !== '') return shownNkey(nkey);
    if (user !== '') return withoutJwts(user);
    if (jwt !== '') return this.user?.nkey ?? '';
    return auth_token === '' ? '' : '[REDACTED]';
  }

  /** The key that signed the user's JWT; for other users with an nkey their account. */
  get issuerKey(): string {
    const { user } = this;
    if (user === undefined || user.nkey === '') return '';
    return user.issuerKey === '' ? this.account.name : user.issuerKey;
  }

  get nameTag(): string {
    return this.user?.nameTag ?? '';
  }

  get tags(): readonly string[] {
    return this.user?.tags ?? [];
  }

  /** The smallest of what user, account and server allow; after any of them changed. */
  applyLimits(): void {
    this.readLimits();
    if (this.maxSubs >= 0 && this.subs.size >= this.maxSubs) this.leaveForLimit();
  }

  /** The same for a leaf node after a reload. It may keep as many subscriptions as it was allowed to make. */
  refreshLimits(): void {
    this.readLimits();
    if (this.maxSubs >= 0 && this.subs.size > this.maxSubs) this.leaveForLimit();
  }

  private readLimits(): void {
    const { options } = this.host;
    const { limits } = this.account;
    const own = this.user?.limits;
    this.maxSubs = lowest(own?.subs, limits.maxSubscriptions, options.maxSubs || -1);
    this.maxPayload = lowest(own?.payload, limits.maxPayload, options.maxPayload || -1);
    this.host.clientLimits?.apply(this);
  }

  /** More subscriptions than it may have: told, and closed a moment later, as in nats-server. */
  private leaveForLimit(): void {
    const { text } = protocolErrors.maxSubscriptions;
    this.after(
      0,
      () => {
        if (this.closed) return;
        this.logError(text);
        this.sendErr(text);
        this.after(limitGraceMs, () => this.close(closeReasons.maxSubscriptionsExceeded));
      },
      'pacing',
    );
  }

  // ---- logging ----

  traceOut(operation: string, argument: string): void {
    this.host.logger.trace(
      `${this.label} - ->> [${argument === '' ? operation : `${operation} ${argument}`}]`,
    );
  }

  traceIn(operation: string, argument: string): void {
    this.host.logger.trace(
      `${this.label} - <<- [${argument === '' ? operation : `${operation} ${argument}`}]`,
    );
  }

  logError(text: string): void {
    this.host.logger.error(`${this.label} - ${text}`);
  }

  logDebug(text: string): void {
    if (this.host.logger.debugEnabled) this.host.logger.debug(`${this.label} - ${text}`);
  }

  // ---- timers ----

  /** `seconds` where a kind of connection has a limit of its own. */
  startAuthTimer(seconds = 0): void {
    const { options } = this.host;
    const { websocket, authTimeoutSeconds } = options;
    const ofWebSocket = this.transport === 'websocket' ? websocket.authTimeoutSeconds : 0;
    const own = seconds || ofWebSocket;
    this.authTimer = this.after((own || authTimeoutSeconds) * 1000, () => {
      this.authTimer = null;
      this.fail(protocolErrors.authenticationTimeout.text, closeReasons.authenticationTimeout);
    });
  }

  /** The user may stay until then. In the place of the timer for authentication. */
  startExpiryTimer(atMs: number): void {
    this.clearAuthTimer();
    const { clock } = this.host;
    this.authTimer = this.after(Math.max(0, atMs - clock.nowMs()), () => {
      this.authTimer = null;
      const { text } = protocolErrors.userAuthenticationExpired;
      this.logDebug(text);
      this.fail(text, closeReasons.authenticationExpired);
    });
  }

  clearAuthTimer(): void {
    this.authTimer?.clear();
    this.authTimer = null;
  }

  get timing(): Timing {
    return timingOf(this.kind, this.transport === 'websocket', this.host.options);
  }

  /** Something arrived that counts as activity. */
  noteInput(nowMs: number): void {
    this.lastActivityMs = nowMs;
    this.lastInMs = nowMs;
  }

  // ---- back-pressure ----

  /** Stops reading until as many `resume` as `pause` were called. */
  pause(): void {
    if (this.pauses++ === 0) this.stream.pause();
  }

  get isInputPaused(): boolean {
    return this.pauses > 0;
  }

  resume(): void {
    if (--this.pauses === 0 && !this.closed) this.stream.resume();
  }

  // ---- OutboundEvents ----

  onPendingExceeded(pending: number): void {
    if (this.doomed) return;
    this.noteSlowConsumer();
    this.logNotice(
      `Slow Consumer Detected: MaxPending of ${this.outbound.maxPending} Exceeded (pending ${pending})`,
    );
    this.doom(closeReasons.slowConsumerPendingBytes);
  }

  /**
   * What the stream has now must be taken by the write deadline; what is added later gets time of
   * its own, so that who reads steadily is slow, not dead.
   */
  onBlocked(): void {
    this.deadlineTimer?.clear();
    this.deadlineTimer = null;
    // The last flush of a close has the deadline of the close.
    if (this.closed) return;
    const deadlineMs = Number(this.timing.writeDeadlineNs) / 1e6;
    if (deadlineMs <= 0) return;
    const { handedBytes: due, takenBytes: taken } = this.outbound;
    this.deadlineTimer = this.after(deadlineMs, () => {
      this.deadlineTimer = null;
      if (this.closed) return;
      if (this.outbound.handedBytes - this.outbound.pendingInStream >= due) this.onBlocked();
      else this.onWriteTimeout(this.outbound.takenBytes > taken);
    });
  }

  /** As nats-server: `retry` keeps a connection that took at least something. */
  private onWriteTimeout(tookSome: boolean): void {
    // Who never said CONNECT is nobody's slow consumer.
    if (this.connectReceived) {
      const state = this.slowConsumer ? 'State' : 'Detected';
      this.noteSlowConsumer();
      const deadline = formatDuration(this.timing.writeDeadlineNs);
      this.logNotice(
        `Slow Consumer ${state}: WriteDeadline of ${deadline} exceeded with 1 chunks of ${this.outbound.pendingBytes} total bytes.`,
      );
    }
    if (this.timing.writeTimeout === 'retry' && tookSome && this.connectReceived) {
      this.onBlocked();
    } else this.close(closeReasons.slowConsumerWriteDeadline);
  }

  onUnblocked(): void {
    this.deadlineTimer?.clear();
    this.deadlineTimer = null;
    this.slowConsumer = false;
    this.stall.releaseProducers();
  }

  /** The deadline of a close has nothing to end any more, and must not keep the process. */
  onStreamGone(): void {
    if (!this.closed) return;
    this.deadlineTimer?.clear();
    this.deadlineTimer = null;
  }

  private noteSlowConsumer(): void {
    this.slowConsumer = true;
    this.host.counters.slowConsumers++;
    this.host.counters.slowByKind[this.kind]++;
    if (this.link === null || this.kind === connectionKinds.leaf) this.account.slowConsumers++;
  }

  logNotice(text: string): void {
    this.host.logger.notice(`${this.label} - ${text}`);
  }

  // ---- the end ----

  /** Closes at the end of the turn: for places in the middle of a fan-out. */
  private doom(reason: CloseReason): void {
    this.doomed = true;
    this.outbound.close();
    this.after(0, () => this.close(reason), 'pacing');
  }

  /** Sends -ERR and closes. */
  fail(text: string, reason: CloseReason): void {
    this.sendErr(text);
    this.close(reason);
  }

  close(reason: CloseReason): void {
    if (this.closed) return;
    this.closed = this.doomed = true;
    this.closeReason = reason;
    this.stopMs = this.host.clock.nowMs();
    this.clearAuthTimer();
    this.pings.stop();
    this.attempt(() => this.stall.end());
    this.attempt(() => this.host.clientLimits?.onClosed(this));
    this.attempt(() => this.dialect?.onClosing(reason));
    this.attempt(() => this.logClosed(reason));
    if (reason === closeReasons.staleConnection) {
      this.host.counters.staleConnections++;
      this.host.counters.staleByKind[this.kind]++;
    }
    this.attempt(() => this.host.onConnectionClosed(this, reason));
    this.attempt(() => this.onEnd(this));
    this.attempt(() => this.stall.releaseProducers());
    if (!this.attempt(() => this.endStream(reason))) this.attempt(() => this.stream.destroy());
  }

  /** Links between servers are of interest at any level of the log. */
  private logClosed(reason: CloseReason): void {
    const text = `${this.kindName} connection closed: ${reason}`;
    if (this.link === null) this.logDebug(text);
    else if (this.link.remoteName === '') this.logNotice(text);
    else this.logNotice(`${text} - Remote: ${this.link.remoteName}`);
  }

  private endStream(reason: CloseReason): void {
    this.deadlineTimer?.clear();
    this.deadlineTimer = null;
    if (closesWithoutFlush.has(reason)) {
      this.outbound.close();
      this.stream.destroy();
      return;
    }
    this.outbound.flush();
    this.outbound.flushRest();
    this.outbound.close();
    this.stream.end();
    // A peer that does not read must not keep the socket: the write deadline ends it.
    if (this.stream.pendingBytes > 0) {
      const ms = Number(this.timing.writeDeadlineNs) / 1e6;
      this.deadlineTimer = this.after(ms, () => this.stream.destroy());
    }
  }

  /** The stream is gone for good. */
  onStreamClosed(error: Error | undefined): void {
    this.deadlineTimer?.clear();
    this.deadlineTimer = null;
    this.close(error === undefined ? closeReasons.clientClosed : streamErrorReason(error));
  }
}

/** The smallest limit; negative ones do not limit. */
function lowest(...limits: (number | undefined)[]): number {
  const real = limits.filter((limit): limit is number => limit !== undefined && limit >= 0);
  return real.length === 0 ? -1 : Math.min(...real);
}

function streamErrorReason(error: Error): CloseReason {
  const code = (error as NodeJS.ErrnoException).code;
  const syscall = (error as NodeJS.ErrnoException).syscall;
  if (syscall === 'write' || code === 'EPIPE') return closeReasons.writeError;
  return closeReasons.readError;
}
