/** One request whose caller has logged in, with what routes need to serve it. */
import type { HeaderList } from '../transport/http/api/exchange.ts';
import type { HttpClient } from './http-client.ts';
import { callerGone, HttpError, noResponders, tooMany } from './http-error.ts';
import type { HttpExchange } from './http-host.ts';
import { Inbox, inboxSubject } from './inbox.ts';
import { encodeHeader, type Fields, type Message } from './message.ts';
import { type Arguments, timeoutMs } from './parameters.ts';

export interface CallParts {
  readonly exchange: HttpExchange;
  readonly client: HttpClient;
  readonly args: Arguments;
  readonly body: Buffer;
  /** Every response to this request has them. */
  readonly headers: HeaderList;
  readonly eventStreams: Set<HttpExchange>;
}

export const usualApi = '$JS.API';
export const jsonType = ['Content-Type', 'application/json'] as const;
export const bytesType = ['Content-Type', 'application/octet-stream'] as const;

export class Call {
  readonly exchange: HttpExchange;
  readonly client: HttpClient;
  readonly args: Arguments;
  readonly body: Buffer;
  readonly headers: HeaderList;
  readonly eventStreams: Set<HttpExchange>;
  private isDetached = false;

  constructor(parts: CallParts) {
    this.exchange = parts.exchange;
    this.client = parts.client;
    this.args = parts.args;
    this.body = parts.body;
    this.headers = parts.headers;
    this.eventStreams = parts.eventStreams;
  }

  get timeoutMs(): number {
    return Number(this.args.timeout ?? timeoutMs.byDefault);
  }

  get isHead(): boolean {
    return this.exchange.method === 'HEAD';
  }

  get idempotencyKey(): string | undefined {
    const key = this.exchange.headers['idempotency-key'];
    return typeof key === 'string' ? key : undefined;
  }

  /** The prefix of the subjects of JetStream's API. */
  get api(): string {
    const { domain, apiPrefix = usualApi } = this.args;
    return domain === undefined ? apiPrefix : `$JS.${domain}.API`;
  }

  /** The same call, but its NATS requests go on when the caller has left. It is for work that must not stop halfway. */
  detached(): Call {
    const call = new Call(this);
    call.isDetached = true;
    return call;
  }

  /**
   * Counts one message for the rate limits, or throws. While other connections wait for the same limit, a later attempt would never get
   * past them, so then the request waits for its turn too.
   */
  async charge(bytes: number): Promise<void> {
    const { turns, connection } = this.client;
    if (turns.admit(bytes)) return;
    const mayWait = turns.isContended && connection.throttle!.retryAfterMs() < this.timeoutMs;
    if (mayWait && (await this.awaitTurn(bytes, this.timeoutMs))) return;
    throw tooMany('the rate limit is reached', connection.throttle!.retryAfterMs());
  }

  /** Counts a further message of a long request. It waits for the rate limits, as a NATS client does. */
  async awaitRate(bytes: number): Promise<void> {
    if (!this.client.turns.admit(bytes)) await this.awaitTurn(bytes);
  }

  private async awaitTurn(bytes: number, limitMs?: number): Promise<boolean> {
    const { client, exchange } = this;
    client.checkOpen();
    if (exchange.isOver) throw callerGone();
    const { paid, cancel } = client.turns.wait(bytes);
    const timer = limitMs === undefined ? undefined : client.connection.after(limitMs, cancel);
    const stopWatching = exchange.onGone(cancel);
    const isPaid = await paid;
    timer?.clear();
    stopWatching();
    client.checkOpen();
    if (exchange.isOver) throw callerGone();
    return isPaid;
  }

  /** The caller must close it. */
  openInbox(): Inbox {
    const exchange = this.isDetached ? undefined : this.exchange;
    if (exchange?.isOver === true) throw callerGone();
    const subject = inboxSubject(this.client.connection, this.args.inbox);
    return new Inbox(this.client, exchange, subject);
  }

  /** Sends a NATS request as the user, and returns the first response. */
  async request(subject: string, payload: Buffer, fields: Fields = []): Promise<Message> {
    const inbox = this.openInbox();
    try {
      this.client.publishMessage(subject, inbox.subject, payload, encodeHeader(fields));
      return await this.nextResponse(inbox);
    } finally {
      inbox.close();
    }
  }

  async nextResponse(inbox: Inbox): Promise<Message> {
    const response = await inbox.next(this.timeoutMs);
    if (response === undefined) throw new HttpError(504, 'no response arrived in time');
    if (response.status === 503 && response.payload.length === 0) throw noResponders();
    return response;
  }

  respond(status: number, headers: HeaderList = [], body?: Buffer | string): void {
    this.exchange.respond(status, [...this.headers, ...headers], body);
  }

  respondJson(json: string): void {
    this.respond(200, jsonType, json);
  }
}
