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
    takeEach(this.finished, this.drop);
    takeEach(this.actions, call);
    takeEach(this.internal, callBack);
  }

  private readonly drop = ({ connection, sub }: FinishedSub): void => {
    if (!sub.closed) this.onFinished(connection, sub);
  };
}

const call = (action: () => void): void => action();

function callBack({ sub, subject, reply, header, payload, from }: InternalDelivery): void {
  if (!sub.closed) sub.callback?.(subject, reply, header, payload, from, sub);
}

/** If `use` throws, the items behind that one stay in the list: they are other people's. */
function takeEach<T>(list: T[], use: (item: T) => void): void {
  if (list.length === 0) return;
  const items = list.splice(0);
  let next = 0;
  try {
    while (next < items.length) use(items[next++]!);
  } catch (error) {
    for (const item of [...items.slice(next), ...list.splice(0)]) list.push(item);
    throw error;
  }
}
