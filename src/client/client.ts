/**
 * Hot: what a client connection speaks: CONNECT, SUB, UNSUB, PUB, HPUB, PING, PONG, as nats-server's
 * client.go does with kind CLIENT. Budget: a publish allocates nothing on the plain path. Guarded by
 * the bench rows publish only and 1:1.
 *
 * One object per connection beside its Connection. It is the parser's target and the stream's
 * handler. Who the client is and may be: login.ts; its subscriptions: subscriptions.ts.
 */

import type { PermissionSet } from '../auth/permissions.ts';
import type { Authenticator } from '../auth/users.ts';
import { goQuote } from '../base/go-quote.ts';
import { closeReasons } from '../connection/close-reason.ts';
import type { Connection } from '../connection/connection.ts';
import { borrowMsg, returnMsg } from '../deliver/build-msg.ts';
import type { Deliverer } from '../deliver/deliver.ts';
import { halfOf } from '../deliver/remote-latency.ts';
import { tracePayload } from '../deliver/trace.ts';
import { mayBeTraced, startTrace, traceRefused } from '../deliver/trace-request.ts';
import type { StreamHandler } from '../platform/network.ts';
import { InterestPace } from '../subject/interest-pace.ts';
import type { MatchResult } from '../subject/match-result.ts';
import { isValidLiteralSubjectBytes } from '../subject/validate.ts';
import { type ClientOperations, ClientParser, type ReadBuffer } from '../wire/client-parser.ts';
import { jsonProblem } from '../wire/connect.ts';
import type { InboundMsg } from '../wire/inbound-msg.ts';
import { encodeInfo, type ServerInfo } from '../wire/info.ts';
import { protocolErrors, quotedErrors } from '../wire/protocol-errors.ts';
import { redactConnect } from '../wire/redact-connect.ts';
import type { AnyClient } from './any-client.ts';
import { InputCount } from './input-count.ts';
import { Login } from './login.ts';
import { printable, quoteSubject } from './quote-subject.ts';
import { reservedPartOf } from './reserved.ts';
import { ClientSubscriptions } from './subscriptions.ts';

/** The state that all clients of a server share. */
export interface ClientContext {
  readonly deliverer: Deliverer;
  /** Replaced by a reload. */
  authenticator: Authenticator;
  readonly readArea: ReadBuffer;
}

export class Client implements AnyClient, ClientOperations, StreamHandler {
  readonly connection: Connection;
  protected readonly context: ClientContext;
  private readonly parser: ClientParser;
  readonly login: Login;
  readonly subscriptions: ClientSubscriptions;
  awaitingAuth = false;
  suspended = false;
  private readonly interestPace = new InterestPace();
  /** It is suspended for a stream that cannot keep up, or by `interestPace`. That ends when the client leaves. */
  private isPaused = false;
  traceIn = false;
  private readonly input: InputCount;
  /** The match result of the last subject published to. If the one before was the same, the next is likely to be. */
  private lastMatched: MatchResult | null = null;
  private repeatsSubject = false;

  constructor(connection: Connection, context: ClientContext) {
    this.connection = connection;
    this.context = context;
    this.parser = new ClientParser(this);
    this.login = new Login(this, context);
    this.subscriptions = new ClientSubscriptions(connection);
    this.input = new InputCount(connection);
    this.traceIn = connection.trace;
    connection.stream.handler = this;
    connection.reader = this;
  }

  get closed(): boolean {
    return this.connection.doomed;
  }

  get maxConnectLine(): number {
    return this.connection.host.options.maxConnectLine;
  }

  get maxControlLine(): number {
    return this.connection.host.options.maxControlLine;
  }

  get maxPayload(): number {
    return this.connection.maxPayload;
  }

  /** Bytes held between chunks, for limits and tests. */
  get bufferedBytes(): number {
    return this.parser.bufferedBytes;
  }

  // ---- stream ----

  onBytes(count: number): void {
    const { connection } = this;
    if (connection.doomed) return;
    const { deliverer } = this.context;
    deliverer.nowMs = connection.host.clock.nowMs();
    deliverer.source = this.input;
    this.parser.parse(this.context.readArea, count);
    // Comes after the work that parsing has deferred to the end of the turn, because a commit batch that ends there
    // has acknowledgements to send.
    connection.host.flushQueue.noteInput();
    if (this.suspended) this.login.pauseIfMuchWaits();
    this.input.count(deliverer.nowMs);
    deliverer.source = null;
  }

  onDrain(): void {
    this.connection.outbound.onDrain();
  }

  onClose(error: Error | undefined): void {
    this.interestPace.end();
    this.endPause();
    if (error === undefined && this.login.leavesLater()) return;
    this.connection.onStreamClosed(error);
  }

