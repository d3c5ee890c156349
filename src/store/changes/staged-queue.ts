/**
 * Hot: the changes that are staged and not applied yet, in order, as numbers in a ring. Budget: no object per change.
 * `Place` is where a store has put the record of a change.
 */
import type { RemovalReason } from '../stream-store.ts';

export const stagedKinds = {
  /** A message; `sequence`, `size`, time, subject, segment, `at` in its buffer. */
  message: 0,
  /** Sequences through `sequence` are skipped. */
  skip: 1,
  /** The message `sequence` is removed; `size`, subject, reason, flags. It has a segment if it has a tombstone. */
  remove: 2,
  /** Something else to be done in this place. */
  action: 3,
} as const;

export const removalFlags = {
  /** If the message was the last of its subject, the stream wants a delete marker. */
  leavesMarker: 1,
  /** Its bytes must not be kept anywhere. */
  erases: 2,
} as const;

const reasons: readonly RemovalReason[] = [
  'limit',
  'age',
  'ttl',
  'delete',
  'ack',
  'purge',
  'rollup',
  'schedule',
];

export function reasonCode(reason: RemovalReason): number {
  return reasons.indexOf(reason);
}

export function reasonOf(code: number): RemovalReason {
  return reasons[code] as RemovalReason;
}

export interface StagedAction {
  run(): void;
  fail(error: Error): void;
}

export class StagedQueue<Place = unknown> {
  /** Numbers of mutations; the slot is `n & mask`. */
  head = 0;
  collected = 0;
  tail = 0;
  /** What is before must not be divided between batches. */
  together = 0;
  mask = 63;
  kinds = new Uint8Array(64);
  reasons = new Uint8Array(64);
  flags = new Uint8Array(64);
  sequences = new Float64Array(64);
  /** The sequence of the newest message up to each slot. These ascend, so a message can be searched for. */
  private newest = new Float64Array(64);
  private newestMessage = 0;
  sizes = new Uint32Array(64);
  his = new Uint32Array(64);
  los = new Uint32Array(64);
  ats = new Uint32Array(64);
  /** Seconds when a message expires by its TTL, as in NewMsg. */
  expires = new Float64Array(64);
  scheduleHis = new Uint32Array(64);
  scheduleLos = new Uint32Array(64);
  subjects: string[] = new Array<string>(64).fill('');
  segments: (Place | undefined)[] = new Array<Place | undefined>(64).fill(undefined);
  actions: (StagedAction | undefined)[] = new Array<StagedAction | undefined>(64).fill(undefined);

  get length(): number {
    return this.tail - this.head;
  }

  /** Takes the next slot. */
  push(kind: number, sequence: number, segment: Place | undefined): number {
    if (this.tail - this.head > this.mask) this.grow();
    const at = this.tail++ & this.mask;
    this.together = this.tail;
    this.kinds[at] = kind;
    this.sequences[at] = sequence;
    if (kind === stagedKinds.message) this.newestMessage = sequence;
    this.newest[at] = this.newestMessage;
    this.segments[at] = segment;
    return at;
  }

  /** The number of the first message whose sequence is not below the given one, or of a change before it. */
  numberFrom(sequence: number): number {
    let low = this.head;
    for (let high = this.tail; low < high;) {
      const middle = low + ((high - low) >>> 1);
      if (this.newest[middle & this.mask]! < sequence) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** The slot of a message; -1 if it is not staged. */
  slotOf(sequence: number): number {
    const number = this.numberFrom(sequence);
    const at = number & this.mask;
    const isMessage = number < this.tail && this.kinds[at] === stagedKinds.message;
    return isMessage && this.sequences[at] === sequence ? at : -1;
  }

  /** Frees the first slot. */
  shift(): void {
    const at = this.head++ & this.mask;
    this.subjects[at] = '';
    this.segments[at] = undefined;
    this.actions[at] = undefined;
  }

  /**
   * Where a batch of `count` changes or a few more ends; `tail` if it takes all. A batch takes whole segments, so it ends
   * only before a message that begins one.
   */
  cut(count: number): number {
    const { mask, kinds, ats, tail } = this;
    let at = Math.max(this.head + count, this.together);
    while (at < tail && (kinds[at & mask] !== stagedKinds.message || ats[at & mask] !== 0)) at++;
    return Math.min(at, tail);
  }

  clear(): void {
    while (this.head < this.tail) this.shift();
    this.collected = this.tail;
    this.newestMessage = 0;
  }

  private grow(): void {
    const size = (this.mask + 1) * 2;
    const bytes = (old: Uint8Array<ArrayBuffer>) => this.moved(old, new Uint8Array(size));
    const words = (old: Uint32Array<ArrayBuffer>) => this.moved(old, new Uint32Array(size));
    const doubles = (old: Float64Array<ArrayBuffer>) => this.moved(old, new Float64Array(size));
    this.kinds = bytes(this.kinds);
    this.reasons = bytes(this.reasons);
    this.flags = bytes(this.flags);
    this.sequences = doubles(this.sequences);
    this.newest = doubles(this.newest);
    this.sizes = words(this.sizes);
    this.his = words(this.his);
    this.los = words(this.los);
    this.ats = words(this.ats);
    this.expires = doubles(this.expires);
    this.scheduleHis = words(this.scheduleHis);
    this.scheduleLos = words(this.scheduleLos);
    this.subjects = this.moved(this.subjects, new Array<string>(size).fill(''));
    this.segments = this.moved(this.segments, new Array<Place | undefined>(size).fill(undefined));
    this.actions = this.moved(
      this.actions,
      new Array<StagedAction | undefined>(size).fill(undefined),
    );
    this.mask = size - 1;
  }

  /** Copies what is queued to where it lies in a larger ring. */
  private moved<T extends { [index: number]: unknown }>(old: T, grown: T): T {
    const mask = (this.mask + 1) * 2 - 1;
    for (let n = this.head; n < this.tail; n++) grown[n & mask] = old[n & this.mask];
    return grown;
  }
}
