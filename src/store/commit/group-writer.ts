/**
 * Writes a group: large pieces to their files, the rest to the journal. Afterwards readers see all of it.
 */
import { errorText } from '../../base/error-text.ts';
import type { Logger } from '../../platform/logger.ts';
import type { GatheredGroup } from './commit-group.ts';
import type { FileTable } from './file-table.ts';
import type { Durable, Journal } from './journal.ts';
import { entryKinds, type JournalEntry } from './journal-format.ts';
import type { LargeAppends } from './large-appends.ts';
import { endOf } from './replay.ts';

export interface GroupWriterParts {
  readonly mode: 'always' | 'interval';
  readonly files: FileTable;
  readonly journal: Journal;
  readonly large: LargeAppends;
  readonly logger: Logger;
  /** Files have something to write. */
  onWritten(): void;
}

export class GroupWriter {
  /** Why the last group was not written. */
  problem: string | undefined;
  /** The last group whose bytes lie over their files. */
  applied: number;
  /** The last group that wrote to files by way of the journal. */
  private lastWrites = 0;
  private problemCode: string | undefined;
  private readonly parts: GroupWriterParts;

  constructor(parts: GroupWriterParts) {
    this.parts = parts;
    this.applied = parts.journal.sequence - 1;
  }

  /** Another group has to come: a file has something of one that failed. */
  get mustGoOn(): boolean {
    return this.parts.large.hasTails;
  }

  /** Nothing of the journal is needed for the files. */
  get isVoid(): boolean {
    return this.lastWrites < this.parts.journal.base && !this.mustGoOn;
  }

  /** On the spot; false when it cannot be. */
  writeNow(group: GatheredGroup): boolean {
    const { journal, mode } = this.parts;
    if (!journal.appendNow(group.entries, mode === 'always')) return false;
    this.layOver(group);
    return true;
  }

  /** Groups below `base` are void with it. Rejects when it did not happen, and will not. */
  async write(group: GatheredGroup, base: number): Promise<void> {
    const { large } = this.parts;
    let rest = group;
    try {
      if (large.concerns(group)) rest = await large.place(group);
      await this.append(rest, base);
    } catch (error) {
      large.failed();
      throw error;
    }
    this.layOver(rest, rest !== group);
  }

  private layOver(group: GatheredGroup, placed = false): void {
    const { journal, large } = this.parts;
    this.applied = journal.sequence - 1;
    large.committed(this.applied);
    if (this.addToFiles(group) || placed) this.noteWrites();
  }

  private noteWrites(): void {
    this.lastWrites = this.applied;
    this.parts.onWritten();
  }

  private async append({ entries }: GatheredGroup, base: number): Promise<void> {
    try {
      await this.parts.journal.append(entries, base, this.durabilityOf(entries, base));
      this.problem = undefined;
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      const isKnown = this.problem !== undefined && this.problemCode === code;
      this.problem = `the journal cannot be written: ${errorText(error)}`;
      this.problemCode = code;
      // Each try may name another segment.
      if (!isKnown) this.parts.logger.error(`JetStream store: ${this.problem}`);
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
  private addToFiles(group: GatheredGroup): boolean {
    let has = false;
    group.entries.forEach(({ kind, position, bytes }, i) => {
      const file = group.files[i];
      if (file === undefined) return;
      if (kind === entryKinds.replace) file.addReplace(bytes);
      else if (kind === entryKinds.extent) file.cut(position);
      else file.addWrite(position, bytes);
      this.parts.files.touch(file);
      has = true;
    });
    return has;
  }

  /** What files had no room for, of groups that an earlier server wrote: as if these had ended just now. */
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
