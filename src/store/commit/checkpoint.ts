/**
 * Checkpoints: the files are synced, and then a batch of the journal says that earlier batches are not needed any more.
 * This happens at intervals, and when the journal has become large. In interval mode files are synced once per
 * interval; if the journal becomes large before that, it is enough that the files are written.
 */

import { mapConcurrently } from '../../base/concurrently.ts';
import { fileErrorText } from '../../base/error-text.ts';
import { InvariantError, invariant } from '../../base/invariant.ts';
import type { Timer, Timers } from '../../platform/clock.ts';
import type { Logger } from '../../platform/logger.ts';
import type { FileAccess } from './file-access.ts';
import { syncFiles } from './file-syncs.ts';
import type { FileTable } from './file-table.ts';
import type { Journal } from './journal.ts';
import type { JournaledFile } from './journaled-file.ts';
import { SyncPace } from './sync-pace.ts';
import { isOutOfSpace } from './write-all.ts';

/** Some threads do them: there should always be one that waits for its turn. */
const closingSyncs = 32;
const retryDelayMs = 500;
/**
 * A file costs a checkpoint the same however little was written to it. So after one with many files, the next waits longer, but
 * only until there are as many as a start after a crash can write again in a few seconds.
 */
const fileCounts = { perDelay: 100, delaysMax: 4, touchedMax: 8192 } as const;
const syncsPerFolder = 6;

export interface CheckpointRules {
  readonly journalBytesMax: number;
  readonly delayMs: number;
}

/** The committer, as checkpoints see it. */
export interface CheckpointHost {
  readonly mode: 'always' | 'interval';
  /** The last batch whose bytes lie over their files. */
  readonly applied: number;
  /** Another batch has to come, whether or not there is something for it. */
  readonly mustGoOn: boolean;
  settled(): Promise<void>;
  /** Makes durable the entries of directories that owners made. */
  syncDirectories(): Promise<void>;
}

export interface CheckpointParts {
  readonly host: CheckpointHost;
  readonly access: FileAccess;
  readonly files: FileTable;
  readonly journal: Journal;
  readonly timers: Timers;
  readonly logger: Logger;
  readonly rules: CheckpointRules;
}

export class Checkpoints {
  /** Batches below need not be kept once a batch says so. */
  base: number;
  error: string | undefined;
  cause: NodeJS.ErrnoException | undefined;
  private readonly parts: CheckpointParts;
  private timer: Timer | undefined;
  private running: Promise<void> | undefined;
  /** Of interval mode: the journal is full, and its files are written. */
  private turning: Promise<void> | undefined;
  private pace: SyncPace | undefined;
  private closed = false;
  private timerMs = 0;
  private delays = 1;
  private syncs = 0;
  private readonly admitted: (() => void)[] = [];

  constructor(parts: CheckpointParts) {
    this.parts = parts;
    this.base = parts.journal.base;
    parts.access.onSynced = () => ++this.syncs % syncsPerFolder === 0 && this.admitted.shift()?.();
  }

  /**
   * While checkpoints are behind, new folders are made only as fast as files are synced. Otherwise that work would pile up for
   * minutes, and a start after a crash would have to do it first.
   */
  admitFolder(): Promise<void> | undefined {
    if (this.running === undefined || this.parts.files.touchedCount < fileCounts.touchedMax / 2)
      return undefined;
    this.pace?.hurry();
    return new Promise((resolve) => this.admitted.push(resolve));
  }

  /** Something was written. */
  soon(): void {
    const { host, journal, rules } = this.parts;
    if (journal.liveBytes > rules.journalBytesMax) {
      if (host.mode === 'interval') this.turnOver();
      else if (this.error === undefined) {
        void this.run();
        return;
      }
    }
    const isCrowded = this.parts.files.touchedCount >= fileCounts.touchedMax;
    if (isCrowded && this.error === undefined) void this.run();
    this.later(host.mode === 'always' ? rules.delayMs * this.delays : rules.delayMs);
  }

  /** A batch has ended, perhaps without writing to any file. */
  onBatch(): void {
    if (this.parts.journal.awaitsCheckpoint) this.later(retryDelayMs);
  }

