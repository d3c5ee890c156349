/**
 * The purges that must be completed even if the disk interrupts them, because nobody would ask again: rollups whose message is
 * stored, the purges of a replica's log, and those that a start has taken up.
 */
import type { Purge } from './purge.ts';

export class OwedPurges {
  /** A read has failed for these. They stay in the note of unfinished changes, and are tried again after a pause. */
  stalled: Purge[] = [];
  /** A commit has failed for these. They are tried again with the next batch. */
  dropped: Purge[] = [];
  /** Each is owed only if the stream has stored this sequence. */
  private readonly causes = new Map<Purge, number>();

  add(purge: Purge, cause: number): void {
    this.causes.set(purge, cause);
  }

  has(purge: Purge): boolean {
    return this.causes.has(purge);
  }

  /** It is committed, or another one takes its place. Returns its cause. */
  remove(purge: Purge): number | undefined {
    const cause = this.causes.get(purge);
    this.causes.delete(purge);
    return cause;
  }

  onFailed(purge: Purge): void {
    if (this.has(purge)) this.stalled.push(purge);
  }

  /** A commit has failed, and the stream ends at this sequence. */
  onDropped(lastSequence: number): void {
    for (const [purge, cause] of this.causes) if (cause > lastSequence) this.causes.delete(purge);
    this.stalled = [];
    this.dropped = [...this.causes.keys()];
  }
}
