/**
 * The base class of routes, gateways and leaf nodes: the connection to another server, its parser, PING and PONG,
 * and the delivery of its messages into accounts. The operations specific to each kind are in its subclass.
 */

import type { Account } from '../account/account.ts';
import { utf8FromLatin1 } from '../base/go-json.ts';
import { goQuote } from '../base/go-quote.ts';
import { tracingProtocol } from '../base/version.ts';
import type { S2Mode } from '../codec/s2-stream.ts';
import { closeReasons } from '../connection/close-reason.ts';
import type { Connection } from '../connection/connection.ts';
import { connectionKinds } from '../connection/kinds.ts';
import { peerLineFactor } from '../connection/link.ts';
import { refuseLogin } from '../connection/login-result.ts';
import { hideReplyWay } from '../deliver/reply-way.ts';
import { traceArrival } from '../deliver/trace.ts';
import { mayBeTraced, startTrace } from '../deliver/trace-request.ts';
import type { Stream, StreamHandler } from '../platform/network.ts';
import { workTurns } from '../platform/work-turns.ts';
import { InterestPace } from '../subject/interest-pace.ts';
import type { Sublist } from '../subject/sublist.ts';
import { S2Link } from '../transport/s2-link.ts';
import { WebSocketStream } from '../transport/websocket/websocket-stream.ts';
import type { InboundMsg } from '../wire/inbound-msg.ts';
import { decodePeerInfo, type PeerInfo } from '../wire/peer-info.ts';
import type { MessageForm, PeerArguments } from '../wire/peer-line.ts';
import {
  type MessageOperation,
  type PeerOperation,
  type PeerOperations,
  PeerParser,
} from '../wire/peer-parser.ts';
import { protocolErrors } from '../wire/protocol-errors.ts';
import { redactConnect } from '../wire/redact-connect.ts';
import type { ClusterHost } from './cluster-host.ts';
import { revealSubject } from './reveal-subject.ts';

/** nats-server refuses a larger max_payload. */
const messageMax = 64 * 1024 * 1024;

export abstract class Peer implements StreamHandler, PeerOperations {
  readonly connection: Connection;
  protected readonly host: ClusterHost;
  private readonly parser: PeerParser;
  switching = false;
  /** The account of the last message, found by its name. */
  private lastAccount: Account | undefined;
  /** The other side has to say who it is before anything else. */
  protected awaitsConnect = false;
  /** Reading waits for an answer (`pauseFor`). */
  private paused = false;
  private readonly interestPace = new InterestPace();
  /** That pause is only for the sake of other connections. */
  private isPacing = false;
  /** Set once the connection is compressed. */
  protected compressed: S2Link | null = null;

  constructor(host: ClusterHost, connection: Connection) {
    this.host = host;
    this.connection = connection;
    this.parser = new PeerParser(this);
    connection.stream.handler = this;
  }

  get closed(): boolean {
    return this.connection.doomed;
  }

  /** Largest message, header and payload. */
  get messageMax(): number {
    return messageMax;
  }

  get lineMax(): number {
    return this.host.options.maxControlLine * peerLineFactor;
  }

  /** Bytes held between chunks, for limits and tests. */
  get bufferedBytes(): number {
    return this.parser.bufferedBytes;
  }

  // ---- stream ----

  onBytes(count: number): void {
    this.read(count);
  }

  /** Parses `count` new bytes, or with -1 the bytes that were kept. */
  private read(count: number): void {
    if (this.closed) return;
    const { host, connection } = this;
    const nowMs = host.clock.nowMs();
    host.deliverer.nowMs = nowMs;
    connection.lastInMs = nowMs;
    const { inMsgs, inBytes } = connection;
    if (count < 0) this.parser.resume();
    else this.parser.parse(host.readArea, count);
    // Comes after the work that parsing has deferred to the end of the turn, which may have responses to send.
    host.flushQueue.noteInput();
    host.counters.inMsgs += connection.inMsgs - inMsgs;
    host.counters.inBytes += connection.inBytes - inBytes;
    this.readCompressed();
  }

  /**
   * Compresses all output from now on, and expects all input after the current line to be compressed. Earlier
   * output is sent uncompressed. On a WebSocket whole frames are compressed, and no frame follows such a line.
   */
  protected compress(mode: S2Mode): void {
    const { host, connection } = this;
    const { outbound } = connection;
    outbound.flush();
    outbound.flushRest();
    const compressed = (below: Stream): S2Link => {
      const turns = workTurns(host.flushQueue.scheduler).of(Symbol('link'));
      this.compressed = new S2Link(below, host.network.readBuffer, turns, mode);
      return this.compressed;
    };
    if (connection.stream instanceof WebSocketStream) connection.stream.layBelow(compressed);
    else {
      connection.attach(compressed(connection.stream));
      this.switching = true;
    }
  }

