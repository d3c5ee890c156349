/**
 * The committer: collects a batch at the end of the turn, and makes it durable. There is one batch at a time.
 *
 * **always.** A batch is one append to the journal and one sync. Then its bytes are visible to readers as if they were
 * in their files already (journaled-file.ts), and every participant is notified. A moment later they are written to
 * the files, without a sync. A checkpoint (checkpoint.ts) syncs the files; until then the journal has everything.
 *
 * **interval.** The same without the sync: a batch is complete when the journal is written. Files are synced once per
 * interval; if the journal becomes large before that, it is enough that they are written. For 100 streams that are
 * written to in turn, one journal write gives 40 % more messages a second than a write to each file would.
 *
 * **Errors.** If the append fails, nothing of the batch has happened, and all participants get `onFailed`. If a file
 * cannot be written after its batch was committed, its bytes stay in memory and in the journal, and the write is tried
 * again. When more than `backlogMaxBytes` wait like this, new batches fail. `error` describes the error as long as it
 * lasts.
 *
 * **Waiting.** Each of these may wait for those before it in the list, and for no other. So they cannot block each
 * other:
 *
 * 1. the disk
 * 2. steps on a file: one write or sync
 * 3. removals, which wait for steps that have begun and for earlier removals (file-table.ts)
 * 4. writes and syncs of files, which wait for a removal to end
 * 5. the flusher (flusher.ts)
 * 6. batches, which wait for the flusher when too many bytes wait for their files
 * 7. checkpoints (checkpoint.ts), and owners that wait for a batch because they replace or remove a file
 * 8. a wipe of the journal after an erasure
 * 9. the end of the committer
 */

import { fileErrorText } from '../../base/error-text.ts';
import { invariant } from '../../base/invariant.ts';
import type { Chore } from '../../platform/chore.ts';
import type { Clock, Scheduler, Timers } from '../../platform/clock.ts';
import type { Disk } from '../../platform/disk.ts';
import type { Logger } from '../../platform/logger.ts';
import type { CommitFile, CommitParticipant, Committer, Leave } from '../committer.ts';
import { BatchWriter } from './batch-writer.ts';
import { type CheckpointHost, type CheckpointRules, Checkpoints } from './checkpoint.ts';
import { GatheredBatch } from './commit-batch.ts';
import type { FileAccess } from './file-access.ts';
import { syncFile } from './file-syncs.ts';
import { FileTable } from './file-table.ts';
import { Flusher } from './flusher.ts';
import type { Journal } from './journal.ts';
import type { JournalEntry } from './journal-format.ts';
import type { JournaledFile } from './journaled-file.ts';
import { LargeAppends } from './large-appends.ts';
import { NewDirectories } from './new-directories.ts';
import { Notes } from './notes.ts';
import { Retirements } from './retirements.ts';
import { wholeDisk } from './whole-disk.ts';
import { wipeChore } from './wipe-chore.ts';
import { isOutOfSpace } from './write-all.ts';

/** The number of batches that are still committed for participants that keep writing while the committer closes. */
const lastBatchesMax = 20;
const lastCheckpointsMax = 5;
/** In interval mode, batches up to this size are written at once. */
const promptBytesMax = 128 << 10;

/** With this much, half of a fast batch's window is written while the other half comes in, for 9 % more messages a second. */
const muchBytes = 16 << 10;
const muchParticipants = 8;

function isMuch(participants: ReadonlySet<CommitParticipant>): boolean {
  if (participants.size > muchParticipants) return true;
  let bytes = 0;
  for (const { waitingBytes = 0 } of participants) bytes += waitingBytes;
  return bytes >= muchBytes;
}

export interface BatchCommitterParts {
  readonly mode: 'always' | 'interval';
  readonly access: FileAccess;
  readonly journal: Journal;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
  readonly notes: ReadonlyMap<string, readonly Buffer[]>;
  /** The journal entries of files that could not be written because the disk was full, by path. */
  readonly refused: ReadonlyMap<string, readonly JournalEntry[]>;
  readonly afterCrash: boolean;
  readonly isResumed: boolean;
  readonly checkpoint: CheckpointRules;
  /** Appends of at least this size go to their file at once. */
  readonly largeAppendBytes: number;
  readonly onJournalRemoved: () => Promise<void>;
}

