/**
 * Hot: reads of a replicated stream. They go to the local store, unless the state of the replica allows none.
 * Then every read is cold until it is repaired, so that no consumer skips a message or gets a removed one.
 * Budget: one test per read.
 */
import type { StoredMsg } from '../../../store/stored-msg.ts';
import type {
  MatchCount,
  MessageReads,
  ReadResult,
  StoreSnapshot,
  StoreState,
  StreamStore,
  Upcoming,
} from '../../../store/stream-store.ts';
import { headsOf } from '../../../store/stream-store.ts';
import type { SubjectPage } from '../../../store/subject-pages.ts';

export class GuardedReads {
  /** A repair replaces this store. */
  local: StreamStore;
  /** The state when the damage was found, and the end of the repair. */
  private closure:
    | { readonly state: StoreState; readonly over: Promise<void>; end(): void }
    | undefined;

  /** The same for `headsOf`. */
  readonly heads: MessageReads | undefined;

  constructor(local: StreamStore) {
    this.local = local;
    this.heads = local.heads && this.guardHeads();
  }

  private guardHeads(): MessageReads {
    const readable = (): MessageReads | undefined =>
      this.closure === undefined ? headsOf(this.local) : undefined;
    const load = (warm: (heads: MessageReads) => Promise<void>): Promise<void> =>
      this.load((store) => warm(headsOf(store)));
    return {
      read: (sequence, into) => readable()?.read(sequence, into) ?? 'cold',
      readNext: (from, filters, into) => readable()?.readNext(from, filters, into) ?? 'cold',
      readLast: (filter, into) => readable()?.readLast(filter, into) ?? 'cold',
      warm: (sequence) => load((heads) => heads.warm(sequence)),
      warmNext: (from, filters, isWanted) =>
        load((heads) => heads.warmNext(from, filters, isWanted)),
      warmLast: (filter, isWanted) => load((heads) => heads.warmLast(filter, isWanted)),
    };
  }

  deferReads(isDeferred: boolean): void {
    if (!isDeferred) {
      this.closure?.end();
      this.closure = undefined;
    } else if (this.closure === undefined) {
      let end = (): void => {};
      const over = new Promise<void>((resolve) => (end = resolve));
      this.closure = { state: this.local.state(), over, end };
    }
  }

  private whenWhole<T>(ask: (store: StreamStore) => Promise<T>): Promise<T> {
    return this.closure?.over.then(() => ask(this.local)) ?? ask(this.local);
  }

  /** A reader that runs into the damage tries again, and then waits for the repair. */
  private load(warm: (store: StreamStore) => Promise<void>): Promise<void> {
    return this.whenWhole(warm).catch((error: unknown) => {
      if (this.closure === undefined) throw error;
    });
  }

  state(): StoreState {
    return this.closure?.state ?? this.local.state();
  }

  read(sequence: number, into: StoredMsg): ReadResult {
    return this.closure === undefined ? this.local.read(sequence, into) : 'cold';
  }

  readNext(from: number, filters: readonly string[], into: StoredMsg): ReadResult {
    return this.closure === undefined ? this.local.readNext(from, filters, into) : 'cold';
  }

  readLast(filter: string, into: StoredMsg): ReadResult {
    return this.closure === undefined ? this.local.readLast(filter, into) : 'cold';
  }

  warm(sequence: number, upcoming?: Upcoming): Promise<void> {
    return this.load((store) => store.warm(sequence, upcoming));
  }

  warmNext(from: number, filters: readonly string[], isWanted?: () => boolean): Promise<void> {
    return this.load((store) => store.warmNext(from, filters, isWanted));
  }

  warmLast(filter: string, isWanted?: () => boolean): Promise<void> {
    return this.load((store) => store.warmLast(filter, isWanted));
  }

  /**
   * During a repair it is taken when that has ended. A repair that begins later replaces the store, which ends the snapshot
   * with an error.
   */
  snapshot(filters: readonly string[], through: number, copied?: StoreSnapshot): StoreSnapshot {
    let taken =
      copied ?? (this.closure === undefined ? this.local.snapshot(filters, through) : undefined);
    const readable = (): StoreSnapshot | undefined =>
      this.closure === undefined ? (taken ??= this.local.snapshot(filters, through)) : undefined;
    return {
      read: (sequence, into) => readable()?.read(sequence, into) ?? 'cold',
      readNext: (from, into) => readable()?.readNext(from, into) ?? 'cold',
      warm: async (isWanted) =>
        this.closure === undefined ? taken?.warm(isWanted) : this.closure.over,
      lasts: (upTo, max) =>
        this.whenWhole((store) => (taken ??= store.snapshot(filters, through)).lasts(upTo, max)),
      copy: (upTo) => this.snapshot(filters, Math.min(upTo, through), taken?.copy(upTo)),
      close: () => taken?.close(),
    };
  }

  multiLast(filters: readonly string[], upTo: number, max: number): Promise<Float64Array> {
    return this.whenWhole((store) => store.multiLast(filters, upTo, max));
  }

  sequenceFromTime(timeHi: number, timeLo: number): Promise<number> {
    return this.whenWhole((store) => store.sequenceFromTime(timeHi, timeLo));
  }

  subjects(filter: string, page: SubjectPage): Promise<number> {
    return this.local.subjects(filter, page);
  }

  /** Consumers count again after a repair. */
  numPending(
    from: number,
    filters: readonly string[],
    lastPerSubject: boolean,
    notify: (count: MatchCount) => void,
    until?: number,
  ): Promise<void> {
    return this.local.numPending(from, filters, lastPerSubject, notify, until);
  }

  deletedRanges(visit: (first: number, last: number) => boolean, from?: number): void {
    this.local.deletedRanges(visit, from);
  }
}
