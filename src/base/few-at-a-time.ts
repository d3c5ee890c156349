/** Lets so many pieces of work be under way at a time; others begin in their order, and hold nothing until then. */
export class FewAtATime {
  private readonly max: number;
  private underWay = 0;
  private readonly waiting: (() => void)[] = [];

  constructor(max: number) {
    this.max = max;
  }

  async run<T>(work: () => Promise<T>): Promise<T> {
    if (this.underWay < this.max) this.underWay++;
    else await new Promise<void>((resolve) => this.waiting.push(resolve));
    try {
      return await work();
    } finally {
      // Who waits takes the place over.
      const next = this.waiting.shift();
      if (next === undefined) this.underWay--;
      else next();
    }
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
