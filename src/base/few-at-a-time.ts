/**
 * A fair semaphore. It limits how many pieces of work are under way at a time. Each owner's work begins in its order, and owners take
 * turns. A share rule can hold an owner back while places are free, so that they remain for others.
 */
import { perOwner } from './per-owner.ts';

/** Whether an owner with `own` pieces under way may begin another while `all` are. It must allow that when both are 0. */
export type ShareRule = (own: number, all: number) => boolean;

interface Line {
  underWay: number;
  readonly waiting: (() => void)[];
}

export class FewAtATime {
  private max: number;
  private readonly share: ShareRule | undefined;
  private underWay = 0;
  private waiting = 0;
  /** The owners that have work, in the order of their turns. */
  private readonly lines = new Map<object, Line>();

  constructor(max: number, share?: ShareRule) {
    this.max = max;
    this.share = share;
  }

  /** Without an owner, it counts the work of `run`. */
  waitingCount(owner: object = this): number {
    return this.lines.get(owner)?.waiting.length ?? 0;
  }

  /** All places are taken. */
  get isBusy(): boolean {
    return this.underWay >= this.max;
  }

  /** Raises the limit. */
  widen(max: number): void {
    this.max = Math.max(this.max, max);
    this.beginWaiting();
  }

  /** Work that still waits when `signal` is aborted never begins, and rejects at once. */
  run<T>(work: () => Promise<T>, signal?: AbortSignal): Promise<T> {
    return this.runFor(this, work, signal);
  }

  async runFor<T>(owner: object, work: () => Promise<T>, signal?: AbortSignal): Promise<T> {
    if (!this.tryEnter(owner)) await this.wait(owner, signal);
    try {
      return await work();
    } finally {
      this.leave(owner);
    }
  }

  /** For work with callbacks. `begin` is called when the owner has a place, which it gives back with `leave`. */
  enter(owner: object, begin: () => void): void {
    if (this.tryEnter(owner)) begin();
    else this.join(owner, begin);
  }

  leave(owner: object): void {
    const line = this.lines.get(owner)!;
    this.underWay--;
    if (--line.underWay + line.waiting.length === 0) this.lines.delete(owner);
    if (this.waiting > 0) this.beginWaiting();
  }

  private tryEnter(owner: object): boolean {
    const line = this.lines.get(owner) ?? { underWay: 0, waiting: [] };
    return line.waiting.length === 0 && this.takePlace(owner, line);
  }

  /** False: the limit or the share rule does not allow it. */
  private takePlace(owner: object, line: Line): boolean {
    if (this.underWay >= this.max || this.share?.(line.underWay, this.underWay) === false)
      return false;
    this.underWay++;
    line.underWay++;
    this.lines.delete(owner);
    this.lines.set(owner, line);
    return true;
  }

  private beginWaiting(): void {
    // An owner that takes a place moves to the end, where this loop meets it again.
    for (const [owner, line] of this.lines) {
      if (this.underWay >= this.max) return;
      if (line.waiting.length === 0 || !this.takePlace(owner, line)) continue;
      this.waiting--;
      line.waiting.shift()!();
    }
  }

  private join(owner: object, begin: () => void): Line {
    const line = this.lines.get(owner) ?? { underWay: 0, waiting: [] };
    this.lines.set(owner, line);
    this.waiting++;
    line.waiting.push(begin);
    return line;
  }

  private wait(owner: object, signal: AbortSignal | undefined): Promise<void> {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      const begin = (): void => {
        signal?.removeEventListener('abort', giveUp);
        resolve();
      };
      const giveUp = (): void => {
        this.waiting--;
        line.waiting.splice(line.waiting.indexOf(begin), 1);
        if (line.underWay + line.waiting.length === 0) this.lines.delete(owner);
        reject(signal?.reason);
      };
      const line = this.join(owner, begin);
      signal?.addEventListener('abort', giveUp);
    });
  }
}

/** One limit for each owner, such as a server, made when it is first asked for. */
export function fewPerOwner(max: number): (owner: object) => FewAtATime {
  return perOwner(() => new FewAtATime(max));
}
