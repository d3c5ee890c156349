/**
 * Runs the changes of a stream that remove messages, one after the other, in the order in which they were asked for.
 *
 * A change usually ends at once, inside the call that adds it. If it needs the disk, or has removed a piece's worth of
 * messages, it waits, and the changes behind it wait too. So at most one of them is ever half done.
 *
 * The line is _overdue_ while it has had long changes for more than `holdMs`. Publishers do not wait for it then.
 */
import type { Clock } from '../../platform/clock.ts';
import type { Turns } from '../../platform/work-turns.ts';
import { storeSizes } from '../sizes.ts';

/** Work that yields whatever it has to wait for. */
export type Steps<Result = void> = Generator<Promise<unknown>, Result, void>;

/** Calls `work` again after each wait that it returns, until it returns none. */
export function* untilDone(work: () => Promise<unknown> | undefined): Steps {
  for (let waiting = work(); waiting !== undefined; waiting = work()) yield waiting;
}

export interface Change {
  readonly steps: Steps;
  /** The sequence of the message for which it enforces the limits, if it does. */
  readonly message?: number;
  /** Only a _long_ change has this: one whose work may grow with the stream. It is called if the line is overdue before its end. */
  readonly onOverdue?: (() => void) | undefined;
  /** The change does not go on, because what it waited for has failed, or because the whole line was dropped. */
  onFailed(error: Error): void;
}

export interface LineHost {
  readonly turns: Turns;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  /** Resolves when everything that is staged has been applied. */
  committed(): Promise<void>;
  /** A change that had to wait has ended, or the line has become overdue. */
  onProgress(): void;
  /** The last long change of an overdue line has ended. */
  onOverdueEnded(): void;
}

export class ChangeLine {
  /** The number of changes that have not ended. */
  length = 0;
  isOverdue = false;
  private readonly host: LineHost;
  private readonly long = new Set<Change>();
  private longSinceMs = 0;
  /** The changes from index `head` on have not ended. */
  private changes: Change[] = [];
  private head = 0;
  private isRunning = false;
  /** The promise that the first change waits for. */
  private awaited: Promise<unknown> | undefined = undefined;
  private spent = 0;

  constructor(host: LineHost) {
    this.host = host;
  }

  get last(): Change | undefined {
    return this.changes.at(-1);
  }

  /** The first of the changes that have not ended which passes a test. */
  find(test: (change: Change) => boolean): Change | undefined {
    for (let i = this.head; i < this.changes.length; i++) {
      if (test(this.changes[i]!)) return this.changes[i];
    }
    return undefined;
  }

  add(change: Change): void {
    this.changes.push(change);
    this.length++;
    if (change.onOverdue !== undefined) {
      if (this.long.size === 0) this.longSinceMs = this.host.clock.monotonicMs();
      this.long.add(change);
      if (this.isOverdue) change.onOverdue();
    }
    if (this.isRunning || this.awaited !== undefined) return;
    this.beginPiece();
    this.run();
  }

  /** None of the changes that `addAll` adds begins before all are in the line. */
  addTogether(addAll: () => void): void {
    const wasRunning = this.isRunning;
    this.isRunning = true;
    addAll();
    if (!wasRunning) this.run();
  }

  /** For work that begins outside the line while it is idle. */
  beginPiece(): void {
    this.spent = 0;
  }

  /** Counts one removal. If that completes a piece, it returns what the change has to yield. */
  spend(): Promise<void> | undefined {
    if (++this.spent < storeSizes.removalsPerPiece) return undefined;
    return this.host.committed().then(() => this.host.turns.next());
  }

  private run(): void {
    this.isRunning = true;
    try {
      while (this.length > 0 && this.awaited === undefined) {
        const step = this.changes[this.head]!.steps.next();
        if (step.done === true) this.shift();
        else this.waitFor(step.value);
      }
    } finally {
      this.isRunning = false;
    }
  }

  private waitFor(promise: Promise<unknown>): void {
    this.awaited = promise;
    void promise.then(
      () => this.resume(promise, undefined),
      (error: Error) => this.resume(promise, error),
    );
  }

  private resume(promise: Promise<unknown>, error: Error | undefined): void {
    if (this.awaited !== promise) return;
    this.awaited = undefined;
    if (this.spent >= storeSizes.removalsPerPiece) this.spent = 0;
    const { length } = this;
    if (error !== undefined) this.shift().onFailed(error);
    this.run();
    if (this.length !== length) this.host.onProgress();
    if (this.long.size > 0 && !this.isOverdue) this.checkTime();
  }

  private checkTime(): void {
    if (this.host.clock.monotonicMs() - this.longSinceMs < storeSizes.holdMs) return;
    this.isOverdue = true;
    for (const change of this.long) change.onOverdue?.();
    this.host.onProgress();
  }

  private shift(): Change {
    const change = this.changes[this.head++]!;
    this.length--;
    if (this.head * 2 >= this.changes.length) {
      this.changes = this.changes.slice(this.head);
      this.head = 0;
    }
    if (this.long.delete(change) && this.long.size === 0 && this.isOverdue) {
      this.isOverdue = false;
      this.host.onOverdueEnded();
    }
    return change;
  }

  /** Fails all changes in the line. */
  drop(error: Error): void {
    const dropped = this.changes.slice(this.head);
    this.changes = [];
    this.head = this.length = 0;
    this.awaited = undefined;
    this.long.clear();
    this.isOverdue = false;
    for (const change of dropped) change.onFailed(error);
  }
}
