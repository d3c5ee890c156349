/**
 * Writes committed bytes from memory to their files, without a sync: a moment after the commit, or earlier when there
 * are many. If a file cannot be written, it is tried again later; the journal has the bytes meanwhile. `error` is the
 * result of the last attempt.
 *
 * A write that failed is never tried again in the same turn of the event loop.
 */
import { fileErrorText } from '../../base/error-text.ts';
import { budgeted } from '../../base/memory-budget.ts';
import type { Timer, Timers } from '../../platform/clock.ts';
import type { Logger } from '../../platform/logger.ts';
import { manyFiles } from './each-file.ts';
import type { FileAccess } from './file-access.ts';
import type { FileTable } from './file-table.ts';
import { smallBatchBytes } from './journal.ts';
import type { JournaledFile } from './journaled-file.ts';
import { isOutOfSpace } from './write-all.ts';

/** Bytes that wait for their files while these refuse them; with more, large batches fail. */
export const backlogMaxBytes = 4 << 20;
/** Small ones do with so much: what makes room is among them, and what tells that messages were processed. */
const smallBacklogMaxBytes = 2 * backlogMaxBytes;
/** Bytes that wait for files that take them, but slowly; with more, batches wait. */
const unwrittenMaxBytes = 64 << 20;
const flushBytes = 256 << 10;
const flushDelayMs = 20;
const retryDelayMs = 250;
const writersMax = 2;
const smallWrites = { files: 8, bytes: 4 << 10 } as const;

export class Flusher {
  error: NodeJS.ErrnoException | undefined;
  private readonly files: FileTable;
  private readonly access: Pick<FileAccess, 'unwrittenBytes'>;
  private readonly timers: Timers;
  private readonly logger: Logger;
  /** The disk is full: what is not needed can go. */
  private readonly onFull: () => void;
  private timer: Timer | undefined;
  private flushing: Promise<void> | undefined;
  private stopped = false;

  constructor(
    files: FileTable,
    access: FileAccess,
    timers: Timers,
    logger: Logger,
    onFull: () => void,
  ) {
    this.onFull = onFull;
    this.files = files;
    this.access = access;
    this.timers = timers;
    this.logger = logger;
  }

  /** Nothing has to wait for the files. */
  get hasCapacity(): boolean {
    return this.error === undefined && this.access.unwrittenBytes <= budgeted(unwrittenMaxBytes);
  }

  /** Why nothing that takes room should be staged: its batch would fail. */
  get refusal(): Error | undefined {
    return this.access.unwrittenBytes > backlogMaxBytes ? this.error : undefined;
  }

  /** For a batch of so many bytes: waits while too much waits for the files. Rejects while they refuse it. */
  async makeRoom(bytes: number): Promise<void> {
    if (this.access.unwrittenBytes <= this.maxFor(bytes)) return;
    await this.flush();
    if (this.error !== undefined) throw this.error;
  }

  private maxFor(bytes: number): number {
    if (this.error === undefined) return budgeted(unwrittenMaxBytes);
    return bytes <= smallBatchBytes ? smallBacklogMaxBytes : backlogMaxBytes;
  }

  /** Something was added. */
  soon(): void {
    if (this.flushing !== undefined || this.error !== undefined) return;
    if (this.access.unwrittenBytes >= flushBytes) void this.flush();
    else this.later(flushDelayMs);
  }

  private later(delayMs: number): void {
    if (this.stopped) return;
    this.timer ??= this.timers.after(delayMs, () => {
      this.timer = undefined;
      void this.flush();
    });
  }

  /** Writes what is pending. Does not reject: `error` tells. */
  flush(): Promise<void> {
    this.flushing ??= this.flushNow().finally(() => {
      this.flushing = undefined;
    });
    return this.flushing;
  }

  /** Goes on while much came meanwhile. */
  private async flushNow(): Promise<void> {
    this.timer?.clear();
    this.timer = undefined;
    try {
      do await this.write(this.files.unwritten());
      while (this.access.unwrittenBytes >= flushBytes && this.files.hasPending);
    } catch {
      this.later(retryDelayMs);
      return;
    }
    if (this.access.unwrittenBytes > 0) this.later(flushDelayMs);
  }

  /** Writes what these files have pending. Rejects with the error. */
  private async write(files: readonly JournaledFile[]): Promise<void> {
    try {
      await this.files.drain(files, this.areManySmall(files) ? manyFiles.atOnce : writersMax);
    } catch (error) {
      this.note(error as Error);
      throw error;
    }
    if (this.error === undefined) return;
    this.logger.notice('JetStream store: files can be written again');
    this.error = undefined;
  }

  private areManySmall({ length }: readonly JournaledFile[]): boolean {
    return length > smallWrites.files && this.access.unwrittenBytes < length * smallWrites.bytes;
  }

  private note(error: NodeJS.ErrnoException): void {
    // Each try may name another file.
    if (this.error === undefined || this.error.code !== error.code) {
      this.logger.error(`JetStream store: a file cannot be written: ${fileErrorText(error)}`);
    }
    this.error = error;
    if (isOutOfSpace(error)) this.onFull();
  }

  /** No timer runs any more. */
  async stop(): Promise<void> {
    this.stopped = true;
    await this.flushing;
    this.timer?.clear();
    this.timer = undefined;
  }
}
