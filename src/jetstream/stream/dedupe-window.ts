/**
 * The message ids of the last while, for finding duplicates: a map from id to a slot in a ring of sequences
 * and times. Entries leave in the order of their times when they are older than the window. Nothing is
 * bounded but by the window, as in nats-server: who publishes ids pays for them; a map that grew too large
 * for the engine gets a sibling.
 */

/** V8 maps end at 2^24 entries. */
const mapMax = 8_000_000;
/** Expired entries that one new entry removes. */
const expiredPerAdd = 4;

export class DedupeWindow {
  /** Milliseconds; 0: nothing is remembered. */
  windowMs: number;
  private readonly maps: Map<string, number>[] = [new Map()];
  private head = 0;
  private tail = 0;
  private mask = 15;
  private ids: string[] = new Array<string>(16).fill('');
  private sequences = new Float64Array(16);
  private times = new Float64Array(16);

  constructor(windowMs: number) {
    this.windowMs = windowMs;
  }

  /** Ids that are remembered. */
  get size(): number {
    return this.tail - this.head;
  }

  /** The sequence of the message with this id; 0: none within the window. */
  find(id: string, nowMs: number): number {
    const n = this.slotOf(id);
    if (n === undefined) return 0;
    const at = n & this.mask;
    return this.times[at]! + this.windowMs > nowMs ? this.sequences[at]! : 0;
  }

  /** Times ascend; sequences as well. */
  add(id: string, sequence: number, timeMs: number): void {
    if (this.windowMs <= 0) return;
    this.expire(timeMs, expiredPerAdd);
    if (this.tail - this.head > this.mask) this.grow();
    const n = this.tail++;
    const at = n & this.mask;
    this.ids[at] = id;
    this.sequences[at] = sequence;
    this.times[at] = timeMs;
    this.set(id, n);
  }

  /** The same for an id that may be known already: a log is applied again after a start. */
  learn(id: string, sequence: number, timeMs: number): void {
    if (this.find(id, timeMs) < sequence) this.add(id, sequence, timeMs);
  }

  /** Forgets what is past the window, at most `max` entries; returns `nextExpiryMs`. */
  expire(nowMs: number, max = Number.POSITIVE_INFINITY): number {
    for (let i = 0; i < max && this.nextExpiryMs <= nowMs; i++) this.forget(this.head++);
    return this.nextExpiryMs;
  }

  /** When the first entry leaves the window, in milliseconds since 1970; Infinity: there is none. */
  get nextExpiryMs(): number {
    if (this.head === this.tail) return Number.POSITIVE_INFINITY;
    return this.times[this.head & this.mask]! + this.windowMs;
  }

  /** What was stored above `sequence` never was. */
  dropAfter(sequence: number): void {
    while (this.tail > this.head && this.sequences[(this.tail - 1) & this.mask]! > sequence) {
      this.forget(--this.tail);
    }
  }

  /** The id of the message with this sequence, '' when it is not known. */
  idOf(sequence: number): string {
    for (let n = this.tail - 1; n >= this.head; n--) {
      const found = this.sequences[n & this.mask]!;
      if (found === sequence) return this.ids[n & this.mask]!;
      if (found < sequence) break;
    }
    return '';
  }

  /** All that is remembered, in order of their times. */
  forEach(visit: (id: string, sequence: number, timeMs: number) => void): void {
    for (let n = this.head; n < this.tail; n++) {
      const at = n & this.mask;
      visit(this.ids[at]!, this.sequences[at]!, this.times[at]!);
    }
  }

  clear(): void {
    this.maps.splice(0, this.maps.length, new Map());
    this.head = this.tail;
  }

  private slotOf(id: string): number | undefined {
    const { maps } = this;
    for (let i = maps.length - 1; i >= 0; i--) {
      const n = maps[i]!.get(id);
      if (n !== undefined) return n;
    }
    return undefined;
  }

  private set(id: string, n: number): void {
    const last = this.maps.at(-1)!;
    if (last.size < mapMax) {
      last.set(id, n);
      return;
    }
    this.maps.push(new Map([[id, n]]));
  }

  private forget(n: number): void {
    const at = n & this.mask;
    const id = this.ids[at]!;
    this.ids[at] = '';
    for (const map of this.maps) if (map.get(id) === n) map.delete(id);
    if (this.maps.length > 1 && this.maps[0]!.size === 0) this.maps.shift();
  }

  private grow(): void {
    const size = (this.mask + 1) * 2;
    const ids = new Array<string>(size).fill('');
    const sequences = new Float64Array(size);
    const times = new Float64Array(size);
    for (let n = this.head; n < this.tail; n++) {
      const [from, to] = [n & this.mask, n & (size - 1)];
      ids[to] = this.ids[from]!;
      sequences[to] = this.sequences[from]!;
      times[to] = this.times[from]!;
    }
    this.ids = ids;
    this.sequences = sequences;
    this.times = times;
    this.mask = size - 1;
  }
}
