/**
 * The sequences that are to be delivered again, in the order in which they became due. Taking one out of
 * the middle costs nothing: its place is skipped later.
 */
import { LazySet } from '../../../base/lazy-collections.ts';
export class RedeliveryQueue {
  private order: number[] = [];
  private at = 0;
  private readonly members = new LazySet<number>();

  get size(): number {
    return this.members.size;
  }

  has(sequence: number): boolean {
    return this.members.has(sequence);
  }

  add(sequence: number): void {
    if (this.members.has(sequence)) return;
    if (this.order.length > 2 * this.members.size + 64) this.compact();
    this.members.add(sequence);
    this.order.push(sequence);
  }

  delete(sequence: number): void {
    if (this.members.delete(sequence) && this.members.size === 0) this.clear();
  }

  /** The next one; 0 when there is none. */
  first(): number {
    while (this.at < this.order.length) {
      const sequence = this.order[this.at]!;
      if (this.members.has(sequence)) return sequence;
      this.at++;
    }
    return 0;
  }

  clear(): void {
    this.order = [];
    this.at = 0;
    this.members.clear();
  }

  private compact(): void {
    this.order = this.order.slice(this.at).filter((sequence) => this.members.has(sequence));
    this.at = 0;
  }
}
