import type { Findings } from './findings.ts';

/** What the clients of a stream with strong reads were told of its subjects: nobody is told less than anybody was before. */
export class ReadHistory {
  reads = 0;
  private readonly name: string;
  private readonly findings: Findings;
  private readonly newest = new Map<string, number>();

  constructor(name: string, findings: Findings) {
    this.name = name;
    this.findings = findings;
  }

  /** A write was acknowledged. */
  stored(subject: string, sequence: number): void {
    this.newest.set(subject, Math.max(sequence, this.newest.get(subject) ?? 0));
  }

  /** A get, or a compare-and-set, is sent now. Returns what hears of the last sequence that its response names; 0: none. */
  read(subject: string): (sequence: number) => void {
    const known = this.newest.get(subject) ?? 0;
    return (sequence) => {
      this.reads++;
      if (sequence < known)
        this.findings.add(
          'strong reads',
          `${this.name} says ${sequence} of ${subject}, which was known to have ${known}`,
        );
      this.stored(subject, sequence);
    };
  }
}
