/** Hot: of the deliver policy last_per_subject, the messages that come before the rest of the stream. Budget: no allocation. */
import { firstAtLeast } from '../../../base/first-at-least.ts';
import { type StreamStore, type Upcoming, upcomingIn } from '../../../store/stream-store.ts';
import type { StartPosition } from './start-position.ts';

export class SkipList {
  /** The stream's replica on this server was behind when the list was made. */
  mayEndEarly = false;
  /** Ascending; those from `at` on are still to come. Null: nothing comes first. */
  private sequences: Float64Array | null = null;
  private at = 0;
  /** The list stands for everything up to this sequence. */
  private resume = 0;
  /** The next one. 0: the list is done with. */
  first = 0;

  startAt({ skipList, resume }: StartPosition): void {
    this.sequences = skipList;
    this.at = 0;
    this.resume = resume;
    this.first = skipList?.[0] ?? 0;
  }

  /** The consumer begins elsewhere: nothing comes first any more. */
  clear(): void {
    this.sequences = null;
    this.first = 0;
  }

  /** The last sequence that the list stands for, or 0 without a list. */
  get through(): number {
    return this.sequences === null ? 0 : this.resume;
  }

  get upcoming(): Upcoming | undefined {
    return this.sequences === null ? undefined : upcomingIn(this.sequences);
  }

  /** The new message that was found is done with. Returns the sequence from which the next one is looked for. */
  pass(sequence: number): number {
    if (this.sequences === null) return sequence + 1;
    this.first = this.sequences[++this.at] ?? 0;
    if (this.first > 0) return sequence + 1;
    this.sequences = null;
    return this.resume + 1;
  }

  /** The number of listed messages that are still to come and that the store still has. */
  countIn(store: Pick<StreamStore, 'state' | 'deletedRanges'>): number {
    if (this.sequences === null) return 0;
    const rest = this.sequences.subarray(this.at);
    let count = rest.length - firstAtLeast(rest, store.state().firstSequence);
    store.deletedRanges((first, last) => {
      count -= firstAtLeast(rest, last + 1) - firstAtLeast(rest, first);
      return last < this.resume;
    }, this.first);
    return count;
  }

  /** Of how many of these ascending sequences `isToCome` is true. */
  countToCome(ascending: readonly number[], next: number): number {
    if (this.sequences === null) return ascending.length - firstAtLeast(ascending, next);
    const behind = firstAtLeast(ascending, this.resume + 1);
    let count = ascending.length - behind;
    for (let at = firstAtLeast(ascending, this.first); at < behind; at++) {
      if (this.isToCome(ascending[at]!, next)) count++;
    }
    return count;
  }

  /** Will a consumer that stands at `next` find the message one day, as far as filters do not matter? */
  isToCome(sequence: number, next: number): boolean {
    const { sequences } = this;
    if (sequences === null) return sequence >= next;
    if (sequence > this.resume) return true;
    const at = firstAtLeast(sequences, sequence);
    return at >= this.at && sequences[at] === sequence;
  }
}
