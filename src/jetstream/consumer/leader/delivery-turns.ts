/**
 * Hot: which consumer delivers next. Consumers with something to do are in one queue for the whole server. Each
 * delivers a limited number of messages, then the next one. After a few milliseconds other work of the event loop gets
 * its turn. So a thousand consumers share the loop, and none blocks it.
 */

import { perOwner } from '../../../base/per-owner.ts';
import { turnBudgetsMs } from '../../../platform/turn-budgets.ts';
import type { JetStreamHost } from '../../context/jetstream-host.ts';

/** Messages that a consumer delivers before the next one has its turn. */
export const messagesPerTurn = 64;
/** How long consumers may block the event loop. */
const turnMs = turnBudgetsMs.deliveries;

export interface TurnTaker {
  /** Whether it is in the queue. Only the queue changes this. */
  queued: boolean;
  /** Delivers at most `messages`; true when there is more to do at once. */
  takeTurn(messages: number): boolean;
}

export class DeliveryTurns {
  private readonly host: JetStreamHost;
  private ready: TurnTaker[] = [];
  private scheduled = false;
  private running = false;
  /** The time of this turn is used up. */
  private isResting = false;
  /** The clocks, if they were read since a run was scheduled. Otherwise 0. */
  private readNowMs = 0;
  private readSteadyMs = 0;

  constructor(host: JetStreamHost) {
    this.host = host;
  }

  /** The acknowledgements that arrive before the next run share one reading of the wall clock. */
  get nowMs(): number {
    if (!this.scheduled) return this.host.clock.nowMs();
    return (this.readNowMs ||= this.host.clock.nowMs());
  }

  /** The same for pull requests and the monotonic clock. */
  get steadyMs(): number {
    if (!this.scheduled) return this.host.clock.monotonicMs();
    return (this.readSteadyMs ||= this.host.clock.monotonicMs());
  }

  add(taker: TurnTaker): void {
    if (taker.queued) return;
    taker.queued = true;
    this.ready.push(taker);
    if (this.scheduled || this.running) return;
    this.scheduled = true;
    this.host.scheduler.endOfTurn(this.onTurn);
  }

  private readonly onTurn = (): void => {
    this.scheduled = false;
    this.isResting = false;
    this.run();
  };

  /** Runs the consumers that are queued now. Call it only where publishing is allowed. */
  run(): void {
    this.readNowMs = 0;
    this.readSteadyMs = 0;
    if (this.running || this.isResting || this.ready.length === 0) return;
    this.running = true;
    const { clock, scheduler } = this.host;
    const until = clock.monotonicMs() + turnMs;
    try {
      this.runUntil(until);
    } finally {
      this.running = false;
    }
    this.isResting = this.ready.length > 0;
    if (!this.isResting || this.scheduled) return;
    this.scheduled = true;
    scheduler.yieldThen(this.onTurn);
  }

  private runUntil(until: number): void {
    const { clock } = this.host;
    do {
      const round = this.ready;
      this.ready = [];
      for (let i = 0; i < round.length; i++) {
        const taker = round[i]!;
        taker.queued = false;
        const hasMore = taker.takeTurn(messagesPerTurn);
        if (hasMore) this.add(taker);
        if ((hasMore || i % 8 === 7) && clock.monotonicMs() >= until) {
          this.ready = round.slice(i + 1).concat(this.ready);
          return;
        }
      }
    } while (this.ready.length > 0 && clock.monotonicMs() < until);
  }
}

/** The queue of a server. */
export const deliveryTurns = perOwner((host: JetStreamHost) => new DeliveryTurns(host));
