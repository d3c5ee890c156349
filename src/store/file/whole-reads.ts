/**
 * Hot: reads whole messages. A read that finds a stub is `cold` until its message was fetched, and `warm` rejects if that fails. So
 * no reader can take an offloaded message for a deleted one. Budget: one test for a message that is no stub.
 */
import { StoredMsg } from '../stored-msg.ts';
import {
  type MessageReads,
  OffloadedReadError,
  type ReadResult,
  type StoreSnapshot,
  type Upcoming,
  upcomingIn,
} from '../stream-store.ts';
import { type Stub, stubOf } from './stub.ts';

/** Where the messages of stubs come from. */
export interface StubSource {
  /** Sets `into` to the message, if that is in memory. */
  read(stub: Stub, into: StoredMsg): boolean;
  /** Brings the message into memory, or rejects with an `OffloadedReadError` within a few seconds. */
  fetch(stub: Stub, upcoming?: Upcoming): Promise<void>;
}

export const noOffloadBlock = 'the configuration of the server has no offload block';

export const noSource: StubSource = {
  read: () => false,
  fetch: ({ sequence }) => Promise.reject(new OffloadedReadError(sequence, noOffloadBlock)),
};

export class WholeReads implements MessageReads {
  source = noSource;
  readonly heads: MessageReads;
  /** Until a read has found a stub, `warm` need not look for one. */
  private hasMetStub = false;

  constructor(heads: MessageReads) {
    this.heads = heads;
  }

  read(sequence: number, into: StoredMsg): ReadResult {
    return this.complete(this.heads.read(sequence, into), into);
  }

  readNext(from: number, filters: readonly string[], into: StoredMsg): ReadResult {
    return this.complete(this.heads.readNext(from, filters, into), into);
  }

  readLast(filter: string, into: StoredMsg): ReadResult {
    return this.complete(this.heads.readLast(filter, into), into);
  }

  private complete(result: ReadResult, msg: StoredMsg): ReadResult {
    if (result !== 'ok' || !msg.isStub) return result;
    this.hasMetStub = true;
    return this.source.read(stubOf(msg), msg) ? 'ok' : 'cold';
  }

  warm(sequence: number, upcoming?: Upcoming): Promise<void> {
    const { heads } = this;
    return this.fetchAfter(heads.warm(sequence), (msg) => heads.read(sequence, msg), upcoming);
  }

  warmNext(from: number, filters: readonly string[], isWanted?: () => boolean): Promise<void> {
    const { heads } = this;
    return this.fetchAfter(
      heads.warmNext(from, filters, isWanted),
      (msg) => heads.readNext(from, filters, msg),
      this.matchesOf(filters, isWanted),
    );
  }

  /** A reader without a filter is recognized by the segments that it goes through. */
  private matchesOf(filters: readonly string[], isWanted?: () => boolean): Upcoming | undefined {
    if (
      !this.hasMetStub ||
      filters.length === 0 ||
      filters.some((one) => one === '' || one === '>')
    )
      return undefined;
    const { heads } = this;
    const after = async (sequence: number): Promise<number> => {
      const msg = new StoredMsg();
      if (heads.readNext(sequence + 1, filters, msg) === 'cold')
        await heads.warmNext(sequence + 1, filters, isWanted);
      return heads.readNext(sequence + 1, filters, msg) === 'ok' ? msg.sequence : 0;
    };
    return { reader: filters, after };
  }

  warmLast(filter: string, isWanted?: () => boolean): Promise<void> {
    const { heads } = this;
    return this.fetchAfter(heads.warmLast(filter, isWanted), (msg) => heads.readLast(filter, msg));
  }

  private fetchAfter(
    loaded: Promise<void>,
    read: (msg: StoredMsg) => ReadResult,
    upcoming?: Upcoming,
  ): Promise<void> {
    if (!this.hasMetStub) return loaded;
    return loaded.then(() => {
      const msg = new StoredMsg();
      return read(msg) === 'ok' && msg.isStub
        ? this.source.fetch(stubOf(msg), upcoming)
        : undefined;
    });
  }

  /** The same for a snapshot that reads stubs. */
  protected over(snapshot: StoreSnapshot, filters: readonly string[]): StoreSnapshot {
    let listed: Upcoming | undefined;
    let wanted: Stub | undefined;
    const complete = (found: ReadResult, msg: StoredMsg): ReadResult => {
      const result = this.complete(found, msg);
      wanted = result === found ? undefined : stubOf(msg);
      return result;
    };
    return {
      read: (sequence, into) => complete(snapshot.read(sequence, into), into),
      readNext: (from, into) => complete(snapshot.readNext(from, into), into),
      warm: (isWanted) =>
        wanted === undefined
          ? snapshot.warm(isWanted)
          : this.source.fetch(wanted, listed ?? this.matchesOf(filters, isWanted)),
      async lasts(upTo, max) {
        const sequences = await snapshot.lasts(upTo, max);
        listed = upcomingIn(sequences);
        return sequences;
      },
      copy: (through) => this.over(snapshot.copy(through), filters),
      close: () => snapshot.close(),
    };
  }
}
