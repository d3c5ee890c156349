import { perOwner } from './per-owner.ts';

/** Lets so many pieces of work be under way at a time; others begin in their order, and hold nothing until then. */
export class FewAtATime {
  private max: number;
  private underWay = 0;
  private readonly waiting: (() => void)[] = [];

  constructor(max: number) {
    this.max = max;
  }

  get waitingCount(): number {
    return this.waiting.length;
  }

  /** Work that is asked for now has to wait. */
  get isBusy(): boolean {
    return this.underWay >= this.max;
  }

  /** Raises the limit. */
  widen(max: number): void {
    this.max = Math.max(this.max, max);
    for (const begin of this.waiting.splice(0, this.max - this.underWay)) {
      this.underWay++;
      begin();
    }
  }

  /** Work that still waits when `signal` is aborted never begins, and rejects at once. */
  async run<T>(work: () => Promise<T>, signal?: AbortSignal): Promise<T> {
    if (this.isBusy) await this.wait(signal);
    else this.underWay++;
    try {
      return await work();
    } finally {
      // Who waits takes the place over.
      const next = this.waiting.shift();
      if (next === undefined) this.underWay--;
      else next();
    }
  }

  private wait(signal: AbortSignal | undefined): Promise<void> {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      const begin = (): void => {
        signal?.removeEventListener('abort', leave);
        resolve();
      };
      const leave = (): void => {
        this.waiting.splice(this.waiting.indexOf(begin), 1);
        reject(signal?.reason);
      };
      signal?.addEventListener('abort', leave);
      this.waiting.push(begin);
    });
  }
}

/** One limit for each owner, such as a server, made when it is first asked for. */
export function fewPerOwner(max: number): (owner: object) => FewAtATime {
  return perOwner(() => new FewAtATime(max));
}
