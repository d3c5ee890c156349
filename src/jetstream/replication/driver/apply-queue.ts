/**
 * Applies committed entries to the state machine of a group, one index after the other, and takes its snapshots in
 * between. As long as the machine does not wait and the backlog is small, that happens in the turn that committed
 * them.
 */

import { invariant } from '../../../base/invariant.ts';
import { LazyMap } from '../../../base/lazy-collections.ts';
import type { Scheduler } from '../../../platform/clock.ts';
import { turnBudgetsMs } from '../../../platform/turn-budgets.ts';
import { replication, workTurns } from '../../../platform/work-turns.ts';
import { type AppendEntry, decodeAppendEntry } from '../../../raft/append-entry.ts';
import { annexOf } from '../../../raft/peer-state.ts';
import type { Snapshot } from '../../../raft/snapshot-file.ts';
import type { ByteBudget } from './byte-budget.ts';
import type { StateMachine } from './state-machine.ts';

export interface ApplyHost {
  readonly scheduler: Scheduler;
  /** Shared by all groups. */
  readonly budget: ByteBudget;
  /** As `RaftLog.read`. */
  read(from: number, through: number, bytes: number): Promise<Buffer[]>;
  onApplied(index: number): void;
  onFailed(error: Error): void;
}

/** The memory limit for entries that are not applied yet. Entries beyond it are read again from the log. */
const keptBytesMax = 16 << 20;
/** The number of bytes that are read from the log at once. */
const pieceBytes = 256 << 10;
/** Ops that are applied before others have their turn. */
const turnOpsMax = 4096;
/** The same for their time: ops are slow if they are compressed, or just after a start. */
const turnMsMax = turnBudgetsMs.raftApply;

const sizeOf = (entry: AppendEntry): number => entry.encoded?.length ?? 0;

export class ApplyQueue {
  applied = 0;
  /** The total size of all entries that were applied since the start. */
  appliedBytes = 0;
  private readonly host: ApplyHost;
  private readonly machine: StateMachine;
  private readonly kept = new LazyMap<number, AppendEntry>();
  private bufferedBytes = 0;
  private through = 0;
  /** A snapshot that replaces everything applied so far. */
  private newState: Snapshot | undefined;
  private readonly between: (() => Promise<void>)[] = [];
  private planned: { readonly index: number; readonly work: () => Promise<void> } | undefined;
  private isRunning = false;
  private waiting: Promise<void> | undefined;
  private isStopped = false;
  private turnOps = 0;
  private turnMs = 0;

  constructor(host: ApplyHost, machine: StateMachine) {
    this.host = host;
    this.machine = machine;
  }

  /** The machine waits for something: the disk, or other servers. */
  get isWaiting(): boolean {
    return this.waiting !== undefined;
  }

  keepIfPossible(entry: AppendEntry): void {
    const size = sizeOf(entry);
    if (this.isStopped || this.bufferedBytes + size > keptBytesMax) return;
    // A state machine that keeps up frees the memory in a moment, however many others hang.
    if (!this.isWaiting || this.host.budget.hasCapacity(size)) this.keep(entry);
  }

  private keep(entry: AppendEntry): void {
    this.kept.set(entry.previousIndex + 1, entry);
    this.count(sizeOf(entry));
  }

  private count(bytes: number): void {
    this.bufferedBytes += bytes;
    this.host.budget.change(bytes);
  }

  /** The log ends with `index`. */
  truncate(index: number): void {
    for (const at of this.kept.keys()) if (at > index) this.release(at);
  }

  private release(index: number): AppendEntry | undefined {
    const entry = this.kept.get(index);
    if (entry !== undefined) this.count(-sizeOf(entry));
    this.kept.delete(index);
    return entry;
  }

  /** Frees the table of entries while there are none. */
  rest(): void {
    if (this.kept.size === 0) this.kept.clear();
  }

  /** The log begins anew. Nothing is under way. */
  restart(): void {
    this.truncate(0);
    this.applied = 0;
    this.through = 0;
  }

  install(state: Snapshot): void {
    this.truncate(0);
    this.newState = state;
  }

