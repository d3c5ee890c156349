/**
 * A member that catches up drops what the leader sends to all meanwhile, and would have to ask for that next: under
 * load for ever. So these entries are kept, and heard once more when the log has reached them.
 */
import type { AppendEntry } from '../../raft/append-entry.ts';
import type { Incoming } from '../../raft/effects.ts';

const bytesMax = 16 << 20;
/** What keeping one costs beside its bytes, about. */
const entryBytes = 512;

const entryOf = ({ message }: Incoming): AppendEntry => message as AppendEntry;
const sizeOf = (one: Incoming): number => entryBytes + (entryOf(one).encoded?.length ?? 0);

export class MissedEntries {
  private readonly kept: Incoming[] = [];
  private bytes = 0;

  add(incoming: Incoming): void {
    this.kept.push(incoming);
    this.bytes += sizeOf(incoming);
    while (this.bytes > bytesMax) this.bytes -= sizeOf(this.kept.shift()!);
  }

  /** Those that continue a log which ends with `lastIndex`; none while there is a gap. */
  take(lastIndex: number): Incoming[] {
    const [first] = this.kept;
    if (first === undefined || entryOf(first).previousIndex > lastIndex) return [];
    this.bytes = 0;
    return this.kept.splice(0).filter((one) => entryOf(one).previousIndex >= lastIndex);
  }
}
