/**
 * The messages of shared subscriptions that members on this server have, sent or waiting. Their consumer would give them
 * to any member after `ack_wait`, so it is told three times as often that work on them goes on.
 */

import type { Timer } from '../../platform/clock.ts';
import type { Shares } from '../session/shares.ts';
import type { JsClient } from '../stored/js-client.ts';
import { Span } from '../wire/span.ts';
import type { InFlightMessage } from './in-flight-messages.ts';

export const inProgress = Span.of('+WPI');
const everyMs = { least: 10, most: 10_000 };

const keyOf = (consumer: string, sequence: number): string => `${consumer} ${sequence}`;

export class SharedInProgress {
  private readonly js: JsClient;
  private readonly shares: Shares;
  /** As many as the consumers' `max_ack_pending` allow. */
  private readonly messages = new Map<string, InFlightMessage>();
  private timer: Timer | undefined;

  constructor(js: JsClient, shares: Shares) {
    this.js = js;
    this.shares = shares;
  }

  has(consumer: string, sequence: number): boolean {
    return this.messages.has(keyOf(consumer, sequence));
  }

  add(inFlight: InFlightMessage): void {
    this.messages.set(keyOf(inFlight.consumer, inFlight.sequence), inFlight);
    this.arm();
  }

  remove({ consumer, sequence }: InFlightMessage): void {
    this.messages.delete(keyOf(consumer, sequence));
  }

  close(): void {
    this.timer?.clear();
  }

  private arm(): void {
    if (this.timer !== undefined || this.js.closed) return;
    const ms = Math.min(Math.max(this.shares.ackWaitMs / 3, everyMs.least), everyMs.most);
    this.timer = this.js.host.timers.after(ms, () => {
      this.timer = undefined;
      for (const { ackSubject } of this.messages.values()) this.js.tell(ackSubject, inProgress);
      if (this.messages.size > 0) this.arm();
    });
  }
}
