/**
 * Counts the messages of each subject a second time, while messages come and go. Somebody goes through the stream from its front and
 * calls `visit`. The table of subjects reports the changes.
 */
export class SubjectTally {
  /** The sum of all counts. */
  sum = 0;
  /** Messages after `visited`, up to `through`, are not counted yet. */
  private visited = 0;
  private through: number;
  private counts = new Int32Array(1024);

  constructor(lastSequence: number) {
    this.through = lastSequence;
  }

  countOf(entry: number): number {
    return this.counts[entry] ?? 0;
  }

  private isAhead(sequence: number): boolean {
    return sequence > this.visited && sequence <= this.through;
  }

  /** Call it for live messages, in ascending order. */
  visit(entry: number, sequence: number): void {
    if (!this.isAhead(sequence)) return;
    this.visited = sequence;
    this.change(entry, 1);
  }

  onAdded(entry: number): void {
    this.change(entry, 1);
  }

  onRemoved(entry: number, sequence: number): void {
    if (!this.isAhead(sequence)) this.change(entry, -1);
  }

  onCleared(): void {
    this.counts.fill(0);
    this.sum = 0;
    this.through = 0;
  }

  private change(entry: number, by: number): void {
    if (entry >= this.counts.length) {
      const larger = new Int32Array(2 * entry);
      larger.set(this.counts);
      this.counts = larger;
    }
    this.counts[entry]! += by;
    this.sum += by;
  }
}
