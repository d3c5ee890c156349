/** Lets so many pieces of work be under way at a time; others begin in their order, and hold nothing until then. */
export class FewAtATime {
  private readonly max: number;
  private underWay = 0;
  private readonly waiting: (() => void)[] = [];

  constructor(max: number) {
    this.max = max;
  }

  /** Work that still waits when `signal` is aborted never begins, and rejects at once. */
  async run<T>(work: () => Promise<T>, signal?: AbortSignal): Promise<T> {
    if (this.underWay < this.max) this.underWay++;
    else await this.wait(signal);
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
  const limits = new WeakMap<object, FewAtATime>();
  return (owner) => {
    if (!limits.has(owner)) limits.set(owner, new FewAtATime(max));
    return limits.get(owner)!;
  };
}
