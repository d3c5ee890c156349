import type { Findings } from './findings.ts';
import type { StreamHistory } from './stream-history.ts';

/** What the clients of one consumer got: every message until they acknowledge it, and none after that was confirmed. */
export class ConsumerHistory {
  readonly name: string;
  readonly stream: StreamHistory;
  deliveries = 0;
  private readonly findings: Findings;
  private readonly acked = new Set<number>();
  /** By sequence: how many were confirmed before. */
  private readonly confirmed = new Map<number, number>();

  constructor(name: string, stream: StreamHistory, findings: Findings) {
    this.name = name;
    this.stream = stream;
    this.findings = findings;
  }

  /** A client asks for messages now. Returns what hears of each. */
  pull(): (id: string, sequence: number) => void {
    const before = this.confirmed.size;
    return (id, sequence) => {
      this.deliveries++;
      this.stream.saw(id, sequence);
      if ((this.confirmed.get(sequence) ?? before) < before)
        this.fail(`${sequence} comes after its ack was confirmed`);
    };
  }

  /** An acknowledgement is sent. Returns what to call when it is confirmed. */
  ack(sequence: number): () => void {
    this.acked.add(sequence);
    return () => {
      if (!this.confirmed.has(sequence)) this.confirmed.set(sequence, this.confirmed.size);
    };
  }

  /** When the consumer says that nothing is left. */
  check(): void {
    for (const sequence of this.stream.known.keys()) {
      if (!this.acked.has(sequence))
        this.fail(`${sequence} does not come, and nobody acknowledged it`);
    }
  }

  private fail(text: string): void {
    this.findings.add('consumers', `${this.stream.name} > ${this.name} ${text}`);
  }
}
