/**
 * The states of JetStream in one account, and what is possible in each:
 *
 * - **coming**: its streams are being opened. Requests wait in their order, at most `waitingMax` of them. Otherwise a
 *   client could create a stream over the files of an existing one.
 * - **open**: changes run through `changes`, in order.
 * - **closed**: changes that have begun come to their end, waiting ones are refused, and no others begin. Then the
 *   streams stop. Only after that the files are free for the next account of that name.
 */

import { apiError } from '../errors/error-table.ts';
import { ChangeQueue, type Pace } from './change-queue.ts';

/** Requests that wait for the streams of one account, and what they hold. */
export const waitingMax = 1000;
export const waitingBytesMax = 8 << 20;

export interface WaitingRequest {
  readonly bytes: number;
  /** 'read': changes nothing; else what ChangeQueue asks for. */
  readonly kind: 'read' | 'change';
  readonly key: string | undefined;
  /** Begins when the account is open, or closed. Never rejects. */
  readonly work: () => Promise<void>;
}

export class AccountLife {
  private state: 'coming' | 'open' | 'closed' = 'coming';
  readonly changes: ChangeQueue;
  private recovery: Promise<void> | undefined;
  /** It is known which streams it has; also once it is open or closed. */
  readonly listed: Promise<void>;
  /** It is open or closed. */
  readonly settled: Promise<void>;
  /** Called when its streams are known. */
  readonly list: () => void;
  private readonly settle: () => void;
  private readonly onSettled: (() => void) | undefined;
  private waiting = 0;
  private waitingBytes = 0;

  /** `onSettled` is called once, in the moment when the account stops coming. */
  constructor(pace: Pace, onSettled?: () => void) {
    this.onSettled = onSettled;
    this.changes = new ChangeQueue(pace);
    ({ promise: this.settled, resolve: this.settle } = Promise.withResolvers());
    ({ promise: this.listed, resolve: this.list } = Promise.withResolvers());
    void this.settled.then(this.list);
  }

  get isComing(): boolean {
    return this.state === 'coming';
  }

  /** Somebody looks for its streams, or has found them. */
  get isBegun(): boolean {
    return this.recovery !== undefined;
  }

  get isClosed(): boolean {
    return this.state === 'closed';
  }

  /**
   * The account opens when `work` has found its streams, together with what they do to begin. Rejects as `work` does; then the
   * account has to be closed: nobody knows what lies in its files.
   */
  recover(work: () => Promise<() => void>): Promise<void> {
    const recovery = work().then((begin) => {
      if (this.state !== 'coming') return;
      begin();
      this.state = 'open';
      this.onSettled?.();
      this.changes.open();
      this.settle();
    });
    this.recovery = recovery.catch(() => {});
    return recovery;
  }

  /** Keeps a request until the account is open. False: there is no room for it. */
  wait({ bytes, kind, key, work }: WaitingRequest): boolean {
    if (this.waiting >= waitingMax || this.waitingBytes + bytes > waitingBytesMax) return false;
    this.waiting++;
    this.waitingBytes += bytes;
    const begin = (): Promise<void> => {
      this.waiting--;
      this.waitingBytes -= bytes;
      return work();
    };
    if (kind === 'read') this.changes.enqueueRead(begin);
    else this.changes.enqueue(key, begin);
    return true;
  }

  /** A change that no request of the API asks for, in its place among them. Rejects with JSNotEnabledForAccount once closed. */
  change<T>(key: string | undefined, work: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const run = (): Promise<void> => {
        if (this.isClosed) {
          reject(apiError('JSNotEnabledForAccount'));
          return Promise.resolve();
        }
        return work().then(resolve, reject);
      };
      if (this.isClosed) void run();
      else this.changes.enqueue(key, run);
    });
  }

  /** From now on nothing begins. `stop` ends by hand what does not end by itself. Resolves when nothing is under way. */
  async close(stop: () => Promise<void>): Promise<void> {
    if (this.isComing) this.onSettled?.();
    this.state = 'closed';
    this.settle();
    this.changes.flush();
    await stop();
    await this.changes.idle();
    await this.recovery;
  }
}
