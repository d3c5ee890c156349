/**
 * How parts of the server subscribe and publish in an account. Callbacks run after the message went
 * to everybody else; they may publish and subscribe.
 */
import type { Account } from '../account/account.ts';
import { addShadows, removeShadows } from '../account/shadow-subscriptions.ts';
import type { Connection } from '../connection/connection.ts';
import {
  type MessageSink,
  roles,
  Subscription,
  type SubscriptionScope,
  scopes,
} from '../subject/subscription.ts';
import type { InboundMsg } from '../wire/inbound-msg.ts';
import type { Deliverer } from './deliver.ts';

/** `from` is the client that published; undefined for the server itself. Buffers may be kept. */
export type InternalHandler = (
  subject: string,
  reply: string,
  header: Buffer | undefined,
  payload: Buffer,
  from: Connection | undefined,
  sub: Subscription,
) => void;

/** `from` is the client that published; null for the server itself. */
export type InboundSink = (from: Connection | null, msg: InboundMsg) => boolean;

export interface InternalMessage {
  readonly reply?: string;
  /** A complete block: `NATS/1.0` to CRLFCRLF. */
  readonly header?: Buffer;
}

export class InternalClient {
  readonly account: Account;
  readonly subs = new Set<Subscription>();
  private readonly deliverer: Deliverer;
  private readonly imports: boolean;
  private lastSid = 0;

  /** With `imports`, it also receives imported streams. */
  constructor(deliverer: Deliverer, account: Account, imports = false) {
    this.deliverer = deliverer;
    this.account = account;
    this.imports = imports;
  }

  /** Throws InvalidSubjectError. */
  subscribe(
    subject: string,
    handler: InternalHandler,
    queue = '',
    scope: SubscriptionScope = scopes.everybody,
  ): Subscription {
    const sub = this.newSubscription(subject, queue);
    sub.scope = scope;
    sub.callback = handler as Subscription['callback'];
    return this.insert(sub);
  }

  /**
   * Messages go to `sink` in the middle of their delivery, without a copy: it must neither publish nor
   * keep anything of them. Those that are only traced go to `traceSink`. Throws InvalidSubjectError.
   */
  subscribeSink(
    subject: string,
    sink: InboundSink,
    queue = '',
    traceSink?: InboundSink,
    scope: SubscriptionScope = scopes.everybody,
  ): Subscription {
    const sub = this.newSubscription(subject, queue);
    sub.scope = scope;
    sub.sink = sink as MessageSink;
    sub.traceSink = (traceSink as MessageSink | undefined) ?? null;
    return this.insert(sub);
  }

  private newSubscription(subject: string, queue: string): Subscription {
    const sub = new Subscription(this, subject, queue, String(++this.lastSid));
    sub.role = roles.internal;
    return sub;
  }

  private insert(sub: Subscription): Subscription {
    this.account.sublist.insert(sub);
    this.subs.add(sub);
    if (this.imports) {
      this.account.insiders.add(this);
      addShadows(this.account, sub);
    }
    return sub;
  }

  unsubscribe(sub: Subscription): void {
    if (!this.subs.delete(sub)) return;
    sub.closed = true;
    this.account.sublist.remove(sub);
    if (!this.imports) return;
    removeShadows(sub);
    if (this.subs.size === 0) this.account.insiders.delete(this);
  }

  /** Drops all subscriptions. */
  close(): void {
    for (const sub of [...this.subs]) this.unsubscribe(sub);
  }

  /** Returns the number of receivers. */
  publish(subject: string, payload: Buffer, { reply = '', header }: InternalMessage = {}): number {
    return this.deliverer.publish(this.account, subject, reply, payload, header);
  }

  /** Only what is sent by this method reaches the subjects of Raft. */
  publishForRaft(subject: string, payload: Buffer, reply = ''): void {
    this.deliverer.publish(this.account, subject, reply, payload, undefined, true);
  }

  /** Whether anybody would receive a message on this subject. For messages that are expensive to build. */
  hasInterest(subject: string): boolean {
    return this.account.sublist.hasInterest(subject);
  }

  /**
   * Returns a test of whether anybody still waits for a response on this subject. It stays true where no subscription can be
   * seen in the first place, as for a reply through a gateway.
   */
  watchInterest(reply: string): () => boolean {
    const isSeen = this.hasInterest(reply);
    return () => !isSeen || this.hasInterest(reply);
  }
}
