/**
 * A member that catches up drops what the leader sends to all meanwhile, and would have to ask for that next: under
 * load for ever. So these entries are kept, and heard once more when the log has reached them.
 */
import type { AppendEntry } from '../../../raft/append-entry.ts';
import type { Incoming } from '../../../raft/effects.ts';
import type { ByteBudget } from './byte-budget.ts';

/** Of one group. */
const bytesMax = 16 << 20;
/** What keeping one costs beside its bytes, about. */
const entryBytes = 512;

const entryOf = ({ message }: Incoming): AppendEntry => message as AppendEntry;
const sizeOf = (one: Incoming): number => entryBytes + (entryOf(one).encoded?.length ?? 0);

export class MissedEntries {
  private readonly budget: ByteBudget;
  private kept: Incoming[] = [];
  private bytes = 0;

  constructor(budget: ByteBudget) {
    this.budget = budget;
  }

  /** Without room the older half goes: the next round of the catch-up brings it. */
  add(incoming: Incoming): void {
    const { kept, budget } = this;
    const size = sizeOf(incoming);
    if (this.bytes + size > bytesMax || !budget.hasCapacity(size)) {
      for (const one of kept.splice(0, Math.ceil(kept.length / 2))) this.count(-sizeOf(one));
    }
    kept.push(incoming);
    this.count(size);
  }

  private count(bytes: number): void {
    this.bytes += bytes;
    this.budget.change(bytes);
  }

  clear(): void {
    if (this.bytes === 0) return;
    this.kept = [];
    this.count(-this.bytes);
  }

  /** Those that continue a log which ends with `lastIndex`; none while there is a gap. */
  take(lastIndex: number): Incoming[] {
    const [first] = this.kept;
    if (first === undefined || entryOf(first).previousIndex > lastIndex) return [];
    const { kept } = this;
    this.clear();
    return kept.filter((one) => entryOf(one).previousIndex >= lastIndex);
  }
}
