/**
 * The journal of a store: segments in `<store>/.tnatsd`, to which one batch at a time is appended and synced.
 *
 * A segment is filled with zeros and synced before it is used. So the sync of a batch need not write a new file size
 * and new extents. Measured on ext4 (write + fdatasync, median): 200 B appended 0.44 ms, into zeros 0.33; 16 KiB 0.59
 * and 0.33; 256 KiB 0.70 and 0.47; 1 MiB 1.44 and 0.72. With the unsynced write to the real file in addition 0.34,
 * 0.35, 0.55 and 0.86: less than to append to that file and sync it. So a batch for a single file goes through the
 * journal as well. One write that is durable when it ends (O_DSYNC), instead of write and fdatasync, saves another
 * sixth of the time and a quarter of the CPU time.
 *
 * Pieces above 4 KiB are not copied into the batch: one writev takes them from where they are. With messages of 16 KiB
 * this, and memory that is used again for segments (block-cache.ts), halved the CPU time per message.
 *
 * Segments are created in advance and used again (segments.ts): the file stays, and its batches get a new segment
 * number. After a failed write or sync a segment is not used any more. The next batch goes to a new segment and gets
 * the sequence of the failed batch, which it replaces.
 */

import { InvariantError, invariant } from '../../base/invariant.ts';
import type { Timers } from '../../platform/clock.ts';
import type { Logger } from '../../platform/logger.ts';
import type { FileAccess } from './file-access.ts';
import {
  alignBatch,
  encodeBatch,
  type JournalEntry,
  measureBatch,
  noBytes,
} from './journal-format.ts';
import { type FoundSegment, scanJournal } from './journal-scan.ts';
import type { JournalEnd, JournalWitness } from './journal-witness.ts';
import { gather } from './replay.ts';
import { closeSegment, type Segment, SpareSegments } from './segments.ts';
import { isOutOfSpace, writeParts } from './write-all.ts';

const scratchKeptBytes = 4 << 20;
/** The first may be under way already, and the second may begin while a batch is written to the old segment. */
const wipeCheckpointsMax = 3;
/** What may still be appended when there is no room for another segment. */
export const smallBatchBytes = 64 << 10;

/** What of the journal is durable when an append resolves. */
export type Durable = 'nothing' | 'group' | 'everything';

export interface JournalParts {
  readonly access: FileAccess;
  readonly timers: Timers;
  readonly logger: Logger;
  /** Absolute; must exist. */
  readonly directory: string;
  readonly id: Buffer;
  readonly nextSequence: number;
  /** The first batch that counts until `begin` has voided it. */
  readonly base: number;
  readonly nextSegment: number;
  readonly segmentBytes: number;
}

export class Journal {
  /** Batches below are void: the last synced batch says so. */
  base: number;
  /** Batches below may be void: one that failed, and may be on the disk all the same, said so. */
  doubtfulBase: number;
  /** Of the next batch. */
  sequence: number;
  /** Of a server in a cluster, which syncs every batch. */
  private witness: JournalWitness | undefined;
  private witnessedBase = 0;
  private readonly access: FileAccess;
  private readonly logger: Logger;
  private readonly directory: string;
  private readonly id: Buffer;
  private readonly spares: SpareSegments;
  private nextSegment: number;
  private current: Segment | undefined;
  /** Full, or failed; the oldest first. */
  private filled: Segment[] = [];
  private ended = false;
  private scratch: Buffer = noBytes;
  private voiding = false;
  /** The last batch that was appended without a sync, and is not covered by a later one. */
  private lastUnsynced = 0;

  constructor(parts: JournalParts) {
    this.access = parts.access;
    this.directory = parts.directory;
    this.logger = parts.logger;
    this.id = parts.id;
    this.sequence = parts.nextSequence;
    this.base = parts.base;
    this.doubtfulBase = parts.nextSequence;
    this.nextSegment = parts.nextSegment;
    this.spares = new SpareSegments({ ...parts, nextFile: parts.nextSegment });
  }

