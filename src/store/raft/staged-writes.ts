/**
 * Collects the writes of all Raft groups of a server as one participant of the committer. Thousands of groups share
 * each sync, and cost the committer one call.
 *
 * A commit batch that fails has no effect. Its writes return to the front and are tried again a moment later, in the
 * same order. Meanwhile none is reported as stored: a member whose disk is full is silent, as its peers expect of a
 * failed one.
 */
import type { Timer, Timers } from '../../platform/clock.ts';
import type { CommitBatch, CommitParticipant, Committer } from '../committer.ts';

/** Adds something to a commit batch. May be called again, for a later batch. */
export type StagedWrite = (batch: CommitBatch) => void;

/** No more writes should be added while this many bytes are not durable. */
const overrunBytes = 64 << 20;

export class StagedWrites implements CommitParticipant {
  /** Why the last commit batch failed; undefined when all is well. */
  error: Error | undefined;
  /** How many writes were added, and how many of them are durable. */
  addedCount = 0;
  storedCount = 0;
  isIndependent = false;
  readonly committer: Committer;
  private readonly timers: Timers;
  private readonly retryDelayMs: number;
  /** The size of all writes that are not durable, and of those in the batch under way. */
  private bytes = 0;
  private bytesNow = 0;
  private countNow = 0;
  /** The count at the last write that may wait. Its entry may be applied already, so no store must overtake it. */
  private leadingCount = 0;
  private writes: StagedWrite[] = [];
  private waiting: (() => void)[] = [];
  /** The writes of the batch under way. */
  private writesNow: StagedWrite[] = [];
  private waitingNow: (() => void)[] = [];
  /** Callbacks whose writes are durable, and that have not been called yet. */
  private readonly stored: (() => void)[] = [];
  private isClosed = false;
  private start: 'at once' | 'deferred' | 'deferred and due' = 'at once';
  private retry: Timer | undefined;

  constructor(committer: Committer, timers: Timers, retryDelayMs = 500) {
    this.retryDelayMs = retryDelayMs;
    this.committer = committer;
    this.timers = timers;
  }

  /** `mayWait`: it starts no batch, and the caller sees to it that `hurry` is called. */
  add(write: StagedWrite, bytes = 0, mayWait = false): void {
    this.bytes += bytes;
    this.addedCount++;
    this.writes.push(write);
    if (mayWait) this.leadingCount = this.addedCount;
    if (mayWait && this.committer.enlistLater !== undefined) this.committer.enlistLater(this);
    else this.enlist();
  }

  /** Until `release`, which follows in the same turn, nothing asks the committer for a batch. */
  defer(): void {
    if (this.start === 'at once') this.start = 'deferred';
  }

  release(): void {
    const isDue = this.start === 'deferred and due';
    this.start = 'at once';
    if (isDue) this.enlist();
  }

  /** Starts a batch for the writes that were allowed to wait. */
  hurry(): void {
    if (this.writes.length > 0) this.enlist();
  }

  /** Calls back when everything that was added so far is durable, in the order of these calls. */
  whenStored(done: () => void): void {
    this.waiting.push(done);
    this.enlist();
  }

  /** The same as a promise, which rejects when the disk refuses. */
  async settled(): Promise<void> {
    if (this.retry === undefined) await this.committer.settled().catch(() => {});
    if (this.error !== undefined) throw this.error;
  }

  /** Something that was added is not durable yet. */
  get isBusy(): boolean {
    return this.writes.length + this.writesNow.length > 0;
  }

  /** The disk refuses writes, or is far behind. */
  get isOverrun(): boolean {
    return this.error !== undefined || this.bytes > overrunBytes;
  }

  private enlist(): void {
    if (this.start !== 'at once') this.start = 'deferred and due';
    else if (this.retry === undefined) this.committer.enlist(this);
  }

  collect(batch: CommitBatch): void {
    this.bytesNow = this.bytes;
    this.countNow = this.addedCount;
    this.writesNow = this.writes;
    this.waitingNow = this.waiting;
    this.writes = [];
    this.waiting = [];
    for (const write of this.writesNow) write(batch);
  }

  onCommitted(): void {
    this.error = undefined;
    this.bytes -= this.bytesNow;
    if (!this.isClosed) this.storedCount = this.countNow;
    this.writesNow = [];
    for (const done of this.waitingNow) this.stored.push(done);
    this.waitingNow = [];
    if (this.retry === undefined) return;
    // A batch that another participant started has collected these writes.
    this.retry.clear();
    this.retry = undefined;
    this.enlist();
  }

  /** The next commit batch may be under way already. */
  announce(): void {
    for (const done of this.stored.splice(0)) done();
  }

  onFailed(error: Error): void {
    this.error = error;
    if (this.isClosed) return;
    this.writes = [...this.writesNow, ...this.writes];
    this.waiting = [...this.waitingNow, ...this.waiting];
    this.writesNow = [];
    this.waitingNow = [];
    if (this.storedCount < this.leadingCount) this.committer.enlistLater?.(this);
    this.retry ??= this.timers.after(this.retryDelayMs, () => {
      this.retry = undefined;
      this.enlist();
    });
  }

  /** Nothing is tried again. */
  close(): void {
    this.isClosed = true;
    this.writes = [];
    this.writesNow = [];
    this.retry?.clear();
    this.retry = undefined;
  }
}
