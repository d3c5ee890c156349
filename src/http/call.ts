/** One request whose caller has logged in, with what routes need to serve it. */
import type { HeaderList } from '../transport/http/api/exchange.ts';
import type { HttpClient } from './http-client.ts';
import { callerGone, HttpError, tooMany } from './http-error.ts';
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

export const jsonType = ['Content-Type', 'application/json'] as const;
export const bytesType = ['Content-Type', 'application/octet-stream'] as const;

export class Call {
  readonly exchange: HttpExchange;
  readonly client: HttpClient;
  readonly args: Arguments;
  readonly body: Buffer;
  readonly headers: HeaderList;
  readonly eventStreams: Set<HttpExchange>;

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

  /** Counts one message for the rate limits, or throws. */
  charge(bytes: number): void {
    const { throttle } = this.client.connection;
    if (throttle === null || throttle.admit(bytes)) return;
    throw tooMany('the rate limit is reached', throttle.retryAfterMs());
  }

  /** The caller must close it. */
  openInbox(): Inbox {
    if (this.exchange.isOver) throw callerGone();
    const subject = inboxSubject(this.client.connection, this.args.inbox);
    return new Inbox(this.client, this.exchange, subject);
  }

  /** Sends a NATS request as the user, and returns the first response. */
  async request(subject: string, payload: Buffer, fields: Fields = []): Promise<Message> {
    const inbox = this.openInbox();
    try {
      this.client.publishMessage(subject, inbox.subject, payload, encodeHeader(fields));
      const response = await inbox.next(this.timeoutMs);
      if (response === undefined) throw new HttpError(504, 'no response arrived in time');
      if (response.status === 503 && response.payload.length === 0)
        throw new HttpError(503, 'no responders');
      return response;
    } finally {
      inbox.close();
    }
  }

  respond(status: number, headers: HeaderList = [], body?: Buffer | string): void {
    this.exchange.respond(status, [...this.headers, ...headers], body);
  }

  respondJson(json: string): void {
    this.respond(200, jsonType, json);
  }
}