  /** From now on the witness hears of every durable batch. */
  async testifyTo(witness: JournalWitness | undefined): Promise<void> {
    this.witness = witness;
    await witness?.note({ sequence: this.sequence - 1, base: this.base });
    witness?.syncSoon();
  }

  /** Why large batches are refused. */
  get refusal(): Error | undefined {
    return this.spares.refusal;
  }

  /** There is no room for a new segment, and a checkpoint would free an old one. */
  get awaitsCheckpoint(): boolean {
    return this.filled.length > 0 && this.refusal !== undefined;
  }

  /** The disk is full: what is not needed can go. */
  giveBack(): void {
    this.spares.giveBack();
  }

  /** Bytes of batches that are not void. */
  get liveBytes(): number {
    let sum = this.current?.end ?? 0;
    for (const { end } of this.filled) sum += end;
    return sum;
  }

  /** Makes the first segment and writes a batch to it, which voids what was there before. */
  async begin(entries: readonly JournalEntry[]): Promise<void> {
    const first = this.spares.next();
    const reserved = this.spares.makeReserve().catch(() => {});
    this.current = this.take(await first);
    await this.append(entries, this.sequence, 'group');
    await reserved;
  }

  /** Goes on where an earlier server ended, for want of room to begin anew; without a segment nothing is taken until there is room. */
  async resume(found: readonly FoundSegment[], unsynced: boolean): Promise<void> {
    const inOrder = [...found].sort((a, b) => a.number - b.number);
    for (const one of inOrder) {
      const segment = await this.spares.reopen(one);
      segment.unsynced = unsynced;
      this.filled.push(segment);
    }
    if (unsynced) this.lastUnsynced = this.sequence - 1;
    this.current = this.filled.pop();
    this.spares.prepare();
  }

  /**
   * Resolves once the batch is as durable as wanted, at least written. Rejects when it is not, and will not be. With it,
   * batches below `base` become void, if it is durable.
   */
  async append(entries: readonly JournalEntry[], base: number, durable: Durable): Promise<void> {
    this.doubtfulBase = Math.max(this.doubtfulBase, base);
    if (durable === 'everything') await this.sync();
    const { length, copied } = measureBatch(entries);
    if (this.ended) throw new Error('the store is closed');
    const { refusal } = this.spares;
    if (refusal !== undefined && length > smallBatchBytes) throw refusal;
    if (refusal !== undefined && base > this.base) await this.leaveOnlySegment();
    const segment = this.segmentWithCapacity(length) ?? (await this.turnSegment());
    const sync = durable !== 'nothing';
    const parts = this.encode(entries, segment, { length, copied }, base, sync);
    try {
      await this.write(
        segment,
        parts,
        length,
        sync ? { sequence: this.sequence, base } : undefined,
      );
    } catch (error) {
      if (isOutOfSpace(error) && this.refusal === undefined) {
        this.spares.refuse(error as Error);
        // There is a reserve for small ones.
        return this.append(entries, base, durable);
      }
      await this.voidFailed(segment);
      throw error;
    }
    if (sync) this.base = base;
    this.appended(segment, length, sync);
  }

  /**
   * Appends at once, without a sync. Returns false if that is not possible. Nothing has happened then, and `append` will run into
   * the cause.
   */
  appendNow(entries: readonly JournalEntry[]): boolean {
    const { length, copied } = measureBatch(entries);
    const current = this.segmentWithCapacity(length);
    const handle = current?.handle;
    if (current === undefined || handle?.writeNow === undefined) return false;
    const parts = this.encode(entries, current, { length, copied }, this.base, false);
    const [first] = parts as [Buffer];
    const bytes = parts.length === 1 ? first : Buffer.concat(parts, length);
    try {
      if (handle.writeNow(bytes, current.end) !== length) return false;
    } catch {
      return false;
    }
    this.appended(current, length, false);
    return true;
  }