interface Waiter {
  resolve(): void;
  reject(error: Error): void;
}

export class BatchCommitter implements Committer, CheckpointHost {
  readonly mode: 'always' | 'interval';
  readonly afterCrash: boolean;
  readonly isResumed: boolean;
  readonly disk: Disk;
  private readonly access: FileAccess;
  private readonly journal: Journal;
  private readonly scheduler: Scheduler;
  private readonly files: FileTable;
  private readonly flusher: Flusher;
  private readonly large: LargeAppends;
  private readonly writer: BatchWriter;
  private readonly notes: Notes;
  private readonly checkpoints: Checkpoints;
  private readonly wipes: Chore;
  private readonly onJournalRemoved: () => Promise<void>;
  private readonly enlisted = new Set<CommitParticipant>();
  private readonly enlistedLater = new Set<CommitParticipant>();
  private readonly retirements = new Retirements();
  private readonly directories: NewDirectories;
  private waiters: Waiter[] = [];
  private scheduled = false;
  private underWay = false;
  private batchBytes = 0;

  constructor(parts: BatchCommitterParts) {
    this.mode = parts.mode;
    this.afterCrash = parts.afterCrash;
    this.isResumed = parts.isResumed;
    this.onJournalRemoved = parts.onJournalRemoved;
    this.access = parts.access;
    this.journal = parts.journal;
    this.scheduler = parts.scheduler;
    this.files = new FileTable(parts.access);
    this.directories = new NewDirectories(parts.access, parts.afterCrash);
    this.disk = wholeDisk(parts.access.disk, parts.access.directory, this.files);
    this.flusher = new Flusher(this.files, this.access, parts.timers, parts.logger, () =>
      this.journal.giveBack(),
    );
    this.access.entriesOf = (path) => this.journal.entriesOf(path, this.applied);
    this.large = new LargeAppends({
      files: this.files,
      journal: this.journal,
      bytesMin: parts.largeAppendBytes,
      synced: this.mode === 'always',
    });
    this.access.onExpected = (file, bytes) => void this.large.expect(file, bytes);
    this.notes = new Notes(parts.notes);
    this.writer = new BatchWriter({
      access: this.access,
      mode: this.mode,
      files: this.files,
      journal: this.journal,
      large: this.large,
      logger: parts.logger,
      onWritten: () => {
        this.flusher.soon();
        this.checkpoints.soon();
      },
    });
    this.checkpoints = new Checkpoints({
      host: this,
      access: this.access,
      files: this.files,
      journal: this.journal,
      timers: parts.timers,
      logger: parts.logger,
      rules: parts.checkpoint,
    });
    this.wipes = wipeChore(parts, 'the journal', () => this.wipe());
    if (parts.refused.size > 0) this.writer.addRefused(parts.refused);
    // The last server may not have lived to do it. Otherwise a start deletes the old segments.
    if (parts.isResumed) this.wipeSoon();
  }

  // ---- what participants call ----

  enlist(participant: CommitParticipant): void {
    if (this.enlisted.has(participant)) return;
    this.enlisted.add(participant);
    this.schedule();
  }

  enlistLater(participant: CommitParticipant): void {
    this.enlistedLater.add(participant);
  }

  file(path: string): CommitFile {
    return this.files.of(path);
  }

  takeNotes(key: string): readonly Buffer[] {
    return this.notes.of(key);
  }

  dropNotes(key: string): void {
    this.notes.drop(key);
  }

