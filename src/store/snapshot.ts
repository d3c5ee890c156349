/**
 * The messages that a stream had at one moment, for a read that takes several turns: a backup, or a batch of direct gets.
 *
 * Taking a snapshot copies nothing. When a message is removed that the reader has not passed yet, the store keeps it
 * readable for the snapshot: the file store keeps its block, and the memory store keeps a copy. Only a message that is
 * erased disappears from a snapshot. The reader goes from low to high sequences, and must call `close`.
 */
import type { FilterSet } from './filter-set.ts';
import { SequenceSet } from './format/sequence-set.ts';
import { StoredMsg } from './stored-msg.ts';
import {
  type ReadResult,
  StoreClosedError,
  type StoreSnapshot,
  type StreamStore,
  TooManySubjectsError,
} from './stream-store.ts';

/** A place where removed messages can still be read. */
export interface KeptMessages {
  read(sequence: number, into: StoredMsg): ReadResult;
  warm(sequence: number): Promise<void>;
  /** A snapshot begins to need it, or needs it no longer. */
  retain(): void;
  release(): void;
}

type LiveMessages = Pick<StreamStore, 'read' | 'readNext' | 'warm' | 'warmNext' | 'multiLast'>;

interface Span {
  first: number;
  last: number;
}

/** The open snapshots of one store. */
export class Snapshots {
  readonly open = new Set<Snapshot>();
  private isClosed = false;

  take(live: LiveMessages, filters: readonly string[], set: FilterSet, through: number): Snapshot {
    const snapshot = new Snapshot(live, filters, set, through, this.open);
    this.open.add(snapshot);
    if (this.isClosed) snapshot.close();
    return snapshot;
  }

  /** Whether a snapshot has yet to read this message, if it is removed now. */
  wants(sequence: number): boolean {
    for (const snapshot of this.open) if (snapshot.covers(sequence)) return true;
    return false;
  }

  /** Whether a snapshot has yet to read this removed message. */
  keeps(sequence: number): boolean {
    for (const snapshot of this.open) if (snapshot.keeps(sequence)) return true;
    return false;
  }

  /** The same for any message of a range. */
  keepsAny(first: number, last: number): boolean {
    return [...this.open].some((snapshot) => snapshot.keepsAny(first, last));
  }

  /** All messages from `first` to `last` are removed from the stream, and can be read in `place`. */
  onRemoved(first: number, last: number, place: KeptMessages): void {
    for (const snapshot of this.open) snapshot.keep(first, last, place);
  }

  close(): void {
    this.isClosed = true;
    for (const snapshot of this.open) snapshot.close();
  }
}

export class Snapshot implements StoreSnapshot {
  private readonly live: LiveMessages;
  private readonly filters: readonly string[];
  private readonly set: FilterSet;
  private readonly through: number;
  private readonly open: Set<Snapshot>;
  /** The reader has passed everything below. */
  private position = 1;
  /** The next match that was still in the stream when it was looked for. Out of date if it is below `position`. */
  private nextLive = 0;
  private kept: SequenceSet | undefined = undefined;
  private readonly places = new Map<KeptMessages, Span>();
  /** No place can be released before the reader has passed this sequence. */
  private releaseAfter = Number.POSITIVE_INFINITY;
  /** The place that the last read found cold. */
  private coldPlace: KeptMessages | undefined = undefined;

  constructor(
    live: LiveMessages,
    filters: readonly string[],
    set: FilterSet,
    through: number,
    open: Set<Snapshot>,
  ) {
    this.live = live;
    this.filters = filters;
    this.set = set;
    this.through = through;
    this.open = open;
  }

  covers(sequence: number): boolean {
    return sequence >= this.position && sequence <= this.through;
  }

  keeps(sequence: number): boolean {
    return sequence >= this.position && this.kept?.has(sequence) === true;
  }

  keepsAny(first: number, last: number): boolean {
    const next = this.kept?.next(Math.max(first, this.position)) ?? -1;
    return next > 0 && next <= last;
  }

  keep(from: number, to: number, place: KeptMessages): void {
    const first = Math.max(from, this.position);
    const last = Math.min(to, this.through);
    if (first > last) return;
    (this.kept ??= new SequenceSet()).addRange(first, last);
    this.releaseAfter = Math.min(this.releaseAfter, last);
    const span = this.places.get(place);
    if (span === undefined) {
      this.places.set(place, { first, last });
      place.retain();
      return;
    }
    span.first = Math.min(span.first, first);
    span.last = Math.max(span.last, last);
  }

