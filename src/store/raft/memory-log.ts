import { invariant } from '../../base/invariant.ts';
import { giveBackMemory } from '../../base/reused-memory.ts';

/** The log of a Raft group whose stream or consumer is in memory: a member that starts again is filled by its peers. */
export class MemoryLog {
  private readonly entries: Buffer[] = [];
  private first = 0;

  append(index: number, entry: Buffer): void {
    if (this.entries.length === 0) this.first = index;
    invariant(index === this.first + this.entries.length, 'a log has its entries in a row');
    this.entries.push(entry);
  }

  /** The log ends with `index`. */
  truncate(index: number): void {
    this.entries.splice(Math.max(0, index - this.first + 1));
  }

  clear(): void {
    this.entries.length = 0;
  }

  /** A snapshot covers everything up to `index`. */
  compact(index: number): void {
    const covered = this.entries.splice(0, index - this.first + 1);
    this.first += covered.length;
    for (const entry of covered) giveBackMemory(entry);
  }

  /** As `RaftLog.read`. */
  read(from: number, through: number, bytes: number): Promise<Buffer[]> {
    const found: Buffer[] = [];
    for (let index = from, left = bytes; index <= through && left > 0; index++) {
      const entry = this.entries[index - this.first];
      if (entry === undefined) break;
      found.push(Buffer.from(entry));
      left -= entry.length;
    }
    return Promise.resolve(found);
  }
}