  settled(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.waiters.push({ resolve, reject });
      this.schedule();
    });
  }

  async syncAll(): Promise<void> {
    await this.settled();
    if (this.mode === 'always') return;
    // A checkpoint that is under way does not cover the last batches.
    await this.checkpoints.rest();
    await this.checkpoints.run();
    if (this.checkpoints.error !== undefined) throw new Error(this.checkpoints.error);
    await this.journal.sync();
  }

  wipeSoon(): void {
    this.wipes.wake();
  }

  private async wipe(): Promise<boolean> {
    // The batch under way may have the message.
    await this.settled();
    return this.journal.wipe(() => this.checkpoints.run(false));
  }

  async retire(path: string): Promise<void> {
    const file = this.files.of(path);
    let done = false;
    while (!done) {
      await this.settle(file);
      // The batch that says so syncs everything: less is left to it.
      if (this.mode === 'interval') await this.journal.sync();
      const told = this.retirements.add(file);
      this.schedule();
      done = await told;
    }
  }

  /** The file has what was committed, as durably as the mode promises. */
  private async settle(file: JournaledFile): Promise<void> {
    if (this.mode === 'always') return syncFile(this.access, file);
    while (!file.written) await file.drain();
  }

  private isSettled(file: JournaledFile): boolean {
    if (this.large.hasTail(file)) return false;
    return this.mode === 'always' ? !file.dirty : file.written;
  }

  async remove(paths: readonly string[], leave: Leave): Promise<void> {
    const gone = await this.files.part(paths, leave);
    for (const path of gone) this.notes.dropTree(path);
    this.retirements.gone(gone);
    // On a full disk the journal may have room again as well.
    if (this.refusal !== undefined) void this.checkpoints.run();
    // The files are removed, whether or not the journal can record that now.
    await this.settled().catch(() => {});
  }

  syncLater(path: string): void {
    this.directories.changed(path);
  }

  async makeDirectory(path: string): Promise<boolean> {
    const admitted = this.checkpoints.admitFolder();
    if (admitted !== undefined) await admitted;
    while (this.retirements.owes(path)) await this.settled();
    return this.directories.make(path);
  }

  get pendingBytes(): number {
    return this.batchBytes + this.access.unwrittenBytes;
  }

  get refusal(): Error | undefined {
    return this.flusher.refusal ?? this.journal.refusal;
  }

  get error(): string | undefined {
    const { writer, flusher, checkpoints } = this;
    if (writer.error !== undefined) return writer.error;
    return flusher.error === undefined ? checkpoints.error : fileErrorText(flusher.error);
  }

  get isOutOfSpace(): boolean {
    const cause = this.writer.cause ?? this.flusher.error ?? this.checkpoints.cause;
    return cause !== undefined && isOutOfSpace(cause);
  }

  // ---- batches ----

  private schedule(): void {
    if (this.scheduled || this.underWay) return;
    this.scheduled = true;
    this.scheduler.endOfTurn(this.onTurnEnd);
  }

  private readonly onTurnEnd = (): void => {
    this.scheduled = false;
    this.form();
  };

  private form(): void {
    invariant(!this.underWay, 'only one batch is under way at a time');
    // A participant may leave something for the next batch while it is collected, and enlist again.
    this.underWay = true;
    const participants = [...this.enlisted];
    const waiters = this.waiters;
    this.waiters = [];
    this.enlisted.clear();
    const batch = new GatheredBatch(this.files);
    const retires = this.retirements.collect(batch, (file) => this.isSettled(file));
    const base = this.addOwn(batch);
    for (const participant of participants) participant.collect(batch);
    if (this.enlistedLater.size > 0 && batch.entries.length + waiters.length > 0)
      this.collectLater(batch, participants);
    const nothing = batch.entries.length === 0 && base === this.journal.base && !this.mustGoOn;
    const mayWait = waiters.length > 0 || retires;
    if ((nothing && !retires) || (!mayWait && this.commitNow(batch, base))) {
      for (const participant of participants) participant.onCommitted();
      this.underWay = false;
      if (this.isWanted) this.schedule();
      for (const participant of participants) participant.announce?.();
      for (const waiter of waiters) waiter.resolve();
      return;
    }
    this.batchBytes = batch.bytes;
    void this.run(batch, base, participants, waiters);
  }

  /** A batch is durable as a whole, so nothing that was staged after their bytes is durable before them. */
  private collectLater(batch: GatheredBatch, participants: CommitParticipant[]): void {
    // Streams can be deleted while a full disk refuses their logs.
    const takesFailed = participants.some(({ isIndependent }) => isIndependent !== true);
    for (const participant of participants) this.enlistedLater.delete(participant);
    for (const participant of [...this.enlistedLater]) {
      if (participant.error !== undefined && !takesFailed) continue;
      this.enlistedLater.delete(participant);
      participant.collect(batch);
      participants.push(participant);
    }
  }

  /**
   * Commits a small batch in the turn that formed it. In interval mode, a publisher that awaits each acknowledgement gets it
   * after 226 µs, for 191 µs of CPU; through another thread it takes 319 µs and 244 µs. A sync is never done here, because it
   * would block the event loop for as long as the disk takes.
   */
  private commitNow(batch: GatheredBatch, base: number): boolean {
    if (this.mode === 'always' || base > this.journal.base || batch.bytes > promptBytesMax)
      return false;
    if (this.mustGoOn || !this.flusher.hasCapacity || !this.writer.writeNow(batch)) return false;
    this.notes.committed(batch);
    return true;
  }

  /** Adds the committer's own records; returns the base that the batch will carry. */
  private addOwn(batch: GatheredBatch): number {
    const { base } = this.checkpoints;
    invariant(base >= this.journal.base, 'a batch that is void never counts again');
    this.notes.collectDrops(batch);
    if (base > this.journal.base) this.notes.carry(batch);
    return base;
  }

  /** Starts the write at once if possible, because the caller then spends 0.3 ms or more on sending acknowledgements. */
  private async run(
    batch: GatheredBatch,
    base: number,
    participants: readonly CommitParticipant[],
    waiters: readonly Waiter[],
  ): Promise<void> {
    try {
      if (!this.flusher.hasCapacity) await this.flusher.makeRoom(batch.bytes);
      if (this.mode === 'always' && !this.directories.areSynced) await this.directories.sync();
      await this.writer.write(batch, base);
    } catch (error) {
      if (this.mustGoOn) this.checkpoints.soon();
      this.notes.failed();
      for (const participant of participants) participant.onFailed(error as Error);
      this.retirements.tell(error as Error);
      this.goOn();
      for (const waiter of waiters) waiter.reject(error as Error);
      return;
    }
    this.notes.committed(batch);
    this.retirements.committed();
    this.checkpoints.onBatch();
    for (const participant of participants) participant.onCommitted();
    this.retirements.tell();
    this.goOn();
    for (const participant of participants) participant.announce?.();
    for (const waiter of waiters) waiter.resolve();
  }

  /** The batch has ended. The next one begins at once when much waits for it, else at the end of the turn. */
  private goOn(): void {
    this.underWay = false;
    this.batchBytes = 0;
    if (isMuch(this.enlisted)) this.form();
    else if (this.isWanted) this.schedule();
  }

  private get isWanted(): boolean {
    return this.enlisted.size + this.waiters.length > 0 || this.retirements.isAsked;
  }

  // ---- for checkpoints ----

  get applied(): number {
    return this.access.applied;
  }

  get mustGoOn(): boolean {
    return this.writer.mustGoOn;
  }

  syncDirectories(): Promise<void> {
    return this.directories.sync();
  }

  // ---- end ----

  async close(): Promise<void> {
    const { checkpoints } = this;
    checkpoints.close();
    await this.wipes.stop();
    await this.files.parted();
    for (let i = 0; i < lastBatchesMax && (this.isWanted || this.underWay); i++) {
      await this.settled().catch(() => {});
    }
    await checkpoints.rest();
    // Repeat the checkpoint a few times if participants keep writing meanwhile.
    for (let i = 0; i < lastCheckpointsMax && (i === 0 || !this.writer.isVoid); i++)
      await checkpoints.run();
    await this.flusher.stop();
    const isEmpty = this.writer.isVoid && this.error === undefined && this.notes.areDispensable;
    try {
      await this.journal.end(isEmpty);
      if (isEmpty) await this.onJournalRemoved();
    } finally {
      await this.access.open.closeAll();
    }
  }
}
