/**
 * A watch or an ordered consumer subscribes for requests that the official clients never send, such as a reset. If its client is on the
 * same server, the others hear of these subscriptions some milliseconds later. Most reads have ended by then.
 */
import type { InternalClient, InternalHandler } from '../../../deliver/internal-client.ts';
import type { Timer, Timers } from '../../../platform/clock.ts';
import { type Subscription, scopes } from '../../../subject/subscription.ts';

const announceMs = 10;

export class LateInterest {
  private readonly timers: Timers;
  private readonly waiting: Subscription[] = [];
  private timer: Timer | undefined;

  constructor(timers: Timers) {
    this.timers = timers;
  }

  subscribe(client: InternalClient, subject: string, handler: InternalHandler): Subscription {
    const sub = client.subscribe(subject, handler, '', scopes.here);
    this.waiting.push(sub);
    this.timer ??= this.timers.after(announceMs, () => this.announce());
    return sub;
  }

  private announce(): void {
    this.timer = undefined;
    for (const sub of this.waiting.splice(0)) {
      const { sublist } = (sub.owner as InternalClient).account;
      if (!sublist.remove(sub)) continue;
      sub.scope = scopes.everybody;
      sublist.insert(sub);
    }
  }

  stop(): void {
    this.timer?.clear();
  }
}
