/**
 * Hot: what was delivered and not acknowledged, ordered by stream sequence. Budget: no allocation per
 * message; 24 bytes per pending one. Guarded by the bench rows of consumers with acks.
 *
 * First deliveries go up in stream sequence and in consumer sequence alike, so the entries stand in a
 * ring of typed arrays: appended at one end, dropped at the other. An entry that is acknowledged in the
 * middle stays as a dead slot (its consumer sequence is 0) until those before it are gone, or until
 * the ring is full and is written anew without the dead. The oldest entry gives the ack floor.
 *
 * Slots are counted from the oldest entry: 0 is the head. A slot is good until the next change.
 */
import { invariant } from '../../../base/invariant.ts';

/** V8 keeps an array of this size in its heap, which is much cheaper. */
const smallest = 2;
/** Rings above this are given back when nothing is pending. */
const keptMax = 4096;
/** The time of an entry that has its consumer sequence, and was never sent: 1970-01-01T00:00:01Z. It is stored like any other. */
export const unsentStampMs = 1000;
/** The time of an entry that was terminated, and waits for its dead letter. Other servers take it for one that is overdue. */
export const terminatedStampMs = 2000;

const none = new Float64Array(0);

export class PendingRing {
  private seqs = none;
  private deliveries = none;
  private stamps = none;
  private mask = 0;
  private head = 0;
  /** Slots in use, dead ones included. */
  private used = 0;
  /** Entries. */
  count = 0;
  /** Those of them with `unsentStampMs`. */
  unsent = 0;

  /** Slots to walk over; `isLive` tells which count. */
  get slots(): number {
    return this.used;
  }

  isLive(slot: number): boolean {
    return this.deliveries[(this.head + slot) & this.mask] !== 0;
  }

  sequence(slot: number): number {
    return this.seqs[(this.head + slot) & this.mask]!;
  }

  /** The consumer sequence of the first delivery. */
  delivery(slot: number): number {
    return this.deliveries[(this.head + slot) & this.mask]!;
  }

  /** When it was delivered last, milliseconds since 1970; shifted by naks with a delay. */
  stamp(slot: number): number {
    return this.stamps[(this.head + slot) & this.mask]!;
  }

  isUnsent(slot: number): boolean {
    return this.unsent > 0 && this.stamp(slot) === unsentStampMs;
  }

  setStamp(slot: number, ms: number): void {
    if (this.isUnsent(slot)) this.unsent--;
    if (ms === unsentStampMs) this.unsent++;
    this.stamps[(this.head + slot) & this.mask] = ms;
  }

  /** The slot of a sequence; -1 when it is not pending. */
  find(sequence: number): number {
    if (this.count === 0) return -1;
    const first = this.seqs[this.head]!;
    if (sequence < first) return -1;
    const guess = sequence - first;
    const at = (this.head + guess) & this.mask;
    if (guess < this.used && this.seqs[at] === sequence)
      return this.deliveries[at] === 0 ? -1 : guess;
    let low = 0;
    let high = this.used - 1;
    while (low <= high) {
      const middle = (low + high) >>> 1;
      const here = this.sequence(middle);
      if (here === sequence) return this.isLive(middle) ? middle : -1;
      if (here < sequence) low = middle + 1;
      else high = middle - 1;
    }
    return -1;
  }

  /** `sequence` must not be pending. In order it costs nothing; else the ring is written anew. */
  add(sequence: number, delivery: number, ms: number): void {
    if (this.used > 0 && sequence <= this.sequence(this.used - 1)) {
      this.insert(sequence, delivery, ms);
      return;
    }
    if (this.used === this.seqs.length) this.makeRoom();
    const at = (this.head + this.used++) & this.mask;
    this.seqs[at] = sequence;
    this.deliveries[at] = delivery;
    this.stamps[at] = ms;
    this.count++;
    if (ms === unsentStampMs) this.unsent++;
  }

  /** Takes an entry out, and returns its consumer sequence. */
  remove(slot: number): number {
    const at = (this.head + slot) & this.mask;
    const delivery = this.deliveries[at]!;
    if (this.stamps[at] === unsentStampMs) this.unsent--;
    this.deliveries[at] = 0;
    if (--this.count === 0) this.clear();
    else if (slot === 0) this.dropDead();
    return delivery;
  }

  clear(): void {
    this.head = 0;
    this.used = 0;
    this.count = 0;
    this.unsent = 0;
    if (this.seqs.length > keptMax) this.setArrays(0);
  }

  private dropDead(): void {
    while (this.used > 0 && this.deliveries[this.head] === 0) {
      this.head = (this.head + 1) & this.mask;
      this.used--;
    }
  }

  private makeRoom(): void {
    const size = this.count > this.used / 2 ? this.used * 2 : this.used;
    this.rewrite(Math.max(smallest, size));
  }

  private rewrite(size: number): void {
    const { seqs, deliveries, stamps, head, mask, used } = this;
    this.setArrays(size);
    this.head = 0;
    this.used = 0;
    for (let slot = 0; slot < used; slot++) {
      const from = (head + slot) & mask;
      if (deliveries[from] === 0) continue;
      this.seqs[this.used] = seqs[from]!;
      this.deliveries[this.used] = deliveries[from]!;
      this.stamps[this.used++] = stamps[from]!;
    }
    invariant(this.used < size, 'the next pending message does not overwrite the oldest');
  }

  private setArrays(size: number): void {
    this.seqs = size === 0 ? none : new Float64Array(size);
    this.deliveries = size === 0 ? none : new Float64Array(size);
    this.stamps = size === 0 ? none : new Float64Array(size);
    this.mask = size - 1;
  }

  /** Out of order: only after a state that somebody else wrote. */
  private insert(sequence: number, delivery: number, ms: number): void {
    const later: [number, number, number][] = [];
    let keep = 0;
    for (let slot = 0; slot < this.used; slot++) {
      if (!this.isLive(slot)) continue;
      if (this.sequence(slot) < sequence) keep = slot + 1;
      else later.push([this.sequence(slot), this.delivery(slot), this.stamp(slot)]);
    }
    this.used = keep;
    this.count -= later.length;
    this.unsent -= later.filter(([, , stamp]) => stamp === unsentStampMs).length;
    if (this.count === 0) this.clear();
    this.add(sequence, delivery, ms);
    for (const [seq, number, stamp] of later) this.add(seq, number, stamp);
  }
}
