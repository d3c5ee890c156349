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
} from '../stream-store.ts';
import { type Stub, stubOf } from './stub.ts';

/** Where the messages of stubs come from. */
export interface StubSource {
  /** Sets `into` to the message, if that is in memory. */
  read(stub: Stub, into: StoredMsg): boolean;
  /** Brings the message into memory, or rejects with an `OffloadedReadError` within a few seconds. */
  fetch(stub: Stub): Promise<void>;
}

export const noOffloadBlock = 'the configuration of the server has no offload block';

const noSource: StubSource = {
  read: () => false,
  fetch: ({ sequence }) => Promise.reject(new OffloadedReadError(sequence, noOffloadBlock)),
};

export class WholeReads implements MessageReads {
  source = noSource;
  private readonly heads: MessageReads;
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

  warm(sequence: number): Promise<void> {
    return this.fetchAfter(this.heads.warm(sequence), (msg) => this.heads.read(sequence, msg));
  }

  warmNext(from: number, filters: readonly string[], isWanted?: () => boolean): Promise<void> {
    const { heads } = this;
    return this.fetchAfter(heads.warmNext(from, filters, isWanted), (msg) =>
      heads.readNext(from, filters, msg),
    );
  }

  warmLast(filter: string, isWanted?: () => boolean): Promise<void> {
    const { heads } = this;
    return this.fetchAfter(heads.warmLast(filter, isWanted), (msg) => heads.readLast(filter, msg));
  }

  private fetchAfter(loaded: Promise<void>, read: (msg: StoredMsg) => ReadResult): Promise<void> {
    if (!this.hasMetStub) return loaded;
    return loaded.then(() => {
      const msg = new StoredMsg();
      return read(msg) === 'ok' && msg.isStub ? this.source.fetch(stubOf(msg)) : undefined;
    });
  }

  /** The same for a snapshot that reads stubs. */
  over(snapshot: StoreSnapshot): StoreSnapshot {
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
        wanted === undefined ? snapshot.warm(isWanted) : this.source.fetch(wanted),
      lasts: (upTo, max) => snapshot.lasts(upTo, max),
      close: () => snapshot.close(),
    };
  }
}
