import type { Connection } from '../connection/connection.ts';
import type { Subscription } from '../subject/subscription.ts';
import type { InboundMsg } from '../wire/inbound-msg.ts';

type Action = () => void;

/**
 * What must wait until everybody has a message: internal subscriptions, which may publish in turn, dropping
 * subscriptions that reached their maximum, and whatever else would disturb a fan-out. It runs in that order:
 * drops, actions, internal subscriptions; what it leads to runs after it.
 */
export class Aftermath {
  /** There may be something to do. */
  due = false;
  running = false;
  private readonly drops: Action[] = [];
  private readonly actions: Action[] = [];
  private readonly callbacks: Action[] = [];
  private readonly lists = [this.drops, this.actions, this.callbacks];

  addDrop(drop: Action): void {
    this.drops.push(drop);
    this.due = true;
  }

  add(action: Action): void {
    this.actions.push(action);
    this.due = true;
  }

  /** Keeps a copy of the message for the callback of `sub`. */
  deliver(from: Connection | null, sub: Subscription, msg: InboundMsg): void {
    const [subject, reply, payload] = [msg.subject(), msg.reply(), msg.keptPayload()];
    const header = msg.headerSize > 0 ? Buffer.from(msg.header()!) : undefined;
    this.callbacks.push(() => {
      if (!sub.closed) sub.callback?.(subject, reply, header, payload, from ?? undefined, sub);
    });
    this.due = true;
  }

  /** Not while it is `running`. If an action throws, those behind it stay: they are other people's. */
  run(): void {
    this.running = true;
    try {
      while (this.drops.length + this.actions.length + this.callbacks.length > 0)
        for (const list of this.lists) if (list.length > 0) runWaiting(list);
      this.due = false;
    } finally {
      this.running = false;
    }
  }
}

function runWaiting(list: Action[]): void {
  let next = 0;
  try {
    for (const count = list.length; next < count;) list[next++]!();
  } finally {
    list.splice(0, next);
  }
}