  // ---- CONNECT ----

  onGate(): boolean {
    return this.login.admitGuest();
  }

  onConnect(buffer: Buffer, start: number, end: number): void {
    this.login.processConnect(buffer.utf8Slice(start, end));
  }

  parseKept(): void {
    const { deliverer } = this.context;
    deliverer.nowMs = this.connection.host.clock.nowMs();
    this.parser.resume();
    this.input.count(deliverer.nowMs);
  }

  onInfo(buffer: Buffer, start: number, end: number): void {
    // A client's INFO is ignored. nats-server only rejects invalid JSON.
    const text = buffer.utf8Slice(start, end);
    try {
      const info: unknown = JSON.parse(text);
      if (info !== null && (typeof info !== 'object' || Array.isArray(info)))
        this.protocolViolation('INFO is not an object');
    } catch (error) {
      this.protocolViolation(jsonProblem(text, error));
    }
  }

  // ---- rate limits ----

  /** False: parsing is suspended before the operation, until the limits allow it. */
  admitsRate(bytes: number): boolean {
    const { throttle } = this.connection;
    if (throttle === null || throttle.admit(bytes)) return true;
    this.suspended = true;
    throttle.wait(() => this.login.goOn());
    return false;
  }

  /** Parsing resumes in a later turn, because the caller may be parsing another connection. */
  suspend(): (() => void) | undefined {
    if (this.suspended) return undefined;
    this.suspended = true;
    this.isPaused = true;
    return () => void this.connection.host.timers.after(0, () => this.endPause());
  }

  private endPause(): void {
    if (!this.isPaused) return;
    this.isPaused = false;
    this.login.goOn();
  }

  // ---- PING, PONG, -ERR ----

  onPing(): void {
    const { connection } = this;
    connection.sendPong();
    connection.lastInMs = connection.host.clock.nowMs();
    if (!connection.connectReceived || connection.firstPongSent) return;
    connection.firstPongSent = true;
    if (connection.options.protocol >= 1) this.sendConnectInfo();
  }

  /** Sends an INFO after the first PONG, which names the account that the client is bound to. */
  private sendConnectInfo(): void {
    const { connection } = this;
    const info = clientInfo(connection);
    info.connect_info = true;
    info.remote_account = connection.account.name;
    if (connection.account === connection.host.systemAccount) info.acc_is_sys = true;
    connection.sendUtf8(encodeInfo(info));
  }

  onPong(): void {
    this.connection.pings.onPong();
  }

  onPeerError(text: string): void {
    this.connection.logError(`Client Error ${printable(text, 'latin1')}`);
    this.connection.close(closeReasons.parseError);
  }

  // ---- SUB, UNSUB ----

  onSub(buffer: Buffer, start: number, end: number): void {
    if (this.subscriptions.processSub(buffer.latin1Slice(start, end))) this.onInterestChanged();
    else this.onMalformed('processSub', 'Parse Error', buffer, start, end);
  }

  onUnsub(buffer: Buffer, start: number, end: number): void {
    if (this.subscriptions.processUnsub(buffer.latin1Slice(start, end))) this.onInterestChanged();
    else this.onMalformed('processUnsub', 'Parse Error', buffer, start, end);
  }

  private onInterestChanged(): void {
    this.input.hasChangedInterest = true;
    const { sublist } = this.connection.account;
    if (sublist.watcherCount > 0 && this.interestPace.isDue(sublist) && !this.closed)
      this.suspend()?.();
  }

  /** Removes all subscriptions, on a close or a second CONNECT. */
  dropSubscriptions(): void {
    this.subscriptions.dropAll();
    this.lastMatched = null;
  }

  /** Permissions changed: subscriptions that they do not cover any more are removed. */
  dropForbidden(): void {
    for (const { sub, text, log } of this.subscriptions.recheck()) {
      this.subscriptions.unsubscribe(sub);
      this.connection.sendErr(text);
      this.connection.host.logger.notice(log);
    }
  }

  // ---- PUB, HPUB ----

  onMessageLine(msg: InboundMsg): boolean {
    const { connection } = this;
    if (connection.maxPayload >= 0 && msg.size > connection.maxPayload) {
      const { traces } = this.context.deliverer;
      if (traces !== null) {
        traceRefused(connection, msg, 'maximum payload exceeded')?.send(traces);
      }
      connection.logError(`maximum payload exceeded: ${msg.size} vs ${connection.maxPayload}`);
      connection.fail(protocolErrors.maxPayload.text, closeReasons.maxPayloadExceeded);
      return false;
    }
    if (connection.throttle !== null && !this.admitsRate(msg.subjectBytes + msg.size)) return false;
    if (
      connection.options.pedantic &&
      !isValidLiteralSubjectBytes(msg.buffer, msg.subjectStart, msg.subjectEnd)
    ) {
      connection.sendErr(protocolErrors.invalidPublishSubject.text);
    }
    return true;
  }

