/**
 * A committer without a disk: what was staged in a turn counts at its end. For tests, and for servers whose
 * streams are all in memory. Notes live as long as the committer.
 */
import type { Scheduler } from '../../platform/clock.ts';
import type { CommitBatch, CommitFile, CommitParticipant, Committer, Leave } from '../committer.ts';

interface Waiter {
  resolve(): void;
  reject(error: Error): void;
}

export class MemoryCommitter implements Committer, CommitBatch {
  readonly mode = 'always';
  /** Tests may say so. */
  afterCrash = false;
  readonly pendingBytes = 0;
  error: string | undefined;
  /** Tests: fails the next batch. */
  failNext: Error | undefined;
  private readonly scheduler: Scheduler;
  private readonly enlisted = new Set<CommitParticipant>();
  private readonly notes = new Map<string, Buffer[]>();
  private waiters: Waiter[] = [];
  private asked = false;

  constructor(scheduler: Scheduler) {
    this.scheduler = scheduler;
  }

  enlist(participant: CommitParticipant): void {
    this.enlisted.add(participant);
    this.ask();
  }

  private ask(): void {
    if (this.asked) return;
    this.asked = true;
    this.scheduler.endOfTurn(() => this.commit());
  }

  private commit(): void {
    this.asked = false;
    const batch = [...this.enlisted];
    const waiters = this.waiters;
    this.enlisted.clear();
    this.waiters = [];
    for (const participant of batch) participant.collect(this);
    const error = this.failNext;
    this.failNext = undefined;
    for (const participant of batch) {
      if (error === undefined) participant.onCommitted();
      else participant.onFailed(error);
    }
    if (error === undefined) for (const participant of batch) participant.announce?.();
    for (const waiter of waiters) {
      if (error === undefined) waiter.resolve();
      else waiter.reject(error);
    }
  }

  settled(): Promise<void> {
    this.ask();
    return new Promise((resolve, reject) => this.waiters.push({ resolve, reject }));
  }

  // ---- of a batch ----

  voidNotes(key: string): void {
    this.dropNotes(key);
  }

  note(key: string, bytes: Buffer): void {
    const notes = this.notes.get(key);
    if (notes === undefined) this.notes.set(key, [Buffer.from(bytes)]);
    else notes.push(Buffer.from(bytes));
  }

  write(): void {
    throw new Error('there is no disk');
  }

  cut(): void {
    throw new Error('there is no disk');
  }

  replace(): void {
    throw new Error('there is no disk');
  }

  // ---- files ----

  file(): CommitFile {
    throw new Error('there is no disk');
  }

  async retire(): Promise<void> {}

  remove(_paths: readonly string[], leave: Leave): Promise<void> {
    return leave(() => {});
  }

  makeDirectory(): Promise<boolean> {
    throw new Error('there is no disk');
  }

  takeNotes(key: string): readonly Buffer[] {
    return this.notes.get(key) ?? [];
  }

  dropNotes(key: string): void {
    this.notes.delete(key);
  }

  async close(): Promise<void> {
    if (this.enlisted.size > 0) await this.settled();
  }
}
