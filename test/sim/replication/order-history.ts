import type { Findings } from './findings.ts';

interface Seen {
  readonly key: string;
  /** Both by `now`. */
  readonly firstAt: number;
  finishedAt: number;
}

/**
 * What the workers of a consumer with order per key got and said, in an order in which it can have happened. No message comes before
 * the end of its predecessor was sent, and none comes for a request that was made after its successor had come.
 */
export class OrderHistory {
  /** Messages that came although their key had come before. */
  successors = 0;
  private readonly name: string;
  private readonly findings: Findings;
  private readonly seen = new Map<number, Seen>();
  /** By key. */
  private readonly lines = new Map<string, number[]>();
  private now = 0;

  constructor(name: string, findings: Findings) {
    this.name = name;
    this.findings = findings;
  }

  /** A worker asks for messages now. Returns what hears of each. */
  pull(): (key: string, sequence: number) => void {
    const askedAt = ++this.now;
    return (key, sequence) => {
      const line = this.lines.get(key) ?? [];
      const later = line.find((one) => one > sequence && this.seen.get(one)!.firstAt < askedAt);
      if (later !== undefined) this.fail(`${sequence} of ${key} comes again after ${later}`);
      if (this.seen.has(sequence)) return;
      this.seen.set(sequence, { key, firstAt: ++this.now, finishedAt: Number.POSITIVE_INFINITY });
      if (line.push(sequence) > 1) this.successors++;
      this.lines.set(key, line);
    };
  }

  /** Its `+ACK` or `+TERM` is sent now. */
  finish(sequence: number): void {
    const seen = this.seen.get(sequence)!;
    seen.finishedAt = Math.min(seen.finishedAt, ++this.now);
  }

  isFinished(sequence: number): boolean {
    return Number.isFinite(this.seen.get(sequence)?.finishedAt);
  }

  /** At the end. `givenUp`: those that ended at max_deliver, of which no worker is told. */
  check(givenUp: ReadonlySet<number> = new Set()): void {
    for (const [key, line] of this.lines) {
      const ascending = [...line].sort((a, b) => a - b);
      for (const [at, sequence] of ascending.slice(0, -1).entries()) {
        const next = ascending[at + 1]!;
        if (
          !givenUp.has(sequence) &&
          this.seen.get(sequence)!.finishedAt > this.seen.get(next)!.firstAt
        )
          this.fail(`${next} of ${key} came before ${sequence} was finished`);
      }
    }
  }

  private fail(text: string): void {
    this.findings.add('order', `${this.name} ${text}`);
  }
}