  private later(delayMs: number): void {
    if ((this.timer !== undefined && this.timerMs <= delayMs) || this.closed) return;
    this.timer?.clear();
    this.timerMs = delayMs;
    this.timer = this.parts.timers.after(delayMs, () => {
      this.timer = undefined;
      void this.run(this.error !== undefined || this.parts.journal.awaitsCheckpoint);
    });
  }

  /** Syncs what batches have written so far and voids them. Does not reject: `problem` tells. */
  run(isUrgent = true): Promise<void> {
    if (this.turning !== undefined) return this.turning.then(() => this.run(isUrgent));
    this.running ??= this.runNow().finally(() => {
      this.running = undefined;
      for (const admit of this.admitted.splice(0)) admit();
      // The timer for these may have run out meanwhile.
      if (this.parts.files.touchedCount > 0 && this.timer === undefined)
        this.later(this.parts.rules.delayMs);
    });
    if (isUrgent) this.pace?.hurry();
    return this.running;
  }

  private async runNow(): Promise<void> {
    const { host, access, files } = this.parts;
    this.timer?.clear();
    this.timer = undefined;
    const through = host.applied;
    const batch = files.takeTouched();
    this.pace = new SyncPace(this.parts.timers);
    this.delays = Math.min(fileCounts.delaysMax, Math.max(1, batch.length / fileCounts.perDelay));
    const grown = host.syncDirectories().then(
      () => undefined,
      (error: Error) => error,
    );
    const failed =
      (await syncFiles(access, batch, this.closed ? closingSyncs : 1, this.pace)) ?? (await grown);
    if (failed !== undefined) {
      this.failed(failed, batch);
      return;
    }
    if (!this.filesHave(through, 'synced')) return;
    this.error = undefined;
    this.cause = undefined;
    await this.voidThrough(through);
  }

  private turnOver(): void {
    this.pace?.hurry();
    // A sync that failed makes the next one write files anew, which the journal has to outlive.
    if (this.running !== undefined || this.error !== undefined) return;
    this.turning ??= this.turnOverNow().finally(() => {
      this.turning = undefined;
    });
  }

  private async turnOverNow(): Promise<void> {
    const { host, files } = this.parts;
    const through = host.applied;
    try {
      await mapConcurrently(files.unwritten(), 1, (file) => file.drain());
    } catch {
      // The flusher meets the same, tells, and tries again.
      return;
    }
    if (this.filesHave(through, 'written')) await this.voidThrough(through);
  }

  /**
   * Asserts, from what the files have recorded themselves, that the lists of the file table have left none of them out.
   * Otherwise the journal keeps the batches, and the next checkpoint includes those files.
   */
  private filesHave(through: number, how: 'synced' | 'written'): boolean {
    const behind: JournaledFile[] = [];
    for (const [file, since] of this.parts.access.unsyncedSince) {
      if ((how === 'synced' ? since : file.unwrittenSince) <= through) behind.push(file);
    }
    if (behind.length === 0) return true;
    this.failed(
      new InvariantError('the journal is cut only where its files have everything'),
      behind,
    );
    return false;
  }

  private async voidThrough(sequence: number): Promise<void> {
    const { host } = this.parts;
    invariant(sequence <= host.applied, 'a checkpoint voids only batches that the files have');
    if (sequence < this.base && !host.mustGoOn) return;
    this.base = Math.max(this.base, sequence + 1);
    // On a full disk what is void takes room that others wait for.
    await host.settled().catch(() => this.later(retryDelayMs));
  }

  private failed(error: NodeJS.ErrnoException, batch: readonly JournaledFile[]): void {
    const text = `a file cannot be synced: ${fileErrorText(error)}`;
    // Each try may name another file.
    if (this.error === undefined || this.cause?.code !== error.code)
      this.parts.logger.error(`JetStream store: ${text}`);
    this.error = text;
    this.cause = error;
    for (const file of batch) this.parts.files.touch(file);
    if (isOutOfSpace(error)) this.later(retryDelayMs);
    else this.soon();
  }

  /** Resolves when those that have begun are over. */
  async rest(): Promise<void> {
    this.pace?.hurry();
    await Promise.all([this.running, this.turning]);
  }

  /** No timer runs any more, and all threads may sync. */
  close(): void {
    this.closed = true;
    this.pace?.hurry();
    this.parts.access.gate.widen(closingSyncs);
    this.timer?.clear();
    this.timer = undefined;
  }
}
