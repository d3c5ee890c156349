/**
 * Hot: a replica that cannot read a message from the bucket, as with wrong credentials or a missing key, leaves that read to another
 * replica. It checks what it gets against its own stub. So its gets, consumers and backups go on, and no leader has to change.
 */
import { FewAtATime } from '../../base/few-at-a-time.ts';
import type { Clock, Timers } from '../../platform/clock.ts';
import { within } from '../../platform/waits.ts';
import type { OffloadStore } from '../file/offload-store.ts';
import { checksumBytes, fillMsg } from '../file/record.ts';
import { recordLength, recordStart, type Stub, stubOf } from '../file/stub.ts';
import type { StubSource } from '../file/whole-reads.ts';
import { StoredMsg } from '../stored-msg.ts';
import type { Upcoming } from '../stream-store.ts';
import { BadObjectError } from './bad-object.ts';
import { type CachedItem, CacheShare, type ObjectCache } from './object-cache.ts';
import { RecordRun } from './record-run.ts';

/** Asks another replica for the result of its `lend`. Undefined: there is no response in time. */
export type Lender = (sequence: number) => Promise<Buffer | undefined>;

export interface BorrowedReadsParts {
  readonly own: StubSource;
  readonly store: Pick<OffloadStore, 'heads' | 'nextLive'>;
  readonly cache: ObjectCache;
  readonly clock: Clock;
  readonly timers: Timers;
  /** The other replicas, in the order in which they should be asked. */
  lenders(): readonly Lender[];
}

interface Loan extends CachedItem {
  readonly run: RecordRun;
}

/** The others are asked when an own read has taken this long, or at once while one has failed lately. */
const patienceMs = 1000;
const distrustMs = 10_000;
/** Together with `patienceMs`, a reader gets its error within four seconds. */
const borrowMsMax = 2500;
const loanBytes = 256 << 10;
const requestsMax = 32;

export class BorrowedReads implements StubSource {
  private readonly parts: BorrowedReadsParts;
  private readonly cache: CacheShare;
  private readonly loans = new Set<Loan>();
  private readonly requests = new FewAtATime(requestsMax);
  private last: Loan | undefined;
  private failedMs = Number.NEGATIVE_INFINITY;

  constructor(parts: BorrowedReadsParts) {
    this.parts = parts;
    this.cache = new CacheShare(parts.cache);
  }

  // ---- borrowing ----

  read(stub: Stub, into: StoredMsg): boolean {
    if (this.parts.own.read(stub, into)) return true;
    const loan = this.loanOf(stub);
    const at = loan?.run.findMessageOf(stub) ?? -1;
    if (at >= 0) fillMsg(loan!.run, at, into);
    return at >= 0;
  }

  private loanOf(stub: Stub): Loan | undefined {
    if (this.last !== undefined && this.last.run.find(stub.sequence) >= 0) return this.last;
    for (const loan of this.loans) {
      if (loan.run.findMessageOf(stub) < 0) continue;
      this.cache.touch(loan);
      return (this.last = loan);
    }
    return undefined;
  }

  fetch(stub: Stub, upcoming?: Upcoming): Promise<void> {
    const { own, clock, timers } = this.parts;
    const fetched = own.fetch(stub, upcoming);
    if (this.parts.lenders().length === 0) return fetched;
    const isFetched = fetched.then(
      () => true,
      () => {
        this.failedMs = clock.monotonicMs();
        return false;
      },
    );
    const isDistrusted = clock.monotonicMs() - this.failedMs < distrustMs;
    const borrowed = async (): Promise<void> => {
      if (!isDistrusted && (await within(timers, patienceMs, isFetched))) return;
      if (!(await this.borrow(stub))) await fetched;
    };
    return Promise.any([fetched, borrowed()]).catch(() => fetched);
  }

  /** Whether another replica can read this message. */
  async isReadableElsewhere(sequence: number): Promise<boolean> {
    for (const lender of this.parts.lenders()) {
      const records = await lender(sequence);
      if (records !== undefined && (runOf(records)?.find(sequence) ?? -1) >= 0) return true;
    }
    return false;
  }

  private async borrow(stub: Stub): Promise<boolean> {
    const reader = { isWaiting: true };
    const borrowing = this.requests.run(async () => {
      for (const lender of this.parts.lenders())
        if (reader.isWaiting && !this.has(stub)) this.keep(stub, await lender(stub.sequence));
    });
    await within(this.parts.timers, borrowMsMax, borrowing);
    reader.isWaiting = false;
    return this.has(stub);
  }

  private has(stub: Stub): boolean {
    return this.read(stub, new StoredMsg());
  }

  private keep(stub: Stub, records: Buffer | undefined): void {
    const run = records && runOf(records);
    if (run === undefined || run.findMessageOf(stub) < 0) return;
    const loan = {
      run,
      memoryBytes: run.memoryBytes,
      onEvicted: () => {
        this.loans.delete(loan);
        this.last = undefined;
      },
    };
    this.loans.add(loan);
    this.last = loan;
    this.cache.touch(loan);
    this.cache.trim();
  }

  // ---- lending ----

  /** Resolves with the records of a message and of those behind it that are at hand, or with nothing if it cannot be read here. */
  async lend(sequence: number): Promise<Buffer> {
    const { store, own } = this.parts;
    const msg = new StoredMsg();
    try {
      if (store.heads.read(sequence, msg) === 'cold') await store.heads.warm(sequence);
      if (!this.readOwn(sequence, msg) && msg.isStub) await own.fetch(stubOf(msg));
    } catch {
      // The own source reports its failures.
    }
    const records: Buffer[] = [];
    for (
      let next = sequence, bytes = 0;
      bytes < loanBytes && next > 0 && this.readOwn(next, msg);
    ) {
      const record = Buffer.from(
        msg.buffer.subarray(recordStart(msg), recordStart(msg) + recordLength(msg)),
      );
      records.push(record.fill(0, record.length - checksumBytes));
      bytes += record.length;
      next = store.nextLive(next + 1);
    }
    return Buffer.concat(records);
  }

  private readOwn(sequence: number, msg: StoredMsg): boolean {
    const { store, own } = this.parts;
    return store.heads.read(sequence, msg) === 'ok' && (!msg.isStub || own.read(stubOf(msg), msg));
  }
}

/** Undefined: another server has sent something else than records. */
function runOf(records: Buffer): RecordRun | undefined {
  try {
    return new RecordRun(records);
  } catch (error) {
    if (error instanceof BadObjectError) return undefined;
    throw error;
  }
}
