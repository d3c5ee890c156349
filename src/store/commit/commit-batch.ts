import type { CommitBatch, CommitFile } from '../committer.ts';
import type { FileTable } from './file-table.ts';
import { entryHeadBytes, entryKinds, type JournalEntry, noBytes } from './journal-format.ts';
import type { JournaledFile } from './journaled-file.ts';

/** What a batch gathers: the entries of the journal, and the files that they are about. */
export class GatheredBatch implements CommitBatch {
  readonly entries: JournalEntry[] = [];
  /** Beside each entry; undefined for notes and the like. */
  readonly files: (JournaledFile | undefined)[] = [];
  /** About the length of the entries. */
  bytes = 0;
  private readonly table: Pick<FileTable, 'of'>;

  constructor(table: Pick<FileTable, 'of'>) {
    this.table = table;
  }

  write(file: CommitFile, position: number, bytes: Buffer): void {
    this.add({ kind: entryKinds.write, path: file.path, position, bytes }, file as JournaledFile);
  }

  cut(file: CommitFile, end: number): void {
    const entry = { kind: entryKinds.extent, path: file.path, position: end, bytes: noBytes };
    this.add(entry, file as JournaledFile);
  }

  replace(path: string, bytes: Buffer): void {
    this.add({ kind: entryKinds.replace, path, position: 0, bytes }, this.table.of(path));
  }

  note(key: string, bytes: Buffer): void {
    this.add({ kind: entryKinds.note, path: key, position: 0, bytes }, undefined);
  }

  voidNotes(key: string): void {
    this.mark(entryKinds.dropNotes, key);
  }

  /** What a file has behind `end` does not count. */
  extent(path: string, end: number): void {
    this.add({ kind: entryKinds.extent, path, position: end, bytes: noBytes }, undefined);
  }

  /** A record without bytes. */
  mark(kind: number, path: string): void {
    this.add({ kind, path, position: 0, bytes: noBytes }, undefined);
  }

  add(entry: JournalEntry, file: JournaledFile | undefined): void {
    // It was removed: who wrote to it did not know yet.
    if (file?.gone === true) return;
    this.entries.push(entry);
    this.files.push(file);
    this.bytes += entryHeadBytes + entry.path.length + entry.bytes.length;
  }
}
