/**
 * Puts the changes in one account into order. A change may have a key: the name of a stream, or of a stream and a
 * consumer. It then waits for earlier changes with the same key, with a key that is a part of its own or the other way
 * round, and for changes without a key. A change without a key waits for all earlier ones and runs alone. So streams
 * and consumers with different names are created at the same time, and share one sync.
 *
 * Nothing begins before `open`. Requests that only read come in here if they must not overtake changes that waited for
 * `open`: they wait for everything before them, and adjacent ones run together.
 */

/** So many at a time. */
const togetherMax = 128;
/** With one shared key, so that room is left for other streams. */
const sharedMax = 96;

/** Changes with this key run beside each other. For all others it is like `key`. No name has an asterisk. */
export const sharedKey = (key: string): string => `${key}*`;

type Work = () => Promise<void>;

/** Calls `begin` at once, or in a later turn if this one has done enough. */
export type Pace = (begin: () => void) => void;

interface Change {
  /** Without the mark of `sharedKey`. */
  readonly key: string | undefined;
  readonly isShared: boolean;
  /** The first part of the key. */
  readonly stream: string | undefined;
  readonly work: Work;
  readonly mayDrop: boolean;
}

export class ChangeQueue {
  private waiting: Change[] = [];
  /** The changes with a key that have begun. */
  private readonly underWay = new Set<Change>();
  /** Changes that wait for another one of their stream, by its name. They are kept apart, so that other streams do not wait. */
  private readonly lanes = new Map<string, Change[]>();
  private alone = false;
  private isOpen = false;
  /** The last reads that have not begun. */
  private reads: Work[] | undefined;
  /** Something that changes came behind them. */
  private passed = false;
  private onIdle: (() => void)[] = [];
  private readonly pace: Pace;

  constructor(pace: Pace = (begin) => begin()) {
    this.pace = pace;
  }

  get length(): number {
    let { length } = this.waiting;
    for (const lane of this.lanes.values()) length += lane.length;
    return length;
  }

  /** Who reads now would pass others who came before. */
  get readsWait(): boolean {
    return this.reads !== undefined;
  }

  open(): void {
    this.isOpen = true;
    this.next();
  }

  /** `work` never rejects. `mayDrop`: nobody hears of it when there is too much. */
  enqueue(given: string | undefined, work: Work, mayDrop = false): void {
    const isShared = given?.endsWith('*') === true;
    const key = isShared ? given.slice(0, -1) : given;
    this.passed = true;
    this.waiting.push({ key, isShared, stream: key?.split(' ', 1)[0], work, mayDrop });
    this.next();
  }

  /** `work` never rejects. */
  enqueueRead(work: Work): void {
    // Once all may begin nobody has to wait for changes that came later than the others.
    if (this.reads !== undefined && (this.isOpen || !this.passed)) {
      this.reads.push(work);
      return;
    }
    const reads = [work];
    this.reads = reads;
    this.enqueue(undefined, async () => {
      if (this.reads === reads) this.reads = undefined;
      await Promise.all(reads.map((read) => read()));
    });
    this.passed = false;
  }

  /** Forgets what may be dropped; returns how many that were. */
  drop(): number {
    const all = this.takeAll();
    this.waiting = all.filter(({ mayDrop }) => !mayDrop);
    return all.length - this.waiting.length;
  }

  /** Everything that waits begins, whatever is under way: nothing of it will change anything. */
  flush(): void {
    this.isOpen = true;
    for (const { work } of this.takeAll()) void work();
  }

  private takeAll(): Change[] {
    const all = [...this.lanes.values(), this.waiting.splice(0)].flat();
    this.lanes.clear();
    return all;
  }

  /** Resolves when nothing is under way and nothing waits. */
  async idle(): Promise<void> {
    while (this.alone || this.underWay.size > 0 || this.waiting.length > 0) {
      await new Promise<void>((resolve) => this.onIdle.push(resolve));
    }
  }

  private next(): void {
    while (this.waiting.length > 0 && this.hasRoomFor(this.waiting[0]!)) {
      const change = this.waiting.shift()!;
      const { stream } = change;
      const lane = stream === undefined ? undefined : this.lanes.get(stream);
      if (lane !== undefined) lane.push(change);
      else if (stream !== undefined && this.meets(change)) this.lanes.set(stream, [change]);
      else this.begin(change);
    }
  }

  /** A stream has a lane only while one of its changes is under way. Call this when one has ended. */
  private nextOf(stream: string): void {
    const lane = this.lanes.get(stream) ?? [];
    while (lane.length > 0 && this.hasRoomFor(lane[0]!) && !this.meets(lane[0]!)) {
      if (lane.length === 1) this.lanes.delete(stream);
      this.begin(lane.shift()!);
    }
  }

  private hasRoomFor({ key }: Change): boolean {
    if (this.alone || !this.isOpen) return false;
    return this.underWay.size < (key === undefined ? 1 : togetherMax);
  }

  private meets({ key, isShared, stream }: Change): boolean {
    let sharing = 0;
    for (const other of this.underWay) {
      if (other.stream !== stream) continue;
      if (other.key === key && isShared && other.isShared && ++sharing < sharedMax) continue;
      if (other.key === key || other.key!.startsWith(`${key} `) || key!.startsWith(`${other.key} `))
        return true;
    }
    return false;
  }

  private begin(change: Change): void {
    if (change.key === undefined) this.alone = true;
    else this.underWay.add(change);
    this.pace(() => void this.run(change));
  }

  private async run(change: Change): Promise<void> {
    await change.work();
    if (change.key === undefined) this.alone = false;
    else {
      this.underWay.delete(change);
      this.nextOf(change.stream!);
    }
    this.next();
    for (const resolve of this.onIdle.splice(0)) resolve();
  }
}