  private readCompressed(): void {
    const { compressed } = this;
    if (!this.switching || compressed === null || this.paused || this.closed) return;
    this.switching = false;
    compressed.feed(this.parser.takeRest());
  }

  onDrain(): void {
    this.connection.outbound.onDrain();
  }

  onClose(error: Error | undefined): void {
    this.interestPace.end();
    if (this.isPacing) {
      this.switching = false;
      this.read(-1);
    }
    this.connection.onStreamClosed(error);
  }

  // ---- operations ----

  abstract formOf(operation: MessageOperation): MessageForm | undefined;
  protected abstract processInfo(info: PeerInfo): void;
  /** `json` is the argument of CONNECT. */
  protected abstract processConnect(json: string): void;
  /** RS+ RS- LS+ LS- A+ A-; false: the line makes no sense. */
  protected abstract processInterest(operation: PeerOperation, line: string): boolean;

  onLine(operation: PeerOperation, buffer: Buffer, start: number, end: number): void {
    const { connection } = this;
    if (connection.trace) this.traceLine(operation, buffer.utf8Slice(start, end));
    if (this.awaitsConnect && operation !== 'CONNECT') this.refuseLogin();
    else if (operation === 'PING') connection.sendPong();
    else if (operation === 'PONG') this.processPong();
    else if (operation === 'INFO') this.readInfo(buffer.utf8Slice(start, end));
    else if (operation === 'CONNECT') this.processConnect(buffer.utf8Slice(start, end));
    else if (operation === '-ERR') this.processError(buffer.utf8Slice(start, end));
    else if (operation !== '+OK' && !this.processInterest(operation, wordsOf(buffer, start, end))) {
      this.onViolation(`${operation} Parse Error`, buffer, start, end);
    }
  }

  private traceLine(operation: PeerOperation, argument: string): void {
    const shown = operation === 'CONNECT' ? redactConnect(argument) : argument;
    this.connection.traceIn(operation, shown);
  }

  protected processPong(): void {
    this.connection.pings.onPong();
  }

  private readInfo(json: string): void {
    const info = decodePeerInfo(json);
    if (info === undefined) this.violate('INFO cannot be parsed');
    else {
      const link = this.connection.link!;
      if (info.proto >= tracingProtocol) link.traces = true;
      // A route also passes on the INFO of other servers.
      if (link.remoteId === '' || link.remoteId === info.server_id) this.noteOwnInfo(info);
      this.processInfo(info);
    }
  }

  private noteOwnInfo({ tnatsd_sender, max_payload, server_name, jetstream }: PeerInfo): void {
    const { link, kind } = this.connection;
    if (tnatsd_sender === true && kind !== connectionKinds.leaf) link!.checksSenders = true;
    if (
      kind === connectionKinds.route &&
      server_name !== '' &&
      server_name !== this.host.serverName
    )
      this.host.deliverer.uncheckedServers.note(
        server_name,
        link!.checksSenders,
        jetstream === true,
      );
    if (kind === connectionKinds.route && jetstream === true) this.host.deliverer.holds?.listen();
    if (max_payload > 0) link!.payloadMax = max_payload;
  }

  /** The other side says why it closes. */
  protected processError(text: string): void {
    this.connection.logError(`${this.connection.kindName} Error ${text}`);
    this.connection.close(closeReasons.parseError);
  }

  onViolation(reason: string, buffer: Buffer, at: number, end: number): void {
    if (this.awaitsConnect) {
      this.refuseLogin();
      return;
    }
    const shown = JSON.stringify(buffer.latin1Slice(at, Math.min(end, at + 64)));
    this.violate(`${reason}: ${shown}`);
  }

  protected violate(text: string): void {
    this.connection.logError(text);
    this.connection.close(closeReasons.protocolViolation);
  }

  /** Tells the other side, logs, closes. */
  protected refuse(text: string, reason: Parameters<Connection['close']>[0]): void {
    this.connection.logError(text);
    this.connection.fail(text, reason);
  }

  /** An unauthenticated peer learns only that the login was refused. */
  protected refuseLogin(user = ''): void {
    const { connection } = this;
    connection.logError(`authentication error${user === '' ? '' : ` - User ${goQuote(user)}`}`);
    connection.fail(
      protocolErrors.authorizationViolation.text,
      closeReasons.authenticationViolation,
    );
  }