  private encode(
    entries: readonly JournalEntry[],
    segment: Segment,
    { length, copied }: ReturnType<typeof measureBatch>,
    base: number,
    sync: boolean,
  ): Buffer[] {
    const { sequence, id } = this;
    segment.usedBytes = Math.max(segment.usedBytes, segment.end + alignBatch(length));
    // After a crash of the machine there may be a gap before it.
    const unsynced = !sync || this.lastUnsynced >= base;
    if (this.scratch.length < copied) this.scratch = Buffer.allocUnsafeSlow(scratchSize(copied));
    const head = { sequence, base, segment: segment.number, unsynced, id };
    const parts = encodeBatch(head, entries, this.scratch);
    if (this.scratch.length > scratchKeptBytes) this.scratch = noBytes;
    return parts;
  }

  private appended(segment: Segment, length: number, synced: boolean): void {
    if (synced) {
      if (segment.end === 0 || this.base > this.witnessedBase) this.witness?.syncSoon();
      this.witnessedBase = this.base;
    }
    segment.end += alignBatch(length);
    segment.bytes = Math.max(segment.bytes, segment.end);
    segment.lastSequence = this.sequence;
    if (!synced) {
      segment.unsynced = true;
      this.lastUnsynced = this.sequence;
    }
    this.sequence++;
    this.recycle();
    // The next segment is made ready when this one is half full.
    if (segment === this.current && segment.end * 2 >= segment.bytes) this.spares.prepare();
  }

  /** With `synced`, the batch is durable afterwards, and the witness has heard of it. */
  private async write(
    segment: Segment,
    parts: readonly Buffer[],
    length: number,
    synced: JournalEnd | undefined,
  ): Promise<void> {
    const { witness } = this;
    const { handle, durable, end } = segment;
    const fits = end + length <= segment.bytes;
    let isSyncing = false;
    try {
      if (synced !== undefined && durable !== undefined && fits) {
        isSyncing = true;
        const withNote = witness?.writeBatch(durable, parts, end, synced);
        await (withNote ?? writeParts(durable, parts, end));
        if (withNote !== undefined) return;
      } else {
        // After a crash, a size that is not aligned would look like a file that was cut off.
        if (!fits) await handle.truncate(end + alignBatch(length));
        await writeParts(handle, parts, end);
        if (synced === undefined) return;
        isSyncing = true;
        await handle.datasync();
      }
    } catch (error) {
      // A plain write without room only cuts the batch off, and the next one takes its place.
      if (isSyncing || !isOutOfSpace(error)) this.abandon(segment);
      throw error;
    }
    if (witness !== undefined) await witness.note(synced);
  }

  /**
   * A batch that failed may have reached the disk all the same. One with its sequence in a later segment voids it;
   * when not even that can be written the next batch will.
   */
  private async voidFailed(segment: Segment): Promise<void> {
    if (!segment.failed || this.voiding) return;
    this.voiding = true;
    await this.append([], this.base, 'group').catch(() => {});
    this.voiding = false;
  }

  /** Makes durable what was appended without a sync. Batches may be appended meanwhile: they need another one. */
  async sync(): Promise<void> {
    const { lastUnsynced } = this;
    const isLive = (segment: Segment) => segment === this.current || this.filled.includes(segment);
    for (const segment of [...this.filled, this.current]) {
      if (segment?.unsynced !== true || segment.failed || !isLive(segment)) continue;
      segment.unsynced = false;
      await segment.handle.datasync().catch((error: unknown) => {
        this.abandon(segment);
        throw error;
      });
    }
    if (this.lastUnsynced === lastUnsynced) this.lastUnsynced = 0;
  }

  /** Its descriptor is not trusted again. What it holds stays until a checkpoint made it void. */
  private abandon(segment: Segment): void {
    segment.failed = true;
    if (this.current !== segment) return;
    this.current = undefined;
    this.filled.push(segment);
  }

  // ---- segments ----

  /** The current segment, when so much fits, and it need not be left for a wipe. */
  private segmentWithCapacity(length: number): Segment | undefined {
    const { current, spares } = this;
    if (current === undefined || current.end + length > current.bytes) return undefined;
    return spares.needsWipe(current) && !spares.isEmpty ? undefined : current;
  }

