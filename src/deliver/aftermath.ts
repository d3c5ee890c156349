import type { Connection } from '../connection/connection.ts';
import type { Subscription } from '../subject/subscription.ts';
import type { InboundMsg } from '../wire/inbound-msg.ts';

interface InternalDelivery {
  readonly sub: Subscription;
  readonly subject: string;
  readonly reply: string;
  readonly header: Buffer | undefined;
  readonly payload: Buffer;
  readonly from: Connection | undefined;
}

interface FinishedSub {
  readonly connection: Connection;
  readonly sub: Subscription;
}

/**
 * What must wait until everybody has a message: internal subscriptions, which may publish in turn, dropping
 * subscriptions that reached their maximum, and whatever else would disturb a fan-out. It runs in that order:
 * drops, actions, internal subscriptions; what it leads to runs after it.
 */
export class Aftermath {
  running = false;
  private readonly onFinished: (connection: Connection, sub: Subscription) => void;
  private readonly finished: FinishedSub[] = [];
  private readonly actions: (() => void)[] = [];
  private readonly internal: InternalDelivery[] = [];

  constructor(onFinished: (connection: Connection, sub: Subscription) => void) {
    this.onFinished = onFinished;
  }

  /** There is something to do. */
  get due(): boolean {
    return this.finished.length + this.actions.length + this.internal.length > 0;
  }

  /** `sub` has had its last message. */
  finish(connection: Connection, sub: Subscription): void {
    this.finished.push({ connection, sub });
  }

  add(action: () => void): void {
    this.actions.push(action);
  }

  /** Keeps a copy of the message for the callback of `sub`. */
  deliver(from: Connection | null, sub: Subscription, msg: InboundMsg): void {
    const header = msg.header();
    this.internal.push({
      sub,
      subject: msg.subject(),
      reply: msg.reply(),
      header: header && Buffer.from(header),
      payload: msg.keptPayload(),
      from: from ?? undefined,
    });
  }

  /** Not while it is `running`. */
  run(): void {
    this.running = true;
    try {
      while (this.due) this.runOnce();
    } finally {
      this.running = false;
    }
  }

  private runOnce(): void {
    for (const { connection, sub } of this.finished.splice(0)) {
      if (!sub.closed) this.onFinished(connection, sub);
    }
    for (const action of this.actions.splice(0)) action();
    for (const { sub, subject, reply, header, payload, from } of this.internal.splice(0)) {
      if (!sub.closed) sub.callback?.(subject, reply, header, payload, from, sub);
    }
  }
}
