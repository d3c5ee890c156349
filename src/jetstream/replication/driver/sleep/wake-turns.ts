/**
 * Limits how many groups of a server wake up, elect or catch up at once. Without that, their messages would wait behind each other
 * for longer than an election timeout, and cause more of them. A group keeps its place until it has settled, so the pace follows
 * what the servers manage. Groups that a client waits for have places of their own.
 */
import type { Clock, Scheduler, Timer, Timers } from '../../../../platform/clock.ts';

/** Tests lower them. */
export const wakeLimits = { needed: 256, background: 32, placeMs: 500 };

/** `early` is in the background too, but goes first there. */
export type Urgency = 'needed' | 'early' | 'background';

/** On a busy server, places take longer to settle. If they expired all the same, ever more groups would be admitted. */
const patientTimes = 10;

export interface TurnTaker {
  /** It leads, and a majority has not stored its last entry yet. One slow member alone must not hold up other groups. */
  readonly awaitsCommit: boolean;
  takeTurn(): void;
}

interface Lane {
  readonly name: 'needed' | 'background';
  /** With the times at which they were taken, the oldest first. */
  readonly places: Map<TurnTaker, number>;
  readonly queues: readonly Set<TurnTaker>[];
  /** When a place was last given back. */
  settledMs: number;
}

export class WakeTurns {
  private readonly time: { clock: Clock; timers: Timers; scheduler: Scheduler };
  private readonly lanes: readonly [Lane, Lane] = [
    { name: 'needed', places: new Map(), queues: [new Set()], settledMs: 0 },
    { name: 'background', places: new Map(), queues: [new Set(), new Set()], settledMs: 0 },
  ];
  private timer: Timer | undefined;
  private isRunDue = false;

  constructor(time: WakeTurns['time']) {
    this.time = time;
  }

  /** Returns whether it may go on now. Otherwise `takeTurn` is called later. */
  enter(taker: TurnTaker, urgency: Urgency): boolean {
    const nowMs = this.time.clock.monotonicMs();
    const lane = this.lanes[urgency === 'needed' ? 0 : 1];
    if (lane.places.has(taker)) return true;
    if (!hasWaiting(lane) && hasPlace(lane, nowMs)) {
      lane.places.set(taker, nowMs);
      return true;
    }
    lane.queues.at(urgency === 'early' ? 0 : -1)!.add(taker);
    this.runLater();
    return false;
  }

  /** Gives up its place, or stops waiting for one. */
  leave(taker: TurnTaker): void {
    for (const lane of this.lanes) {
      for (const queue of lane.queues) queue.delete(taker);
      if (!lane.places.delete(taker)) continue;
      lane.settledMs = this.time.clock.monotonicMs();
      if (this.isRunDue || !hasWaiting(lane)) continue;
      this.isRunDue = true;
      this.time.scheduler.yieldThen(() => this.run());
    }
  }

  private runLater(): void {
    this.timer ??= this.time.timers.after(wakeLimits.placeMs / 5, () => {
      this.timer = undefined;
      this.run();
    });
  }

  private run(): void {
    const nowMs = this.time.clock.monotonicMs();
    const admitted: TurnTaker[] = [];
    this.isRunDue = false;
    for (const lane of this.lanes) {
      for (const queue of lane.queues) {
        for (const taker of queue) {
          if (!hasPlace(lane, nowMs)) break;
          queue.delete(taker);
          lane.places.set(taker, nowMs);
          admitted.push(taker);
        }
      }
    }
    for (const taker of admitted) taker.takeTurn();
    if (this.lanes.some(hasWaiting)) this.runLater();
  }

  close(): void {
    this.timer?.clear();
  }
}

const hasWaiting = ({ queues }: Lane): boolean => queues.some(({ size }) => size > 0);

/** A group without a majority never settles, so a place is kept only for a while. */
function hasPlace({ name, places, settledMs }: Lane, nowMs: number): boolean {
  if (places.size < wakeLimits[name]) return true;
  const [oldest, sinceMs] = places.entries().next().value!;
  const { placeMs } = wakeLimits;
  const maySettle = oldest.awaitsCommit || nowMs - settledMs < placeMs;
  return nowMs - sinceMs >= placeMs * (maySettle ? patientTimes : 1) && places.delete(oldest);
}
