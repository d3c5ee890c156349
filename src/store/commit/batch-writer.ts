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

  get applied(): number {
    return this.parts.access.applied;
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
    const { large } = this.parts;
    let rest = batch;
    try {
      if (large.concerns(batch)) rest = await large.place(batch);
      await this.append(rest, base);
    } catch (error) {
      large.failed();
      throw error;
    }
    this.layOver(rest, rest !== batch);
  }

  private layOver(batch: GatheredBatch, placed = false): void {
    const { journal, large } = this.parts;
    invariant(
      journal.sequence - 1 > this.applied,
      'readers see a batch only after the journal has it',
    );
    this.parts.access.applied = journal.sequence - 1;
    large.committed(this.applied);
    if (this.addToFiles(batch) || placed) this.noteWrites();
  }

  private noteWrites(): void {
    this.lastWrites = this.applied;
    this.parts.onWritten();
  }

  private async append({ entries }: GatheredBatch, base: number): Promise<void> {
    try {
      await this.parts.journal.append(entries, base, this.durabilityOf(entries, base));
      this.cause = undefined;
    } catch (error) {
      const cause = error as NodeJS.ErrnoException;
      const isKnown = this.cause !== undefined && this.cause.code === cause.code;
      this.cause = cause;
      // Each try may name another segment.
      if (!isKnown) this.parts.logger.error(`JetStream store: ${this.error}`);
      throw error;
    }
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

  /** False: it has nothing for files. */
  private addToFiles(batch: GatheredBatch): boolean {
    let has = false;
    batch.entries.forEach(({ kind, position, bytes }, i) => {
      const file = batch.files[i];
      if (file === undefined) return;
      if (kind === entryKinds.replace) file.addReplace(bytes);
      else if (kind === entryKinds.extent) file.cut(position);
      else file.addWrite(position, bytes);
      this.parts.files.touch(file);
      has = true;
    });
    return has;
  }

  /** What files had no room for, of batches that an earlier server wrote: as if these had ended just now. */
  addRefused(refused: ReadonlyMap<string, readonly JournalEntry[]>): void {
    for (const [path, entries] of refused) {
      const file = this.parts.files.of(path);
      for (const { kind, position, bytes } of entries) {
        if (kind === entryKinds.replace) file.addReplace(bytes);
        else if (kind === entryKinds.write) file.addWrite(position, bytes);
      }
      const end = endOf(entries);
      if (end !== undefined) file.cut(end);
      this.parts.files.touch(file);
    }
    this.noteWrites();
  }
}