  /**
   * Removes the bytes of all batches so far from the journal's files: the next batch begins a clean segment, and `checkpoint` voids
   * the others. No batch waits for that. Resolves with whether it has worked, or rejects with the error of the disk.
   */
  async wipe(checkpoint: () => Promise<void>): Promise<boolean> {
    const { spares } = this;
    // The spares and the reserve are needed for those who make room.
    if (this.refusal !== undefined) return false;
    await spares.wipeBelow(this.nextSegment);
    const isInUse = (): boolean =>
      [...this.filled, this.current].some((one) => one !== undefined && spares.needsWipe(one));
    for (let i = 0; i < wipeCheckpointsMax && isInUse(); i++) await checkpoint();
    return !isInUse() && spares.areWiped();
  }

  /** After a start on a full disk there may never be room for a second segment, and the only one is reused only when it was left. */
  private async leaveOnlySegment(): Promise<void> {
    if (this.current === undefined || this.filled.length > 0) return;
    const tiny = await this.spares.relieve(this.current);
    if (tiny === undefined) return;
    if (this.current !== undefined) this.filled.push(this.current);
    this.current = this.take(tiny);
  }

  /** Goes on in the next segment. */
  private async turnSegment(): Promise<Segment> {
    const { current, spares } = this;
    spares.hurry();
    // The next segment is not ready: this one grows, which costs the syncs a little.
    const mayGrow = spares.isEmpty && spares.refusal === undefined;
    if (current !== undefined && mayGrow && current.end < 2 * spares.segmentBytes) return current;
    const spare = await spares.next();
    if (current !== undefined) this.filled.push(current);
    this.current = this.take(spare);
    return this.current;
  }

  private take(segment: Segment): Segment {
    const isInUse = segment === this.current || this.filled.includes(segment);
    invariant(!isInUse, 'a segment is written over only after its batches are void');
    segment.number = this.nextSegment++;
    segment.firstNumber = Math.min(segment.firstNumber, segment.number);
    segment.end = 0;
    segment.firstSequence = this.sequence;
    segment.lastSequence = 0;
    segment.unsynced = false;
    return segment;
  }

  /** Segments whose batches are all void are used again. */
  private recycle(): void {
    while (this.filled.length > 0) {
      const [first] = this.filled as [Segment];
      if (first.lastSequence >= this.base) return;
      // The start of the next segment is a second record of where this one ends.
      const next = (this.filled[1] ?? this.current)?.firstSequence ?? 0;
      if (first.end > 0 && next > this.base) {
        const { message } = new InvariantError(
          'a segment is given up only when all its batches are void',
        );
        this.logger.error(`JetStream store: ${message}`);
        first.lastSequence = next - 1;
        return;
      }
      this.filled.shift();
      this.spares.reuse(first);
    }
  }

  /** What counts for a file in the batches up to `through`. */
  async entriesOf(path: string, through: number): Promise<readonly JournalEntry[]> {
    const { batches } = await scanJournal(this.access.disk, this.directory);
    const { files } = gather(batches.filter(({ sequence }) => sequence <= through));
    return files.get(path) ?? [];
  }

  /** Closes the segments. `remove`: everything is void, and the last batch said so. */
  async end(remove: boolean): Promise<void> {
    this.ended = true;
    const { current, filled, spares } = this;
    this.filled = [];
    this.current = undefined;
    const removes = remove && current !== undefined;
    await this.witness?.close(removes);
    this.witness = undefined;
    for (const segment of filled) await (removes ? spares.remove(segment) : closeSegment(segment));
    const gone = await spares.close(removes);
    if (current === undefined) return;
    if (!removes) return closeSegment(current);
    // The segment that says so goes last, or an older one might be taken for the truth.
    await this.access.syncDirectory(this.directory);
    if (!gone) return closeSegment(current);
    await spares.remove(current);
    try {
      await this.access.disk.rmdir(this.directory);
    } catch {
      // Damaged segments that were put aside stay.
      await this.access.syncDirectory(this.directory);
      return;
    }
    await this.access.syncDirectoryOf(this.directory);
  }
}

function scratchSize(length: number): number {
  return Math.max(1 << 16, 2 ** Math.ceil(Math.log2(length)));
}
