/**
 * After a crash or a lost connection, ordered clients replace their readers as soon as they get a message. Thousands at once would make their requests time
 * out, and each retry would leave a reader behind. So only some are let go at a time, and the next ones when those are replaced.
 */
import type { Timer, Timers } from '../../platform/clock.ts';
import type { JetStreamHost } from '../context/jetstream-host.ts';
import type { ConsumerContext } from './consumer-context.ts';
import { hasClient } from './has-client.ts';
import type { ConsumerLeader } from './leader/consumer-leader.ts';

export type PacedConsumer = Pick<
  ConsumerContext,
  'stream' | 'keeper' | 'closed' | 'steadyMs' | 'halt'
> & { readonly leader: ConsumerLeader | undefined };

const windowSize = 64;
const stepMs = 20;
/** Of the waiting readers, so many are looked at in one step. */
const looksMax = 1024;
/** How long a reader keeps its place if its client has to replace it, if it only may, and after its client has left it. */
const placeMs = { certain: 5000, possible: 100, left: 250 } as const;

export class RestartPace {
  private readonly timers: Timers;
  private readonly waiting = new Map<PacedConsumer, { release(): void; ms: number }>();
  /** With the time at which each loses its place. */
  private readonly going = new Map<PacedConsumer, number>();
  private timer: Timer | undefined;

  constructor(timers: Timers) {
    this.timers = timers;
  }

  /** Holds the consumer's deliveries until it has a client and a place. */
  add(consumer: PacedConsumer, isCertain: boolean): void {
    if (this.waiting.has(consumer)) return;
    const ms = isCertain ? placeMs.certain : placeMs.possible;
    this.waiting.set(consumer, { release: consumer.halt(), ms });
    this.timer ??= this.timers.every(stepMs, () => this.step());
  }

  /** Call it when this server has created a reader. It may be the replacement of any of those that were let go. */
  onCreated(): void {
    const [oldest] = this.going.keys();
    if (oldest !== undefined) this.going.delete(oldest);
  }

  private step(): void {
    const { waiting, going } = this;
    for (const [consumer, untilMs] of going) {
      const { keeper, stream, closed, steadyMs } = consumer;
      // In a cluster, the leader of the stream sees the new reader.
      const seesNew = keeper !== undefined && stream.leads;
      if ((closed && !seesNew) || steadyMs >= untilMs) going.delete(consumer);
      // Not every client deletes the reader that it replaces.
      else if (!seesNew && !hasClient(consumer))
        going.set(consumer, Math.min(untilMs, steadyMs + placeMs.left));
    }
    let looks = Math.min(waiting.size, looksMax);
    for (const [consumer, one] of waiting) {
      if (looks-- === 0 || going.size >= windowSize) break;
      waiting.delete(consumer);
      if (consumer.closed) continue;
      if (!hasClient(consumer)) waiting.set(consumer, one);
      else {
        going.set(consumer, consumer.steadyMs + one.ms);
        one.release();
      }
    }
    if (waiting.size === 0 && going.size === 0) this.stop();
  }

  stop(): void {
    this.timer?.clear();
    this.timer = undefined;
  }
}

const paceOf = new WeakMap<JetStreamHost, RestartPace>();

export function restartPace(host: JetStreamHost): RestartPace {
  let pace = paceOf.get(host);
  if (pace === undefined) paceOf.set(host, (pace = new RestartPace(host.timers)));
  return pace;
}