  /** `answer` is undefined if the password was not compared. That must not look like a wrong one. */
  protected refuseClaim(answer: false | undefined, user: string): void {
    if (answer === undefined) refuseLogin(this.connection, 'busy');
    else this.refuseLogin(user);
  }

  /** Leaves what comes behind this line unread until `answer` is there. */
  protected pauseFor<Result>(answer: Promise<Result>, then: (answer: Result) => void): void {
    const { connection } = this;
    this.switching = true;
    this.paused = true;
    connection.pause();
    const read = answer.then((result) => {
      if (this.closed) return;
      this.switching = false;
      this.paused = false;
      then(result);
      this.read(-1);
      connection.resume();
    });
    void connection.watch(read);
  }

  /** Call it after a line has changed the interest in this sublist. */
  protected paceInterest(sublist: Sublist | undefined): void {
    if (sublist === undefined || this.closed || !this.interestPace.isDue(sublist)) return;
    this.isPacing = true;
    this.pauseFor(workTurns(this.host.flushQueue.scheduler).next(), () => {
      this.isPacing = false;
    });
  }

  // ---- messages ----

  onMessage(msg: InboundMsg, args: PeerArguments): void {
    const { connection } = this;
    connection.inMsgs++;
    connection.inBytes += msg.size;
    if (connection.trace) traceArrival(connection, msg, args.lineStart);
    const account = this.accountOf(msg, args);
    if (account === undefined) return;
    account.traffic.inMsgs++;
    account.traffic.inBytes += msg.size;
    const over = account.trafficOver(connection.kind);
    over.inMsgs++;
    over.inBytes += msg.size;
    const link = connection.link!;
    link.messageOrigin =
      args.originEnd > args.originStart
        ? msg.buffer.latin1Slice(args.originStart, args.originEnd)
        : '';
    const checked = this.host.deliverer.sender?.check(connection, msg) ?? msg;
    if (checked.headerSize > 0 && mayBeTraced(checked)) this.deliverTraced(account, checked);
    else this.deliver(account, checked);
  }

  /** Continues a trace that another server has begun, or should have begun. */
  private deliverTraced(account: Account, msg: InboundMsg): void {
    const { connection, host } = this;
    const { skip, trace, denied } = startTrace({ connection, account }, msg);
    if (denied !== undefined) this.refuseTrace(denied);
    if (!skip) host.deliverer.deliverTracing(trace, () => this.deliver(account, msg));
  }

  protected refuseTrace(dest: string): void {
    const shown = goQuote(Buffer.from(dest, 'latin1'));
    this.connection.logError(`Publish Violation - Subject ${shown}`);
  }

  protected deliver(account: Account, msg: InboundMsg): void {
    const { deliverer } = this.host;
    const { beyond } = deliverer;
    if (beyond?.receive(this.connection, account, msg)) return;
    const matched = account.sublist.match(msg.buffer, msg.subjectStart, msg.subjectEnd);
    hideReplyWay(msg);
    revealSubject(msg);
    deliverer.deliver(this.connection, account, matched, msg);
  }

  /** Called when an account is removed, because a later one with the same name is a different account. */
  forgetAccount(account: Account): void {
    if (this.lastAccount === account) this.lastAccount = undefined;
  }

  /** The account of a message; undefined when it is not known here. */
  protected accountOf(msg: InboundMsg, args: PeerArguments): Account | undefined {
    const { accountStart: start, accountEnd: end } = args;
    const last = this.lastAccount;
    if (last !== undefined && isName(last.wireName, msg.buffer, start, end)) return last;
    const name = utf8FromLatin1(msg.buffer.latin1Slice(start, end));
    const account = this.host.accounts.get(name);
    if (account === undefined) {
      this.connection.logDebug(
        `Unknown account ${goQuote(name)} for routed message on subject: ${JSON.stringify(msg.subject())}`,
      );
    } else this.lastAccount = account;
    return account;
  }
}

function isName(name: string, buffer: Buffer, start: number, end: number): boolean {
  if (name.length !== end - start) return false;
  for (let i = 0; i < name.length; i++) if (name.charCodeAt(i) !== buffer[start + i]) return false;
  return true;
}

/** A CR separates as blanks do: it must not travel on in a name and end a line elsewhere. */
function wordsOf(buffer: Buffer, start: number, end: number): string {
  return buffer.latin1Slice(start, end).replaceAll('\r', ' ').trim();
}