  onMessage(inbound: InboundMsg): void {
    const { connection } = this;
    connection.inMsgs++;
    connection.inBytes += inbound.size;
    const { sender } = this.context.deliverer;
    const msg = sender === null ? inbound : sender.check(connection, inbound);
    if (msg.headerSize > 0 && mayBeTraced(msg)) this.publishTraced(msg);
    else this.publish(msg);
  }

  /** Publishes a message that has not come through the parser. The caller has checked its size and the rate limits. */
  protected processMessage(msg: InboundMsg): void {
    const { host } = this.connection;
    const { deliverer } = this.context;
    deliverer.nowMs = host.clock.nowMs();
    deliverer.source = this.input;
    this.onMessage(msg);
    host.flushQueue.noteInput();
    this.input.count(deliverer.nowMs);
    deliverer.source = null;
  }

  private publish(inbound: InboundMsg): void {
    const { connection } = this;
    let msg = inbound;
    const { mappings } = connection.account;
    if (mappings?.mayBeginWith(inbound.buffer[inbound.subjectStart]!)) {
      msg = this.mapSubject(inbound);
    }
    if (this.traceIn) tracePayload(connection, msg, '<<-');
    const reserved = reservedPartOf(msg, connection.account === connection.host.systemAccount);
    const { permissions } = connection;
    if (reserved === 'subject' || (permissions !== undefined && !this.permits(permissions, msg)))
      this.refusePublish(msg.subject());
    else if (reserved === 'reply') this.refuseReply(msg.reply());
    else {
      if (connection.verbose) connection.sendOk();
      if (connection.guard === null || connection.guard.admits(msg, this)) this.sendAdmitted(msg);
    }
    if (msg !== inbound) returnMsg(msg);
  }

  sendAdmitted(msg: InboundMsg): void {
    const { connection } = this;
    if (connection.measured !== null) this.tellHalf(msg);
    if (connection.waysBack !== null && this.answer(msg)) return;
    const { buffer, subjectStart, subjectEnd } = msg;
    let matched = this.repeatsSubject ? this.lastMatched : null;
    if (matched === null || matched.dead || !matched.matches(buffer, subjectStart, subjectEnd)) {
      matched = connection.account.sublist.match(buffer, subjectStart, subjectEnd);
      if (!matched.dead) {
        this.repeatsSubject = matched === this.lastMatched;
        this.lastMatched = matched;
      }
    }
    const delivered = this.context.deliverer.deliver(connection, connection.account, matched, msg);
    if (delivered === 0 && connection.options.no_responders && msg.hasReply) {
      this.sendNoResponders(msg);
    }
  }

  /** The message may be the response to a request whose latency another server measures. */
  private tellHalf(msg: InboundMsg): void {
    const { connection } = this;
    const { deliverer } = this.context;
    const half = halfOf(connection, msg.subject(), deliverer.nowMs);
    if (half === undefined) return;
    deliverer.publish(connection.host.systemAccount, half.subject, '', half.payload);
  }

  /** A response to a request from another cluster goes to that cluster, whoever else is subscribed. */
  private answer(msg: InboundMsg): boolean {
    const { deliverer } = this.context;
    const { waysBack, account } = this.connection;
    const way = waysBack!.isEmpty ? '' : waysBack!.find(msg.subject(), deliverer.nowMs);
    if (way !== '') deliverer.respond(this.connection, account, msg, way);
    return way !== '';
  }

  private publishTraced(inbound: InboundMsg): void {
    const { connection } = this;
    const { deliverer } = this.context;
    const { skip, trace, msg, denied } = startTrace(
      { connection, account: connection.account },
      inbound,
    );
    if (denied !== undefined) this.refusePublish(denied);
    if (skip) return;
    deliverer.deliverTracing(trace, () => this.publish(msg));
  }

  /** Returns the message with its mapped subject. A message that a mapping drops gets the empty subject. */
  private mapSubject(msg: InboundMsg): InboundMsg {
    const subject = msg.subject();
    const { account, host } = this.connection;
    const mapped = account.mappings!.match(subject, host.clusterName) ?? '';
    if (mapped === subject) return msg;
    if (this.traceIn) this.connection.traceIn('MAPPING', `${subject} -> ${mapped}`);
    this.context.deliverer.trace?.addMapping(mapped);
    // A header of no bytes is still one: the message stays an HMSG.
    const header = msg.headerSize === 0 ? Buffer.alloc(0) : msg.header();
    return borrowMsg(mapped, msg.reply(), msg.payload(), header);
  }

