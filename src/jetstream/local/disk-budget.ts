/**
 * How much of the server's store the whole messages of an offloaded stream may take. Those are the messages that have no stub yet.
 * The budget is a share of what is left, so it needs no configuration, shrinks as other streams grow, and never lets offloaded
 * streams fill the store, however many they are. Only messages that nobody would send again may take the _room_ beyond it.
 */

export interface StoreUse {
  readonly maxStore: number;
  readonly usedStore: number;
}

/** Of the space that other data and reservations leave, this share is for the whole messages of all offloaded streams. */
const poolShare = 3 / 4;
/** One stream may take this share of what the others leave of that pool, so a further stream always finds some. */
const streamShare = 8 / 9;
/** Plain streams may have reserved the whole store. Offloaded ones may then still use this share of it. */
const leastShare = 1 / 16;
/** The messages that exceed the budgets leave this share of the store to other streams. */
const sparedShare = 1 / 16;
/** A stream that is above its budget may be this far ahead of what has left the disk. */
const advanceBytesMax = 64 << 20;
/** Quiet streams look at their budgets again when the store has grown by this share of its limit. */
const wakeShare = 1 / 64;

/** What the budgets of one server have in common. */
export class DiskPool {
  /** The whole messages and the stubs of all offloaded streams. */
  wholeBytes = 0;
  stubBytes = 0;
  /** What `max_bytes` of plain streams has reserved, and they do not use yet. */
  promisedBytes = 0;
  readonly store: StoreUse;
  readonly wakers = new Set<{ wake(): void }>();
  private takenAtWake = 0;

  constructor(store: StoreUse) {
    this.store = store;
  }

  /** Hot. The room for all whole messages. */
  get bytes(): number {
    const { maxStore, usedStore } = this.store;
    const free = maxStore - (usedStore - this.wholeBytes);
    const least = Math.min(free, leastShare * maxStore - this.stubBytes);
    return poolShare * Math.max(free - this.promisedBytes, least);
  }

  /** What is free beyond the reservations, and beyond the share that stays free for other streams. */
  get roomBytes(): number {
    const { maxStore, usedStore } = this.store;
    return (1 - sparedShare) * maxStore - usedStore - this.promisedBytes;
  }

  /** `own` is part of `wholeBytes`. */
  budgetOf(own: number): number {
    return Math.max(0, Math.floor(streamShare * (this.bytes - (this.wholeBytes - own))));
  }

  /** Whether other data may grow by so much, and still leaves the reservations and a quarter of the store. */
  canSpare(bytes: number): boolean {
    const { maxStore, usedStore } = this.store;
    return usedStore + bytes <= poolShare * (maxStore - this.promisedBytes);
  }

  /** Hot. A stream or a reservation has grown or shrunk. */
  onUsage(): void {
    const { usedStore, maxStore } = this.store;
    const taken = usedStore + this.promisedBytes;
    this.takenAtWake = Math.min(this.takenAtWake, taken);
    if (taken - this.takenAtWake < wakeShare * maxStore) return;
    this.takenAtWake = taken;
    for (const one of this.wakers) one.wake();
  }
}

export class DiskBudget {
  wholeBytes = 0;
  private stubBytes = 0;
  private readonly pool: DiskPool;
  /**
   * A stream can be far above its budget, as when a large stream begins to be offloaded. It must not refuse all messages until it has
   * caught up, so it may take half as much as leaves the disk. Undefined: its size is not known yet.
   */
  private ceiling: number | undefined;

  constructor(pool: DiskPool) {
    this.pool = pool;
  }

  get bytes(): number {
    return this.pool.budgetOf(this.wholeBytes);
  }

  get isBinding(): boolean {
    return this.ceiling !== undefined;
  }

  /** Hot. How many more bytes the stream may take. */
  get capacity(): number {
    return Math.max(this.bytes, this.ceiling ?? 0) - this.wholeBytes;
  }

  /** Call it after the store's usage was counted. Undefined: the stream is not offloaded, or its size is not known. */
  count(wholeBytes: number | undefined, localBytes = wholeBytes ?? 0): void {
    const { pool, ceiling } = this;
    const before = this.wholeBytes;
    this.wholeBytes = wholeBytes ?? 0;
    pool.wholeBytes += this.wholeBytes - before;
    const stubBytes = localBytes - (wholeBytes ?? localBytes);
    pool.stubBytes += stubBytes - this.stubBytes;
    this.stubBytes = stubBytes;
    if (wholeBytes === undefined) this.ceiling = undefined;
    else if (ceiling === undefined) this.allow((pool.store.maxStore - pool.store.usedStore) / 4);
    else if (wholeBytes < before)
      this.allow(Math.max(0, ceiling - before) + (before - wholeBytes) / 2);
  }

  private allow(advance: number): void {
    const { wholeBytes } = this;
    this.ceiling = wholeBytes > this.bytes ? wholeBytes + Math.min(advance, advanceBytesMax) : 0;
  }
}