  private moveTo(sequence: number): void {
    this.position = Math.max(this.position, sequence);
    if (sequence <= this.releaseAfter) return;
    this.releaseAfter = Number.POSITIVE_INFINITY;
    for (const [place, { last }] of this.places) {
      if (last >= sequence) this.releaseAfter = Math.min(this.releaseAfter, last);
      else if (this.places.delete(place)) place.release();
    }
  }

  read(sequence: number, into: StoredMsg): ReadResult {
    if (!this.open.has(this)) return 'cold';
    this.moveTo(sequence);
    this.nextLive = Math.max(this.nextLive, sequence);
    return this.peek(sequence, into);
  }

  /** Reads without moving on. */
  private peek(sequence: number, into: StoredMsg): ReadResult {
    this.coldPlace = undefined;
    if (!this.keeps(sequence)) return this.live.read(sequence, into);
    for (const [place, { first, last }] of this.places) {
      const result = sequence < first || sequence > last ? 'none' : place.read(sequence, into);
      if (result === 'cold') this.coldPlace = place;
      if (result !== 'none') return result;
    }
    return 'none';
  }

  readNext(from: number, into: StoredMsg): ReadResult {
    if (!this.open.has(this)) return 'cold';
    for (this.moveTo(from); this.position <= this.through; this.moveTo(this.position + 1)) {
      const isSearched = this.nextLive < this.position;
      if (isSearched && !this.findLive(into)) return 'cold';
      const kept = this.kept?.next(this.position) ?? -1;
      const next = kept < 0 ? this.nextLive : Math.min(kept, this.nextLive);
      if (next > this.through || next === Number.POSITIVE_INFINITY) break;
      if (isSearched && next === this.nextLive) return 'ok';
      const result = this.read(next, into);
      if (result === 'cold') return result;
      const { buffer, subjectStart, subjectEnd } = into;
      if (result === 'ok' && this.set.matches(buffer, subjectStart, subjectEnd)) return result;
    }
    return 'none';
  }

  /** Returns false if the search needs the disk. */
  private findLive(into: StoredMsg): boolean {
    const result = this.live.readNext(this.position, this.filters, into);
    if (result === 'cold') return false;
    this.nextLive = result === 'ok' ? into.sequence : Number.POSITIVE_INFINITY;
    return true;
  }

  async lasts(upTo: number, max: number): Promise<Float64Array> {
    const bound = Math.min(upTo, this.through);
    if (bound === 0) return new Float64Array(0);
    const live = await this.live.multiLast(this.filters, bound, max);
    // Messages that were removed during that search may be missing in its result.
    const lasts = new Map<string, number>();
    const removed = new SequenceSet();
    this.kept?.ranges((first, last) => {
      removed.addRange(first, last);
      return last < bound;
    });
    for (let at = removed.next(1); at > 0 && at <= bound; at = removed.next(at + 1)) {
      await this.noteLast(at, lasts, max);
    }
    if (lasts.size === 0) return live;
    for (const sequence of live) await this.noteLast(sequence, lasts, max);
    return Float64Array.from(lasts.values()).sort();
  }

  private async noteLast(sequence: number, lasts: Map<string, number>, max: number): Promise<void> {
    const msg = new StoredMsg();
    let result = this.peek(sequence, msg);
    for (; result === 'cold'; result = this.peek(sequence, msg)) {
      await (this.coldPlace ?? this.live).warm(sequence);
      if (!this.open.has(this)) throw new StoreClosedError();
    }
    if (result !== 'ok' || !this.set.matches(msg.buffer, msg.subjectStart, msg.subjectEnd)) return;
    const subject = msg.subject();
    lasts.set(subject, Math.max(sequence, lasts.get(subject) ?? 0));
    if (max > 0 && lasts.size > max) throw new TooManySubjectsError(`more than ${max} subjects`);
  }

  warm(isWanted?: () => boolean): Promise<void> {
    const { live, position } = this;
    if (!this.open.has(this)) return Promise.reject(new StoreClosedError());
    if (this.nextLive < position) return live.warmNext(position, this.filters, isWanted);
    return (this.coldPlace ?? live).warm(position);
  }

  copy(upTo: number): Snapshot {
    const through = Math.min(upTo, this.through);
    const copy = new Snapshot(this.live, this.filters, this.set, through, this.open);
    if (this.open.has(this)) this.open.add(copy);
    for (const [place, { first, last }] of this.places) copy.keep(first, last, place);
    // A span also has messages that are still in the stream.
    copy.kept?.clear();
    this.kept?.ranges((first, last) => {
      if (first <= through) copy.kept?.addRange(first, Math.min(last, through));
      return last < through;
    });
    return copy;
  }

  close(): void {
    this.open.delete(this);
    for (const place of this.places.keys()) place.release();
    this.places.clear();
    this.kept = undefined;
  }
}
