/** Work that runs when it is woken, and again after a failure. The pauses grow for as long as it keeps failing. */
import { errorText } from '../base/error-text.ts';
import { type Backoff, nextBackoffMs } from './backoff.ts';
import type { Clock, Timer, Timers } from './clock.ts';

/**
 * Resolves with the milliseconds after which it wants to run again, or with Infinity. Work that only starts something returns
 * undefined, and its owner reports the outcome with `retryLater` and `onSuccess`.
 */
export type Work = () => Promise<number> | undefined;

export interface ChoreRules {
  readonly time: { readonly timers: Timers; readonly clock: Pick<Clock, 'monotonicMs'> };
  /** What it does, for the text of its error. */
  readonly name: string;
  readonly pauses: Backoff;
  /** The time from `wake` to the run, in which further calls cost nothing. */
  readonly delayMs?: number;
  /** `isNew`: the run before has not failed with the same text. */
  readonly onError?: (text: string, isNew: boolean) => void;
  /** Its owner is ending, and is about to call `stop`. */
  readonly isEnding?: () => boolean;
}

export const never: number = Number.POSITIVE_INFINITY;

export class Chore {
  /** Why the last run has failed. */
  error: string | undefined;
  private readonly rules: ChoreRules;
  private readonly work: Work;
  private timer: Timer | undefined;
  private running: Promise<void> | undefined;
  private onFinished: ((isDone: boolean) => void) | undefined;
  private isWoken = false;
  private isStopped = false;
  private pauseMs = 0;
  private ranMs = Number.NEGATIVE_INFINITY;

  constructor(rules: ChoreRules, work: Work) {
    this.rules = rules;
    this.work = work;
  }

  /** Hot. It does not shorten the pause after a failure. */
  wake(): void {
    if (this.isWoken) return;
    this.isWoken = true;
    if (this.running === undefined && this.error === undefined) this.runAfter(this.delayMs);
  }

  /** Runs it soon, also after a failure, whose cause may be gone. */
  hurry(): void {
    this.pauseMs = 0;
    this.isWoken = true;
    if (this.running === undefined) this.runAfter(this.delayMs);
  }

  /** Runs a new chore now, and until it has succeeded. Resolves with false if it is stopped first. */
  finish(): Promise<boolean> {
    return new Promise((resolve) => {
      this.onFinished = resolve;
      this.run();
    });
  }

  /** For a failure outside of a run. One that comes long after the last run begins with a short pause. */
  retryLater(): void {
    const { time, pauses } = this.rules;
    if (this.timer !== undefined || this.running !== undefined) return;
    if (time.clock.monotonicMs() - this.ranMs >= pauses.most) this.pauseMs = 0;
    this.backOff();
  }

  /** The next failure begins with a short pause again. */
  onSuccess(): void {
    this.pauseMs = 0;
    this.error = undefined;
  }

  private get delayMs(): number {
    return this.rules.delayMs ?? 0;
  }

  private get isOver(): boolean {
    return this.isStopped || this.rules.isEnding?.() === true;
  }

  private backOff(): void {
    this.pauseMs = nextBackoffMs(this.rules.pauses, this.pauseMs);
    this.runAfter(this.pauseMs);
  }

  private runAfter(ms: number): void {
    this.timer?.clear();
    this.timer = undefined;
    if (this.isOver || ms === never) return;
    this.timer = this.rules.time.timers.after(Math.ceil(ms), () => this.run());
  }

  private run(): void {
    this.timer = undefined;
    this.isWoken = false;
    this.ranMs = this.rules.time.clock.monotonicMs();
    this.running = this.work()?.then(
      (nextMs) => this.onDone(nextMs),
      (error: unknown) => this.onFailed(error),
    );
  }

  private onDone(nextMs: number): void {
    this.running = undefined;
    this.onSuccess();
    this.onFinished?.(true);
    this.runAfter(this.isWoken ? Math.min(nextMs, this.delayMs) : nextMs);
  }

  private onFailed(error: unknown): void {
    const before = this.error;
    this.running = undefined;
    if (this.isOver) return;
    this.error = `${this.rules.name} fails: ${errorText(error)}`;
    this.rules.onError?.(this.error, this.error !== before);
    this.backOff();
  }

  /** Resolves when no run is under way. It never rejects. */
  async stop(): Promise<void> {
    this.isStopped = true;
    this.timer?.clear();
    await this.running;
    this.onFinished?.(false);
  }
}
