/**
 * Large appends go to their file at once and are synced there, before their batch is written to the journal. The
 * journal then only says up to which position the file counts (an _extent_), so the disk writes these bytes once
 * instead of twice. With messages of 16 KiB from four publishers that gives 10 to 28 % more messages a second,
 * depending on the disk, and saves a third of the CPU time.
 *
 * Until the batch is durable, nothing behind the extent counts, and a replay cuts the file there. So the journal must
 * have an extent before the first byte is written: from an earlier batch that still counts, or from a batch of its
 * own. If a batch fails, the file is cut as well, but only after another batch has replaced the failed one, which may
 * have reached the disk. Batches that come before that repeat the extent.
 */
import { mapConcurrently } from '../../base/concurrently.ts';
import { GatheredBatch } from './commit-batch.ts';
import type { FileTable } from './file-table.ts';
import type { Journal } from './journal.ts';
import { entryKinds, type JournalEntry } from './journal-format.ts';
import type { JournaledFile } from './journaled-file.ts';

/** With less the journal costs less: in the one mode than a sync of the file, in the other than a write by another thread. */
export const largeAppendBytes = { always: 512 << 10, interval: 64 << 10 } as const;
const filesAtOnce = 3;
const noAppends: ReadonlyMap<JournaledFile, Append> = new Map();

interface Append {
  readonly position: number;
  readonly parts: Buffer[];
  end: number;
  /** All that the batch has for the file lies one behind the other. */
  joined: boolean;
  /** The file may have some of it. */
  tried: boolean;
  /** It has all, durably. */
  placed: boolean;
}

export interface LargeAppendsParts {
  readonly files: FileTable;
  readonly journal: Journal;
  /** What counts as large. */
  readonly bytesMin: number;
  /** False: written is enough. */
  readonly synced: boolean;
}

export class LargeAppends {
  private readonly files: FileTable;
  private readonly journal: Journal;
  private readonly bytesMin: number;
  private readonly synced: boolean;
  /** Of the batch under way. */
  private tried: ReadonlyMap<JournaledFile, Append> = noAppends;
  /** Files with bytes of batches that failed, and where these begin. */
  private readonly tails = new Map<JournaledFile, number>();
  /** New files: the next batch tells the journal that they are empty. */
  private expected: JournaledFile[] = [];
  /** Those of which the batch under way does. */
  private told: readonly JournaledFile[] = [];

  constructor({ files, journal, bytesMin, synced }: LargeAppendsParts) {
    this.files = files;
    this.journal = journal;
    this.bytesMin = bytesMin;
    this.synced = synced;
  }

  /** Does before what the first large append to a new file would have to wait for: 3 to 6 ms under load. */
  async expect(file: JournaledFile, bytes: number): Promise<void> {
    if (bytes < this.bytesMin) return;
    try {
      await file.prepare();
      if (file.fresh) this.expected.push(file);
      if (this.synced) await file.syncEntry();
    } catch {
      // Who writes to it meets the same.
    }
  }

  /** Whether `place` may have something to do. */
  concerns({ bytes }: GatheredBatch): boolean {
    return bytes >= this.bytesMin || this.tails.size > 0;
  }

  /**
   * Puts the large appends of a batch into their files, and returns what is left for the journal. What a file refuses is
   * left as well.
   */
  async place(batch: GatheredBatch): Promise<GatheredBatch> {
    this.tried = batch.bytes < this.bytesMin ? noAppends : this.appendsOf(batch);
    if (this.tried.size > 0) {
      // First, alone: behind what the others write it would take as long as they do.
      const unknown = [...this.tried].filter(([file]) => !this.isKnown(file));
      const announced = unknown.length === 0 || (await this.announce(unknown));
      await mapConcurrently([...this.tried], filesAtOnce, async ([file, append]) => {
        if (announced || this.isKnown(file)) await this.write(file, append);
      });
    } else if (this.tails.size === 0) return batch;
    return this.rest(batch);
  }

  /** Files that get much, one piece behind the other. */
  private appendsOf({ entries, files }: GatheredBatch): Map<JournaledFile, Append> {
    const found = new Map<JournaledFile, Append>();
    entries.forEach((entry, i) => {
      const file = files[i];
      if (file !== undefined) gatherInto(found, file, entry);
    });
    for (const [file, { position, end, joined }] of found) {
      const bytes = end - position;
      const large = joined && bytes >= this.bytesMin && this.isCheap(file, bytes);
      if (!large || !file.takesAppends || this.tails.has(file)) found.delete(file);
    }
    return found;
  }

