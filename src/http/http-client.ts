/**
 * The client connection behind the requests of one login. It is an ordinary `Client` without a socket: its CONNECT, its messages and
 * its subscriptions take the same path as those of a NATS client, so no permission or limit is checked a second time in this folder.
 * What a NATS client would be told in `-ERR` is thrown as `HttpError`.
 */
import { Client, type ClientContext } from '../client/client.ts';
import { sidKey } from '../client/sid-key.ts';
import type { CloseReason } from '../connection/close-reason.ts';
import type { Connection } from '../connection/connection.ts';
import type { Dialect } from '../connection/dialect.ts';
import { borrowMsg, returnMsg } from '../deliver/build-msg.ts';
import { isMeasured, noteRequest } from '../deliver/remote-latency.ts';
import { blockWith } from '../deliver/sender-headers.ts';
import { shownSubject } from '../deliver/shown-subject.ts';
import { traceDelivery } from '../deliver/trace.ts';
import type { Subscription } from '../subject/subscription.ts';
import type { InboundMsg } from '../wire/inbound-msg.ts';
import type { Credentials } from './credentials.ts';
import { badRequest, errorOfClose, errorOfRefusal, HttpError } from './http-error.ts';
import { decodeMessage, type Message } from './message.ts';
import { RateTurns } from './rate-turns.ts';

/** Both functions may be called in the middle of a delivery, so they must not publish or unsubscribe. */
export interface Receiver {
  onMessage(message: Message): void;
  /** The server has ended the subscription. */
  onEnd(error: HttpError): void;
}

export class HttpClient extends Client implements Dialect {
  readonly clientId = '';
  readonly overWebSocket = false;
  readonly retains = false;
  /** Resolves when the login is decided. If it was refused, `endError` says why. */
  readonly loggedIn: Promise<void>;
  readonly turns: RateTurns;
  endError: HttpError | undefined = undefined;
  private readonly onClosed: () => void;
  private readonly receivers = new Map<string, Receiver>();
  private readonly resolveLogin: () => void;
  private lastSid = 0;
  private refusal = '';
  private exemptSubject = '';

  constructor(connection: Connection, context: ClientContext, onClosed: () => void) {
    super(connection, context);
    connection.dialect = this;
    this.turns = new RateTurns(connection);
    this.onClosed = onClosed;
    this.awaitingAuth = true;
    ({ promise: this.loggedIn, resolve: this.resolveLogin } = Promise.withResolvers());
  }

  logIn(credentials: Credentials): void {
    const headers = !this.connection.host.options.noHeaderSupport;
    const connect = { verbose: false, lang: 'http', headers, no_responders: headers };
    this.login.processConnect(JSON.stringify({ ...connect, ...credentials }));
    this.connection.pings.stop();
    if (!this.suspended) this.resolveLogin();
  }

  /** The login calls this when it has had to wait for its result. */
  override parseKept(): void {
    if (!this.suspended) this.resolveLogin();
  }

  checkOpen(): void {
    if (this.closed) throw this.endError ?? new HttpError(503, 'the connection is closing');
  }

  /** For a choice between two ways to do something. `publishMessage` has the last word. */
  hasPublishPermission(subject: string): boolean {
    const { permissions } = this.connection;
    return permissions?.rights
      ? !this.isDenied(subject)
      : permissions?.canPublish(subject) !== false;
  }

  /** A stored header block out of the payload of `response`, without a sender that this server cannot vouch for. */
  checkStoredHeader(header: string, response: Message): string {
    const { deliverer } = this.context;
    const isUnchecked = deliverer.sender !== null && response.isUnchecked === true;
    return isUnchecked || deliverer.doubtsStoredSenders ? blockWith(header, '') : header;
  }

  publishMessage(subject: string, reply: string, payload: Buffer, header?: Buffer): void {
    const { connection } = this;
    this.checkLine(subject, reply);
    if (header !== undefined && !connection.headers)
      throw badRequest('this server does not support message headers');
    const size = payload.length + (header?.length ?? 0);
    if (connection.maxPayload >= 0 && size > connection.maxPayload) throw this.tooLarge();
    if (this.traceIn) connection.traceIn('PUB', `${subject} ${reply && `${reply} `}${size}`);
    this.perform(() => {
      const msg = borrowMsg(subject, reply, payload, header);
      this.processMessage(msg);
      returnMsg(msg);
    });
  }

