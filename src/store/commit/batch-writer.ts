/**
 * Writes a batch: large pieces to their files, the rest to the journal. Afterwards readers see all of it.
 */

import { fileErrorText } from '../../base/error-text.ts';
import { invariant } from '../../base/invariant.ts';
import type { Logger } from '../../platform/logger.ts';
import type { GatheredBatch } from './commit-batch.ts';
import type { FileAccess } from './file-access.ts';
import type { FileTable } from './file-table.ts';
import type { Durable, Journal } from './journal.ts';
import { entryKinds, type JournalEntry } from './journal-format.ts';
import type { JournaledFile } from './journaled-file.ts';
import type { LargeAppends } from './large-appends.ts';
import { endOf } from './replay.ts';

export interface BatchWriterParts {
  readonly mode: 'always' | 'interval';
  readonly access: Pick<FileAccess, 'applied'>;
  readonly files: FileTable;
  readonly journal: Journal;
  readonly large: LargeAppends;
  readonly logger: Logger;
  /** Files have something to write. */
  onWritten(): void;
}

export class BatchWriter {
  /** Why the last batch was not written. */
  cause: NodeJS.ErrnoException | undefined;
  /** The last batch that wrote to files by way of the journal. */
  private lastWrites = 0;
  private readonly parts: BatchWriterParts;

  constructor(parts: BatchWriterParts) {
    this.parts = parts;
    parts.access.applied = parts.journal.sequence - 1;
  }

  get error(): string | undefined {
    return this.cause && `the journal cannot be written: ${fileErrorText(this.cause)}`;
  }

  /** Another batch has to come: a file has something of one that failed. */
  get mustGoOn(): boolean {
    return this.parts.large.hasTails;
  }

  /** Nothing of the journal is needed for the files. */
  get isVoid(): boolean {
    return this.lastWrites < this.parts.journal.base && !this.mustGoOn;
  }

  /** Writes the batch at once, without a sync. Returns false if that is not possible. */
  writeNow(batch: GatheredBatch): boolean {
    if (!this.parts.journal.appendNow(batch.entries)) return false;
    this.layOver(batch);
    return true;
  }

  /** Batches below `base` are void with it. Rejects when it did not happen, and will not. */
  async write(batch: GatheredBatch, base: number): Promise<void> {
    const { large, journal } = this.parts;
    let rest = batch;
    try {
      if (large.concerns(batch)) rest = await large.place(batch);
      await journal.append(rest.entries, base, this.durabilityOf(rest.entries, base));
    } catch (error) {
      this.onFailed(error as NodeJS.ErrnoException);
      throw error;
    }
    this.cause = undefined;
    this.layOver(rest, rest !== batch);
  }

  private onFailed(cause: NodeJS.ErrnoException): void {
    const isKnown = this.cause !== undefined && this.cause.code === cause.code;
    this.cause = cause;
    // Each try may name another segment.
    if (!isKnown) this.parts.logger.error(`JetStream store: ${this.error}`);
    this.parts.large.failed();
  }

  private layOver({ entries, files }: GatheredBatch, isPlaced = false): void {
    const { access, journal, large } = this.parts;
    const sequence = journal.sequence - 1;
    invariant(sequence > access.applied, 'readers see a batch only after the journal has it');
    access.applied = sequence;
    large.committed(sequence);
    let hasWrites = isPlaced;
    for (let i = 0; i < entries.length; i++) {
      const file = files[i];
      if (file === undefined) continue;
      this.addToFile(file, entries[i]!);
      hasWrites = true;
    }
    if (hasWrites) this.noteWrites();
  }

  private addToFile(file: JournaledFile, { kind, position, bytes }: JournalEntry): void {
    if (kind === entryKinds.replace) file.addReplace(bytes);
    else if (kind === entryKinds.extent) file.cut(position);
    else file.addWrite(position, bytes);
    this.parts.files.touch(file);
  }

  private noteWrites(): void {
    this.lastWrites = this.parts.access.applied;
    this.parts.onWritten();
  }

  /** Who replaces or removes files next relies on the journal not to do anything of before again. */
  private durabilityOf(entries: readonly JournalEntry[], base: number): Durable {
    const { mode, journal } = this.parts;
    if (mode === 'always') return 'group';
    const retires = ({ kind }: JournalEntry) =>
      kind === entryKinds.retire || kind === entryKinds.retireTree;
    if (entries.some(retires)) return 'everything';
    return base > journal.base ? 'group' : 'nothing';
  }

  /** What files had no room for, of batches that an earlier server wrote: as if these had ended just now. */
  addRefused(refused: ReadonlyMap<string, readonly JournalEntry[]>): void {
    for (const [path, entries] of refused) {
      const file = this.parts.files.of(path);
      for (const entry of entries)
        if (entry.kind !== entryKinds.extent) this.addToFile(file, entry);
      const end = endOf(entries);
      if (end !== undefined) file.cut(end);
      this.parts.files.touch(file);
    }
    this.noteWrites();
  }
}
