/**
 * The stall detector. A timer fires late when one turn of the event loop takes long, and every client waits for that time.
 * Only the processor time of this process counts, so a machine that is suspended or busy with others causes no stall.
 *
 * Parts that begin work which may be long name it with `noteWork`. A stall is blamed on the work that ran longest since the
 * timer fired last.
 */
import { activity } from './activity.ts';
import type { Clock, Timer, Timers } from './clock.ts';
import type { Logger } from './logger.ts';

/** From these lengths on, a stall is counted, logged, and remembered for the findings. */
const stallMs = { counted: 50, logged: 500, reported: 1000 } as const;
/** An idle server wakes up less often. */
const everyMs = { busy: 20, idle: 1000 } as const;
const idleAfterMs = 200;
const logEveryMs = 10_000;
/** For so long after its start a server loads and compiles code, and joins its cluster. That is no stall. */
export const warmUpMs = 10_000;

export interface Stall {
  /** When it ended, by the wall clock. */
  readonly atMs: number;
  readonly ms: number;
  readonly work: string;
}

export interface Stalls {
  readonly count: number;
  readonly totalMs: number;
  readonly lastReported: Stall | undefined;
}

/** Gives words that complete "while …". It is called only after a stall. */
export type Work = () => string;

const background: Work = () => 'running timers or background work';

interface StallWatchParts {
  readonly clock: Clock;
  readonly timers: Pick<Timers, 'after'>;
  readonly logger: Pick<Logger, 'warn'>;
  cpuMs(): number;
}

let running: StallWatch | undefined;

/** Starts the one detector of this process. */
export function startStallWatch(parts: StallWatchParts): Stalls {
  running = new StallWatch(parts);
  return running;
}

export function noteWork(work: Work): void {
  running?.note(work);
}

/** Undefined: nothing watches, as when the server is embedded and shares the loop with its application. */
export const stallsOfProcess = (): Stalls | undefined => running;

class StallWatch implements Stalls {
  count = 0;
  totalMs = 0;
  lastReported: Stall | undefined;
  private readonly parts: StallWatchParts;
  private readonly warmFromMs: number;
  private timer: Timer | undefined;
  private dueMs = 0;
  private cpuMs = 0;
  private reads = 0;
  private busyUntilMs = 0;
  private loggedMs = Number.NEGATIVE_INFINITY;
  private current = { work: background, sinceMs: 0 };
  private longest = { work: background, ms: 0 };

  constructor(parts: StallWatchParts) {
    this.parts = parts;
    this.warmFromMs = parts.clock.monotonicMs() + warmUpMs;
    this.arm(parts.clock.monotonicMs(), parts.cpuMs());
  }

  note(work: Work): void {
    const nowMs = this.parts.clock.monotonicMs();
    this.busyUntilMs = nowMs + idleAfterMs;
    if (this.dueMs > nowMs + everyMs.busy) this.arm(nowMs, this.parts.cpuMs());
    this.switchTo(work, nowMs);
  }

  private switchTo(work: Work, nowMs: number): void {
    const { current, longest } = this;
    if (nowMs - current.sinceMs > longest.ms) {
      longest.work = current.work;
      longest.ms = nowMs - current.sinceMs;
    }
    current.work = work;
    current.sinceMs = nowMs;
  }

  private arm(nowMs: number, cpuMs: number): void {
    const delayMs = nowMs < this.busyUntilMs ? everyMs.busy : everyMs.idle;
    this.timer?.clear();
    this.timer = this.parts.timers.after(delayMs, () => this.check());
    this.dueMs = nowMs + delayMs;
    this.cpuMs = cpuMs;
    this.current = { work: background, sinceMs: nowMs };
    this.longest = { work: background, ms: 0 };
  }

  private check(): void {
    const nowMs = this.parts.clock.monotonicMs();
    const cpuMs = this.parts.cpuMs();
    this.switchTo(background, nowMs);
    const ms = Math.round(Math.min(nowMs - this.dueMs, cpuMs - this.cpuMs));
    if (ms >= stallMs.counted && this.dueMs >= this.warmFromMs) this.onStall(ms, nowMs);
    if (activity.reads !== this.reads) this.busyUntilMs = nowMs + idleAfterMs;
    this.reads = activity.reads;
    this.arm(nowMs, cpuMs);
  }

  private onStall(ms: number, nowMs: number): void {
    this.count++;
    this.totalMs += ms;
    if (ms < stallMs.logged) return;
    const work = this.longest.work();
    if (ms >= stallMs.reported) this.lastReported = { atMs: this.parts.clock.nowMs(), ms, work };
    if (nowMs - this.loggedMs < logEveryMs) return;
    this.loggedMs = nowMs;
    this.parts.logger.warn(`The server served no client for ${ms} ms while ${work}`);
  }
}