  applyThrough(index: number): void {
    this.through = Math.max(this.through, index);
    this.run();
  }

  /** Runs `work` between two indexes. Resolves with undefined if the queue stops first, or `work` fails. */
  pause<T>(work: () => T | Promise<T>): Promise<T | undefined> {
    return new Promise((resolve) => {
      this.between.push(async () => {
        try {
          resolve(this.isStopped ? undefined : await work());
        } finally {
          resolve(undefined);
        }
      });
      this.run();
    });
  }

  /** Runs `work` as soon as this index is applied, or a snapshot has passed it. It replaces other work that waits for an index. */
  pauseAt(index: number, work: () => Promise<void>): void {
    this.planned = index > this.applied ? { index, work } : undefined;
    if (this.planned === undefined) void this.pause(work);
  }

  private run(): void {
    if (this.isRunning) return;
    this.isRunning = true;
    const before = this.applied;
    const waiting = this.runUntilWait();
    if (waiting === undefined) this.isRunning = false;
    else this.waiting = this.goOnAfter(waiting);
    if (this.applied > before) this.host.onApplied(this.applied);
  }

  private runUntilWait(): Promise<void> | undefined {
    try {
      while (this.between.length === 0) {
        if (this.isStopped || this.applied >= this.through) {
          this.beginTurn();
          return undefined;
        }
        const isTurnUsed = this.turnOps >= turnOpsMax || this.turnMs >= turnMsMax;
        const waiting = isTurnUsed ? this.nextTurn() : this.applyNext();
        if (waiting !== undefined) return waiting;
      }
      return this.between.shift()!();
    } catch (error) {
      return Promise.reject(error as Error);
    }
  }

  private async goOnAfter(waiting: Promise<void>): Promise<void> {
    await waiting.catch((error: Error) => {
      if (this.isStopped) return;
      this.isStopped = true;
      this.host.onFailed(error);
    });
    this.waiting = undefined;
    this.host.onApplied(this.applied);
    this.isRunning = false;
    this.run();
  }

  private beginTurn(): void {
    this.turnOps = 0;
    this.turnMs = 0;
  }

  private nextTurn(): Promise<void> {
    this.beginTurn();
    return workTurns(this.host.scheduler).nextOf(replication);
  }

  private applyNext(): Promise<void> | undefined {
    const { newState } = this;
    if (newState !== undefined) {
      this.newState = undefined;
      const { index, data, peerState } = newState;
      return this.reach(index, this.machine.restoreSnapshot(data, index, annexOf(peerState)));
    }
    const entry = this.release(this.applied + 1);
    return entry === undefined ? this.readLog(this.applied + 1) : this.apply(entry);
  }

  private apply(entry: AppendEntry): Promise<void> | undefined {
    invariant(entry.previousIndex === this.applied, 'entries are applied in a row');
    this.turnOps += entry.entries.length;
    this.appliedBytes += sizeOf(entry);
    const { scheduler } = this.host;
    const beganMs = scheduler.fineMs?.() ?? 0;
    const done = this.machine.apply(entry);
    this.turnMs += (scheduler.fineMs?.() ?? 0) - beganMs;
    return this.reach(entry.previousIndex + 1, done);
  }

  private reach(index: number, done: void | Promise<void>): Promise<void> | undefined {
    if (done !== undefined) return done.then(() => this.reach(index, undefined));
    this.applied = index;
    if (this.planned !== undefined) this.pauseAt(this.planned.index, this.planned.work);
    return undefined;
  }

  private async readLog(from: number): Promise<void> {
    const stored = await this.host.read(from, this.through, pieceBytes);
    if (this.newState !== undefined || this.isStopped) return;
    if (stored.length === 0) throw new Error(`entry ${from} of the log cannot be read`);
    stored.forEach((bytes, i) => {
      if (!this.kept.has(from + i)) this.keep(decodeAppendEntry(bytes));
    });
  }

  /**
   * Resolves when no call of the state machine is under way. A machine that waits for other servers must give up
   * by itself.
   */
  async stop(): Promise<void> {
    this.isStopped = true;
    this.truncate(0);
    while (this.waiting !== undefined) await this.waiting;
  }
}
