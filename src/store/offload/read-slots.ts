/**
 * Limits the downloads of all readers of a server. A stream may begin one while it has fewer under way than are still free. So one
 * stream gets half of the slots, and however slow or many its reads are, another stream finds a free one.
 */

interface Line {
  underWay: number;
  readonly waiting: (() => void)[];
}

/** Further reads of a stream fail at once. Consumers try again. */
export const waitingReadsMax = 2048;

export class ReadSlots {
  private free: number;
  /** By stream, in the order of their turns. */
  private readonly lines = new Map<object, Line>();

  constructor(count: number) {
    this.free = count;
  }

  async run<T>(stream: object, work: () => Promise<T>): Promise<T> {
    const line = this.lines.get(stream) ?? { underWay: 0, waiting: [] };
    if (line.waiting.length >= waitingReadsMax)
      throw new Error('too many reads wait for the bucket');
    this.lines.set(stream, line);
    await new Promise<void>((begin) => {
      line.waiting.push(begin);
      this.beginNext();
    });
    try {
      return await work();
    } finally {
      this.free++;
      if (--line.underWay + line.waiting.length === 0) this.lines.delete(stream);
      this.beginNext();
    }
  }

  private beginNext(): void {
    // A line that was served moves to the end, where this loop meets it again.
    for (const [stream, line] of this.lines) {
      if (this.free === 0) return;
      if (line.waiting.length === 0 || line.underWay >= this.free) continue;
      this.free--;
      line.underWay++;
      line.waiting.shift()!();
      this.lines.delete(stream);
      this.lines.set(stream, line);
    }
  }
}