  /**
   * Pulls from a temporary consumer of this server's making, or deletes it. No allow list can name that consumer without also naming all
   * others of the stream, so only a deny list applies. The user gains nothing: whoever may create a consumer can have it push messages.
   */
  publishToOwnConsumer(subject: string, reply: string, payload: Buffer): void {
    this.exemptSubject = this.isDenied(subject) ? '' : subject;
    try {
      this.publishMessage(subject, reply, payload);
    } finally {
      this.exemptSubject = '';
    }
  }

  isDenied(subject: string): boolean {
    return this.connection.permissions?.deniesPublish(subject) === true;
  }

  protected override usePermit(subject: string): boolean {
    return (subject !== '' && subject === this.exemptSubject) || super.usePermit(subject);
  }

  tooLarge(): HttpError {
    return new HttpError(413, `the message exceeds max_payload, ${this.maxPayload} bytes`);
  }

  /** Returns a function that unsubscribes. Subject and queue must not contain white space. */
  subscribe(subject: string, queue: string, receiver: Receiver): () => void {
    const { connection } = this;
    this.checkLine(subject, queue);
    const sid = String(++this.lastSid);
    const line = `${subject} ${queue} ${sid}`;
    if (this.traceIn) connection.traceIn('SUB', line);
    this.receivers.set(sid, receiver);
    const unsubscribe = (): void => {
      if (!this.receivers.delete(sid)) return;
      this.subscriptions.processUnsub(sid);
      connection.noteInput(connection.host.clock.nowMs());
    };
    connection.noteInput(connection.host.clock.nowMs());
    try {
      this.perform(() => this.subscriptions.processSub(line));
    } catch (error) {
      unsubscribe();
      throw error;
    }
    return unsubscribe;
  }

  private checkLine(first: string, second: string): void {
    if (first.length + second.length > this.maxControlLine)
      throw badRequest(`the subject exceeds max_control_line, ${this.maxControlLine} bytes`);
  }

  private perform(operation: () => void): void {
    this.checkOpen();
    this.refusal = '';
    try {
      operation();
    } catch (error) {
      this.connection.abort(error);
      throw new HttpError(500, 'internal error');
    }
    const { refusal } = this;
    this.refusal = '';
    if (refusal !== '') throw errorOfRefusal(refusal);
  }

  // ---- what the server calls ----

  onError(text: string): void {
    this.refusal = text;
  }

  deliver(from: Connection | null, sub: Subscription, msg: InboundMsg): boolean {
    const receiver = this.receivers.get(sub.sid);
    if (receiver === undefined) return false;
    const [subject, header] = [shownSubject(sub, msg), msg.header()?.latin1Slice() ?? ''];
    try {
      this.noteDelivery(from, sub, msg);
      const message = decodeMessage(subject, msg.reply(), header, msg.keptPayload());
      if (from?.link?.checksSenders === false) message.isUnchecked = true;
      receiver.onMessage(message);
      return true;
    } catch (error) {
      // The publisher and the other receivers must not suffer from it.
      this.connection.abortLater(error);
      return false;
    }
  }

  private noteDelivery(from: Connection | null, sub: Subscription, msg: InboundMsg): void {
    const { connection } = this;
    connection.outMsgs++;
    connection.outBytes += msg.size;
    connection.lastActivityMs = connection.host.clock.nowMs();
    if (connection.trace) traceDelivery(connection, sub, msg);
    if (!msg.hasReply) return;
    connection.responses?.onDelivered(msg.reply());
    if (from?.link && isMeasured(msg)) noteRequest(connection, msg, connection.lastActivityMs);
  }

  /** `sid` is any subscription that matches. It may be an event stream of this login, so the request's own inbox comes first. */
  protected override deliverStatus(subject: string, sid: string, header: string): void {
    const { connection } = this;
    const { subs } = connection.account.sublist.matchString(subject).plain;
    const inbox = subs.find((sub) => sub.owner === connection && sub.subject === subject);
    const receiver = this.receivers.get(inbox?.sid ?? sid);
    receiver?.onMessage(decodeMessage(subject, '', header, Buffer.alloc(0)));
  }

  onImported(): void {}

  override dropForbidden(): void {
    super.dropForbidden();
    this.refusal = '';
    for (const [sid, receiver] of this.receivers) {
      if (this.connection.subs.has(sidKey(sid))) continue;
      this.receivers.delete(sid);
      receiver.onEnd(new HttpError(403, 'the user may no longer subscribe to this subject'));
    }
  }

  onClosing(reason: CloseReason): void {
    const error = (this.endError ??= errorOfClose(reason, this.refusal));
    this.onClosed();
    this.resolveLogin();
    this.turns.close();
    const receivers = [...this.receivers.values()];
    this.receivers.clear();
    for (const receiver of receivers) receiver.onEnd(error);
  }
}
