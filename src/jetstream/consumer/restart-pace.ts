/**
 * After a crash, ordered clients may have to replace their readers as soon as they get a message. Thousands at once would make their requests time
 * out, and each retry would leave a reader behind. So only some are let go at a time, and the next ones when those are replaced.
 */
import { perOwner } from '../../base/per-owner.ts';
import type { Timer, Timers } from '../../platform/clock.ts';
import type { JetStreamHost } from '../context/jetstream-host.ts';
import type { ConsumerContext } from './consumer-context.ts';
import { hasClient, type Served } from './has-client.ts';

type PacedConsumer = Pick<ConsumerContext, 'closed' | 'steadyMs' | 'halt'> & Served;

const windowSize = 64;
const stepMs = 20;
/** Of the waiting readers, so many are looked at in one step. */
const looksMax = 1024;
/** How long a reader keeps its place, unless it is replaced before. */
const placeMs = 100;

export class RestartPace {
  private readonly timers: Timers;
  private readonly waiting = new Map<PacedConsumer, () => void>();
  /** With the time at which each loses its place. */
  private readonly going = new Map<PacedConsumer, number>();
  private timer: Timer | undefined;

  constructor(timers: Timers) {
    this.timers = timers;
  }

  /** Holds the consumer's deliveries until it has a client and a place. */
  add(consumer: PacedConsumer): void {
    this.waiting.set(consumer, consumer.halt());
    this.timer ??= this.timers.every(stepMs, () => this.step());
  }

  /** Call it when this server has created a reader. It may be the replacement of any of those that were let go. */
  onCreated(): void {
    const [oldest] = this.going.keys();
    if (oldest !== undefined) this.going.delete(oldest);
  }

  private step(): void {
    const { waiting, going } = this;
    for (const [consumer, untilMs] of going)
      if (consumer.steadyMs >= untilMs) going.delete(consumer);
    let looks = Math.min(waiting.size, looksMax);
    for (const [consumer, release] of waiting) {
      if (looks-- === 0 || going.size >= windowSize) break;
      waiting.delete(consumer);
      if (consumer.closed) continue;
      if (!hasClient(consumer)) waiting.set(consumer, release);
      else {
        going.set(consumer, consumer.steadyMs + placeMs);
        release();
      }
    }
    if (waiting.size === 0 && going.size === 0) this.stop();
  }

  stop(): void {
    this.timer?.clear();
    this.timer = undefined;
  }
}

export const restartPace = perOwner((host: JetStreamHost) => new RestartPace(host.timers));
