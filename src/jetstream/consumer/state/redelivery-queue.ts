/**
 * The sequences that are to be delivered again, in the order in which they became due. Taking one out of
 * the middle costs nothing: its place is skipped later.
 */
import { LazySet } from '../../../base/lazy-collections.ts';

export class RedeliveryQueue extends LazySet<number> {
  private order: number[] = [];
  private at = 0;

  override add(sequence: number): void {
    if (this.has(sequence)) return;
    if (this.order.length > 2 * this.size + 64) this.compact();
    super.add(sequence);
    this.order.push(sequence);
  }

  override delete(sequence: number): boolean {
    if (!super.delete(sequence)) return false;
    if (this.size === 0) this.clear();
    return true;
  }

  /** The next one; 0 when there is none. */
  first(): number {
    while (this.at < this.order.length) {
      const sequence = this.order[this.at]!;
      if (this.has(sequence)) return sequence;
      this.at++;
    }
    return 0;
  }

  override clear(): void {
    this.order = [];
    this.at = 0;
    super.clear();
  }

  private compact(): void {
    this.order = this.order.slice(this.at).filter((sequence) => this.has(sequence));
    this.at = 0;
  }
}
