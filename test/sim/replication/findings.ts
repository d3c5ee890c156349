/** What a cluster promises. Each finding begins with the name of its checker. */
export type Checker =
  | 'raft'
  | 'synced'
  | 'acks'
  | 'compare-and-set'
  | 'replicas'
  | 'consumers'
  | 'deliveries'
  | 'copies'
  | 'timers'
  | 'assets'
  | 'order'
  | 'dead letters'
  | 'strong reads'
  | 'objects'
  | 'declared'
  | 'offload'
  | 'heals';

/** Of one checker: the rest mostly follows from them. */
const toldMax = 4;

export class Findings {
  readonly problems: string[] = [];
  private readonly counts = new Map<Checker, number>();

  add(checker: Checker, text: string): void {
    const count = this.counts.get(checker) ?? 0;
    const problem = `${checker}: ${text}`;
    if (count === toldMax || this.problems.includes(problem)) return;
    this.counts.set(checker, count + 1);
    this.problems.push(problem);
  }
}
