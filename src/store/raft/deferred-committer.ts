/**
 * The committer of one stream in a cluster. The data of a replicated stream is already durable in its Raft log. So its
 * store is told at once that a change is committed, and the bytes go to the server's committer later, in large pieces.
 * A crash takes the store back to a consistent earlier state, and the log brings it forward again.
 *
 * This requires that nothing overtakes the deferred bytes: a read of them waits, and so does the replacement or removal
 * of a file. While the stream is not replicated, everything is passed on at once.
 */

import { budgeted } from '../../base/memory-budget.ts';
import type { Clock, Scheduler, Timer, Timers } from '../../platform/clock.ts';
import type { CommitBatch, CommitFile, CommitParticipant, Committer, Leave } from '../committer.ts';
import { storeSizes } from '../sizes.ts';
import { type StagedWrite, StagedWrites } from './staged-writes.ts';

const deferredMsMax = 250;
/** Streams whose time ends within the same slot hand over together, and so share a sync of the journal. */
const slotMs = 100;
/** The owner waits when this many bytes are not durable. */
const backPressureBytes = 32 << 20;

interface Time {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly scheduler: Scheduler;
}

interface DeferredWrite {
  readonly file: CommitFile;
  readonly position: number;
  bytes: Buffer;
}

export class DeferredCommitter implements Committer, CommitBatch {
  readonly mode: Committer['mode'];
  readonly afterCrash: boolean;
  /** May add to what is handed over next. Files are removed or replaced only after it has been called. */
  beforeFlush: (() => void) | undefined;
  private readonly real: Committer;
  private readonly time: Time;
  private readonly writes: StagedWrites;
  private state: 'passing' | 'deferring' | 'discarding' = 'passing';
  private readonly enlisted = new Set<CommitParticipant>();
  private isScheduled = false;
  private isCommitting = false;
  private deferred: StagedWrite[] = [];
  private deferredBytes = 0;
  private lastWrite: DeferredWrite | undefined;
  /** Files with bytes that are not durable, and for each hand-over that has some, where the first of them is. */
  private readonly files = new Map<CommitFile, Map<number, number>>();
  private handOvers = 0;
  private handedBytes = 0;
  private timer: Timer | undefined;

  constructor(real: Committer, time: Time) {
    this.real = real;
    this.mode = real.mode;
    this.afterCrash = real.afterCrash;
    this.time = time;
    this.writes = new StagedWrites(real, time.timers);
  }

  /** Begins to defer writes. No participant may have anything staged. */
  defer(): void {
    this.state = 'deferring';
  }

  /** Stops deferring writes. Rejects with the error of the disk, and then keeps deferring. */
  async pass(): Promise<void> {
    while (this.enlisted.size + this.deferred.length > 0 || this.writes.isBusy)
      await this.settled();
    this.state = 'passing';
  }

  /** Called when the store is closed or about to be removed. Changes that are not on disk are left to the Raft log. */
  discard(): void {
    if (this.state !== 'passing') this.state = 'discarding';
    this.timer?.clear();
    this.deferred = [];
    this.writes.close();
    this.release(Number.POSITIVE_INFINITY);
  }

  get isDeferring(): boolean {
    return this.state !== 'passing';
  }

  get hasBackPressure(): boolean {
    return this.handedBytes > budgeted(backPressureBytes);
  }

  // ---- batches ----

  enlist(participant: CommitParticipant): void {
    if (this.state === 'passing') {
      this.real.enlist(participant);
      return;
    }
    this.enlisted.add(participant);
    if (this.isScheduled) return;
    this.isScheduled = true;
    this.time.scheduler.endOfTurn(() => {
      this.isScheduled = false;
      this.commitNow();
    });
  }

  /** Makes the staged changes visible. Returns false if there were none. */
  commitNow(): boolean {
    if (this.isCommitting || this.enlisted.size === 0) return false;
    const participants = [...this.enlisted];
    this.enlisted.clear();
    this.isCommitting = true;
    try {
      for (const participant of participants) participant.collect(this);
      for (const participant of participants) participant.onCommitted();
      for (const participant of participants) participant.announce?.();
    } finally {
      this.isCommitting = false;
    }
    if (this.deferredBytes >= budgeted(storeSizes.deferredBytes)) this.flush();
    return true;
  }

