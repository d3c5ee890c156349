/**
 * The reply subject of one request. It is an ordinary subscription of the user. Otherwise a user who may only publish could read
 * streams and buckets through JetStream's responses.
 */
import type { Connection } from '../connection/connection.ts';
import { wireSubject } from '../subject/tokens.ts';
import type { HttpClient, Receiver } from './http-client.ts';
import { callerGone, HttpError } from './http-error.ts';
import type { HttpExchange } from './http-host.ts';
import type { Message } from './message.ts';

/** More than any pull asks for. */
const queuedMax = 1024;

/** Without a `prefix` it is `_INBOX`, or else the first prefix that begins like that among those that the user may subscribe to. */
export function inboxSubject({ host, permissions }: Connection, prefix?: string): string {
  const token = host.random.bytes(15).toString('base64url');
  const usual = `${prefix ?? '_INBOX'}.${token}`;
  if (prefix !== undefined || permissions === undefined || permissions.canSubscribe(usual))
    return usual;
  const own = (permissions.source.subscribe?.allow ?? [])
    .filter((entry) => /^_INBOX\S*\.[*>]$/.test(entry))
    .map((entry) => wireSubject(entry).replace(/(?<=\.)[*>](?=\.|$)/g, token));
  return own.find((subject) => permissions.canSubscribe(subject)) ?? usual;
}

export class Inbox implements Receiver {
  readonly subject: string;
  private readonly connection: Connection;
  private readonly queue: Message[] = [];
  private readonly unsubscribe: () => void;
  private readonly stopWatching: (() => void) | undefined;
  private queuedBytes = 0;
  private error: HttpError | undefined = undefined;
  private wake: () => void = () => {};

  /** With an `exchange`, it ends when the caller leaves. */
  constructor(client: HttpClient, exchange: HttpExchange | undefined, subject: string) {
    this.subject = subject;
    this.connection = client.connection;
    this.unsubscribe = client.subscribe(subject, '', this);
    this.stopWatching = exchange?.onGone(() => this.onEnd(callerGone()));
  }

  onMessage(message: Message): void {
    if (this.error !== undefined) return;
    if (this.queue.length >= queuedMax || this.queuedBytes > this.connection.outbound.maxPending) {
      this.onEnd(new HttpError(502, 'more responses arrived than were requested'));
      return;
    }
    this.queue.push(message);
    this.queuedBytes += message.payload.length;
    this.wake();
  }

  onEnd(error: HttpError): void {
    this.error ??= error;
    this.wake();
  }

  /** Undefined if nothing comes in time. Throws when the subscription has ended and all its messages are taken. */
  async next(timeoutMs: number): Promise<Message | undefined> {
    if (this.queue.length === 0 && this.error === undefined) {
      const woken = new Promise<void>((resolve) => {
        this.wake = resolve;
      });
      const timer = this.connection.after(Math.max(0, timeoutMs), this.wake);
      await woken;
      timer.clear();
    }
    const message = this.queue.shift();
    if (message === undefined && this.error !== undefined) throw this.error;
    this.queuedBytes -= message?.payload.length ?? 0;
    return message;
  }

  close(): void {
    this.stopWatching?.();
    this.unsubscribe();
  }
}