  private permits(permissions: PermissionSet, msg: InboundMsg): boolean {
    return (
      // The guard checks everything for a user with rights.
      permissions.rights !== undefined ||
      permissions.canPublishBytes(msg.buffer, msg.subjectStart, msg.subjectEnd) ||
      this.usePermit(msg.subject())
    );
  }

  /** Whether this one message may go to a subject that the permissions do not allow. */
  protected usePermit(subject: string): boolean {
    return this.connection.responses?.use(subject) ?? false;
  }

  private refusePublish(subject: string): void {
    const text = quotedErrors.publish(subject);
    this.context.deliverer.trace?.refuse(text);
    this.connection.sendErr(text);
    this.connection.logError(`Publish Violation - Subject ${quoteSubject(subject)}`);
  }

  private refuseReply(reply: string): void {
    const text = quotedErrors.reply(reply);
    this.context.deliverer.trace?.refuse(text);
    this.connection.sendErr(text);
    this.connection.logError(`Publish Violation - Reply ${quoteSubject(reply)}`);
  }

  /** Status 503 to the requester, when it listens on its own reply subject. */
  private sendNoResponders(msg: InboundMsg): void {
    const { connection } = this;
    const subject = msg.subject();
    const reply = msg.reply();
    const { plain } = connection.account.sublist.matchString(reply);
    const sub = plain.subs.find((candidate) => candidate.owner === connection);
    if (sub === undefined) return;
    this.deliverStatus(reply, sub.sid, `NATS/1.0 503\r\nNats-Subject: ${subject}\r\n\r\n`);
  }

  protected deliverStatus(subject: string, sid: string, header: string): void {
    this.connection.send(
      `HMSG ${subject} ${sid} ${header.length} ${header.length}\r\n${header}\r\n`,
    );
  }

  // ---- errors ----

  onTrace(operation: string, buffer: Buffer, start: number, end: number): void {
    const argument = end < start ? '' : buffer.utf8Slice(start, end);
    this.connection.traceIn(
      operation,
      operation === 'CONNECT' ? redactConnect(argument) : argument,
    );
  }

  onUnknownOperation(buffer: Buffer, at: number, end: number): void {
    const snippet = goQuote(buffer.subarray(at, Math.min(end, at + 32)));
    this.connection.sendErr(protocolErrors.unknownOperation.text);
    this.protocolViolation(`Client parser ERROR, state=0, i=0: proto='${snippet}...'`);
  }

  onControlLineExceeded(buffer: Buffer, start: number, end: number, isConnect: boolean): void {
    const limit = isConnect
      ? `max_connect_line ${this.maxConnectLine}`
      : `max_control_line ${this.maxControlLine}`;
    const shown = redactConnect(buffer.latin1Slice(start, Math.min(end, start + 512)));
    const snippet = goQuote(Buffer.from(shown.slice(0, 128), 'latin1'));
    this.connection.logError(
      `maximum control line exceeded: ${limit}, Buffer len ${end - start} (snip: ${snippet}...)`,
    );
    this.connection.fail(protocolErrors.maxControlLine.text, closeReasons.maxControlLineExceeded);
  }

  onMalformed(operation: string, reason: string, buffer: Buffer, start: number, end: number): void {
    const text =
      operation === '' ? reason : `${operation} ${reason}: ${goQuote(buffer.subarray(start, end))}`;
    this.protocolViolation(text);
  }

  /** Logs invalid input and closes the connection. */
  protocolViolation(text: string): void {
    this.connection.logError(text);
    this.connection.close(closeReasons.protocolViolation);
  }
}

/** The server's INFO with the fields of one client. */
export function clientInfo(connection: Connection): ServerInfo {
  const info = connection.host.copyInfo();
  info.max_payload = connection.maxPayload;
  info.client_id = connection.id;
  info.client_ip = connection.remoteHost;
  // Only a client that has not sent CONNECT yet gets the nonce.
  if (connection.nonce !== '' && !connection.connectReceived) info.nonce = connection.nonce;
  if (connection.transport === 'websocket') {
    const { websocket } = connection.host.options;
    const secured = websocket.tls === undefined ? undefined : true;
    info.host = websocket.host;
    info.port = websocket.port;
    info.tls_required = secured;
    info.tls_available = secured;
    info.connect_urls = info.ws_connect_urls;
  }
  info.ws_connect_urls = undefined;
  return info;
}