  write(file: CommitFile, position: number, bytes: Buffer): void {
    if (this.state === 'discarding') return;
    const last = this.lastWrite;
    this.deferredBytes += bytes.length;
    if (last?.file === file && continues(last, position, bytes)) {
      const length = last.bytes.length + bytes.length;
      last.bytes = Buffer.from(bytes.buffer, last.bytes.byteOffset, length);
      return;
    }
    const write = { file, position, bytes };
    this.addDeferred((batch) => batch.write(file, position, write.bytes));
    this.lastWrite = write;
    const starts = this.files.get(file) ?? new Map<number, number>();
    const number = this.handOvers + 1;
    this.files.set(file, starts.set(number, Math.min(position, starts.get(number) ?? position)));
    file.deferredBy = this;
  }

  defersBefore(file: CommitFile, end: number): boolean {
    return [...(this.files.get(file)?.values() ?? [])].some((start) => start < end);
  }

  cut(file: CommitFile, end: number): void {
    this.addDeferred((batch) => batch.cut(file, end));
  }

  replace(path: string, bytes: Buffer): void {
    this.addDeferred((batch) => batch.replace(path, bytes));
  }

  note(key: string, bytes: Buffer): void {
    this.addDeferred((batch) => batch.note(key, bytes));
  }

  voidNotes(key: string): void {
    this.addDeferred((batch) => batch.voidNotes(key));
  }

  private addDeferred(write: StagedWrite): void {
    if (this.state === 'discarding') return;
    this.deferred.push(write);
    this.lastWrite = undefined;
    if (this.timer !== undefined) return;
    const { clock, timers } = this.time;
    const earlierMs = Math.floor(clock.monotonicMs() + deferredMsMax) % slotMs;
    this.timer = timers.after(deferredMsMax - earlierMs, () => this.flush());
  }

  private flush(): void {
    this.beforeFlush?.();
    const { deferred, deferredBytes, writes } = this;
    if (deferred.length === 0) return;
    const number = ++this.handOvers;
    this.timer?.clear();
    this.timer = undefined;
    this.deferred = [];
    this.deferredBytes = 0;
    this.lastWrite = undefined;
    this.handedBytes += deferredBytes;
    for (const write of deferred) writes.add(write);
    writes.whenStored(() => {
      this.handedBytes -= deferredBytes;
      this.release(number);
    });
  }

  private release(through: number): void {
    for (const [file, starts] of this.files) {
      for (const number of starts.keys()) if (number <= through) starts.delete(number);
      if (starts.size > 0) continue;
      file.deferredBy = undefined;
      this.files.delete(file);
    }
  }

  async whenDurable(): Promise<void> {
    this.flush();
    if (this.writes.isBusy) await this.writes.settled();
  }

  async settled(): Promise<void> {
    if (this.state === 'passing') return this.real.settled();
    await new Promise<void>((resolve) => this.time.scheduler.endOfTurn(resolve));
    this.commitNow();
    return this.whenDurable();
  }

  close(): Promise<void> {
    return this.settled().finally(() => this.discard());
  }

  // ---- what is passed on ----

  async retire(path: string): Promise<void> {
    await this.whenDurable();
    await this.real.retire(path);
  }

  async remove(paths: readonly string[], leave: Leave): Promise<void> {
    await this.whenDurable();
    await this.real.remove(paths, leave);
  }

  file(path: string): CommitFile {
    return this.real.file(path);
  }

  async syncAll(): Promise<void> {
    await this.whenDurable();
    await this.real.syncAll?.();
  }

  /** The deferred bytes may have the message too, unless they are discarded. */
  wipeSoon(): void {
    this.real.wipeSoon?.();
    if (this.isDeferring) this.addDeferred(() => this.real.wipeSoon?.());
  }

  syncLater(path: string): void {
    this.real.syncLater?.(path);
  }

  makeDirectory(path: string): Promise<boolean> {
    return this.real.makeDirectory(path);
  }

  takeNotes(key: string): readonly Buffer[] {
    return this.real.takeNotes(key);
  }

  dropNotes(key: string): void {
    this.real.dropNotes(key);
  }

  get pendingBytes(): number {
    return this.real.pendingBytes + this.deferredBytes;
  }

  get refusal(): Error | undefined {
    return this.real.refusal;
  }

  get error(): string | undefined {
    return this.real.error;
  }
}

/** Whether `next` directly follows the write, both in the file and in memory. */
function continues({ position, bytes }: DeferredWrite, at: number, next: Buffer): boolean {
  const follows =
    next.buffer === bytes.buffer && next.byteOffset === bytes.byteOffset + bytes.length;
  return follows && at === position + bytes.length;
}