  /** A sync takes along what came to the file by way of the journal: with that it may cost ten times what the journal does. */
  private isCheap(file: JournaledFile, bytes: number): boolean {
    return !this.synced || file.unsyncedBytes <= bytes;
  }

  /** The journal knows where it ends, whatever reached the disk. */
  private isKnown(file: JournaledFile): boolean {
    return file.end >= 0 && file.extentIn >= this.journal.doubtfulBase;
  }

  /** Tells the journal where these files end, before anything is written behind that; false when it takes nothing. */
  private async announce(appends: readonly [JournaledFile, Append][]): Promise<boolean> {
    const batch = new GatheredBatch(this.files);
    try {
      for (const [file, { position }] of appends) {
        if (file.end < 0) file.end = await file.committedSize();
        if (file.end === position) batch.extent(file.path, position);
      }
      if (batch.entries.length === 0) return true;
      const { sequence } = this.journal;
      await this.journal.append(
        batch.entries,
        this.journal.base,
        this.synced ? 'group' : 'nothing',
      );
      for (const [file, { position }] of appends) {
        if (file.end === position) file.extentIn = sequence;
      }
    } catch {
      return false;
    }
    return true;
  }

  private async write(file: JournaledFile, append: Append): Promise<void> {
    // What overwrites something is for the journal, and what is being removed.
    if (file.end !== append.position || !file.takesAppends) return;
    append.tried = true;
    try {
      await file.append(append.position, append.parts, this.synced);
      if (!this.synced) this.files.touch(file);
      append.placed = true;
    } catch {
      // The journal takes it; whoever writes it to the file then meets the error, and tells.
    }
  }

  private rest({ entries, files }: GatheredBatch): GatheredBatch {
    const rest = new GatheredBatch(this.files);
    for (const [file, end] of this.tails) {
      if (file.gone) this.tails.delete(file);
      else rest.extent(file.path, end);
    }
    this.told = this.expected.filter((file) => file.fresh && !files.includes(file));
    this.expected = [];
    for (const { path } of this.told) rest.extent(path, 0);
    const named = new Set<JournaledFile>();
    entries.forEach((entry, i) => {
      const file = files[i];
      const append = file === undefined ? undefined : this.tried.get(file);
      if (file === undefined || append?.placed !== true) rest.add(entry, file);
      else if (!named.has(file)) {
        named.add(file);
        rest.extent(file.path, append.end);
      }
    });
    return rest;
  }

  /** The batch is durable, as the `sequence` of the journal. */
  committed(sequence: number): void {
    for (const [file, { placed, end }] of this.tried) {
      if (!placed) continue;
      file.extentIn = sequence;
      file.end = end;
    }
    for (const file of this.told) {
      file.extentIn = sequence;
      file.end = 0;
    }
    this.told = [];
    for (const [file, end] of this.tails) {
      file.cut(end);
      this.files.touch(file);
    }
    this.tails.clear();
    this.tried = noAppends;
  }

  /** The batch failed: what it left in files is to go. */
  failed(): void {
    this.told = [];
    for (const [file, { position, tried }] of this.tried) {
      if (!tried) continue;
      file.end = -1;
      if (!this.tails.has(file)) this.tails.set(file, position);
    }
    this.tried = noAppends;
  }

  /** Whether a file may have something of a failed batch. */
  get hasTails(): boolean {
    return this.tails.size > 0;
  }

  hasTail(file: JournaledFile): boolean {
    return this.tails.has(file);
  }
}

function gatherInto(
  found: Map<JournaledFile, Append>,
  file: JournaledFile,
  { kind, position, bytes }: JournalEntry,
): void {
  const append = found.get(file);
  if (append === undefined) {
    const joined = kind === entryKinds.write;
    const end = position + bytes.length;
    found.set(file, { position, parts: [bytes], end, joined, tried: false, placed: false });
    return;
  }
  if (kind !== entryKinds.write || position !== append.end) append.joined = false;
  append.parts.push(bytes);
  append.end += bytes.length;
}
