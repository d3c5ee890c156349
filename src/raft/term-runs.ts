/**
 * Which term every index of a log has, without the log: terms only grow, so one line per term says it all.
 * The log begins behind `baseIndex`, the last entry that a snapshot covers, whose term is still known. An empty group
 * begins behind index 0 of term 0.
 */
export class TermRuns {
  /** First index of each run, and its term. The first run begins with the base. */
  private starts: number[] = [0];
  private terms: number[] = [0];
  lastIndex = 0;

  get baseIndex(): number {
    return this.starts[0]!;
  }

  get lastTerm(): number {
    return this.terms[this.terms.length - 1]!;
  }

  /** The entry behind the last one. */
  append(term: number): void {
    this.lastIndex++;
    if (term === this.lastTerm) return;
    // `push` would reserve room for sixteen more terms in each of thousands of groups.
    this.starts = this.starts.concat(this.lastIndex);
    this.terms = this.terms.concat(term);
  }

  /** -1 outside of what is known. */
  termAt(index: number): number {
    if (index > this.lastIndex) return -1;
    for (let run = this.starts.length - 1; run >= 0; run--) {
      if (this.starts[run]! <= index) return this.terms[run]!;
    }
    return -1;
  }

  /** The last index up to `index` whose term is not above `term`, -1 if none is known. */
  lastUpTo(term: number, index: number): number {
    let end = Math.min(index, this.lastIndex);
    for (let run = this.starts.length - 1; run >= 0; run--) {
      if (this.starts[run]! > end) continue;
      if (this.terms[run]! <= term) return end;
      end = this.starts[run]! - 1;
    }
    return -1;
  }

  /** Forgets everything behind `index`, which is not below the base. */
  truncate(index: number): void {
    while (this.starts.length > 1 && this.starts.at(-1)! > index) {
      this.starts.pop();
      this.terms.pop();
    }
    this.lastIndex = Math.min(this.lastIndex, index);
  }

  /** A snapshot covers everything up to `index`, which the log has. */
  compact(index: number): void {
    let run = this.starts.length - 1;
    while (this.starts[run]! > index) run--;
    this.starts.splice(0, run);
    this.terms.splice(0, run);
    this.starts[0] = index;
  }

  /** Nothing is left, and the next entry follows this one. */
  restart(index: number, term: number): void {
    this.starts.splice(0, this.starts.length, index);
    this.terms.splice(0, this.terms.length, term);
    this.lastIndex = index;
  }
}
