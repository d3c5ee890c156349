/**
 * Hot: the changes that are staged and not applied yet, in order. Each has a number, and lies in a ring. Budget: no allocation,
 * because the objects of applied changes are used again, by all streams.
 */
import type { RemovalReason } from '../stream-store.ts';
import type { StagedSubject } from './staged-subjects.ts';

/** Only the fields of its kind are set. Nobody keeps one after it is applied. `Place` is where a store puts its records. */
export class StagedChange<Place = unknown> {
  /** `skip` passes over the sequences through `sequence`. `action` is anything else that has its place among the changes. */
  kind: 'message' | 'skip' | 'remove' | 'action' = 'message';
  sequence = 0;
  /** The sequence of the newest message up to this change. These ascend, so a message can be searched for. */
  newest = 0;
  /** Its record, if it has one. That of a removal is a tombstone. */
  place: Place | undefined = undefined;
  at = 0;
  recordBytes = 0;
  /** Of a message or a removal. */
  subject = '';
  size = 0;
  /** Of a message or a skip. */
  timeHi = 0;
  timeLo = 0;
  /** Of a message, as in NewMsg. */
  expiresSeconds = 0;
  scheduleHi = 0;
  scheduleLo = 0;
  reason: RemovalReason = 'limit';
  /** If the removed message was the last of its subject, the stream wants a delete marker. */
  leavesMarker = false;
  /** The bytes of the removed message must not be kept anywhere. */
  erases = false;
  action: { run(): void; fail(error: Error): void } | undefined = undefined;
  /** These three belong to staged-subjects.ts. */
  ofSubject: StagedSubject | undefined = undefined;
  earlier = 0;
  later = 0;
}

const spares: StagedChange[] = [];
/** That is a few batches, and 4 MiB. */
const sparesMax = 16_384;

export class StagedQueue<Place = unknown> {
  /** The changes from number `head` on and below `tail` are staged. Those below `collected` are in the batch under way. */
  head = 0;
  collected = 0;
  tail = 0;
  length = 0;
  /** What is before must not be divided between batches. */
  together = 0;
  /** The slot of a change is its number & `mask`. */
  slots = new Array<StagedChange<Place> | undefined>(16).fill(undefined);
  mask = 15;
  private newestMessage = 0;
  private isEnlisted = false;
  private readonly enlist: () => void;

  /** `enlist` asks for a batch. */
  constructor(enlist: () => void) {
    this.enlist = enlist;
  }

  at(number: number): StagedChange<Place> {
    return this.slots[number & this.mask]!;
  }

  /** The changes below a number. */
  upTo(end: number): StagedChange<Place>[] {
    return Array.from({ length: end - this.head }, (_, i) => this.at(this.head + i));
  }

  /** Adds a change, whose other fields the caller sets. `isApart`: a batch may end before it. */
  push(kind: StagedChange['kind'], sequence: number, isApart = false): StagedChange<Place> {
    if (this.length++ > this.mask) this.grow();
    const change = (spares.pop() ?? new StagedChange()) as StagedChange<Place>;
    this.slots[this.tail++ & this.mask] = change;
    if (!isApart) this.together = this.tail;
    if (kind === 'message') this.newestMessage = sequence;
    change.kind = kind;
    change.sequence = sequence;
    change.newest = this.newestMessage;
    change.recordBytes = 0;
    if (!this.isEnlisted) this.enlist();
    this.isEnlisted = true;
    return change;
  }

  /** The number of the first message whose sequence is not below the given one, or of a change before it. */
  numberFrom(sequence: number): number {
    let low = this.head;
    for (let high = this.tail; low < high;) {
      const middle = low + ((high - low) >>> 1);
      if (this.at(middle).newest < sequence) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Undefined if the message is not staged. */
  messageOf(sequence: number): StagedChange<Place> | undefined {
    const number = this.numberFrom(sequence);
    const change = number < this.tail ? this.at(number) : undefined;
    return change?.kind === 'message' && change.sequence === sequence ? change : undefined;
  }

  /** A batch takes `count` changes or a few more. It takes whole segments, so it ends only before a message that begins one. */
  collect(count: number): void {
    let end = Math.max(this.head + count, this.together);
    while (end < this.tail && (this.at(end).kind !== 'message' || this.at(end).at !== 0)) end++;
    this.collected = Math.min(end, this.tail);
    this.isEnlisted = end < this.tail;
    if (this.isEnlisted) this.enlist();
  }

  /** Drops the first change. */
  shift(): void {
    const slot = this.head++ & this.mask;
    const change = this.slots[slot]!;
    this.slots[slot] = change.place = change.action = change.ofSubject = undefined;
    change.subject = '';
    this.length--;
    if (spares.length < sparesMax) spares.push(change);
  }

  clear(): void {
    while (this.length > 0) this.shift();
    this.collected = this.tail;
    this.newestMessage = 0;
  }

  private grow(): void {
    const slots = new Array<StagedChange<Place> | undefined>(2 * this.slots.length).fill(undefined);
    for (let n = this.head; n < this.tail; n++) slots[n & (slots.length - 1)] = this.at(n);
    this.slots = slots;
    this.mask = slots.length - 1;
  }
}
