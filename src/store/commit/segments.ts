/**
 * Segments of the journal that are not in use. One is created while another fills, and segments whose batches do not
 * count any more are used again. A segment is filled with zeros and synced before it is used (journal.ts says why).
 *
 * **Pace.** A disk takes about 20 ms to sync a whole segment, and the syncs of batches wait behind that. So a segment that is made
 * in advance is synced piece by piece, until the journal needs it.
 *
 * **Wiping.** A segment that may have an erased message is filled with zeros again before it becomes a spare, as far as it was
 * written. So wiping never writes more than the journal has.
 *
 * **Full disks.** If the next segment cannot be created, `refusal` has the reason, and only small batches are accepted:
 * those that make room, and consumer acknowledgements. They get the rest of the current segment, and then a reserve.
 * A moment later, and until it works, a segment is looked for again: the refusal ends without any batch's help.
 */
import type { Timer, Timers } from '../../platform/clock.ts';
import type { FileHandle } from '../../platform/disk.ts';
import { removeIfThere } from '../../platform/files/read-if-there.ts';
import type { FileAccess } from './file-access.ts';
import { type FoundSegment, segmentFileName } from './journal-scan.ts';
import { openDurableWithCapacity, openWithCapacity } from './open-files.ts';
import { isOutOfSpace, writeAll } from './write-all.ts';

const firstSegmentBytes = 1 << 20;
const segmentBytes = 16 << 20;
/** A journal takes a small part of what is free, some segments together. */
const segmentsPerDisk = 64;
const zeros = Buffer.alloc(1 << 18);
/** Recycled segments beyond this many are deleted: as many as fill between two checkpoints under load. */
const sparesMax = 5;
const reserveBytes = 256 << 10;
/** Enough to say that everything is void, which frees the other segments. A longer batch extends the file. */
const leastBytes = 4 << 10;
const retryDelayMs = 250;

/** How large segments are on a disk with so much room. */
export function segmentBytesFor(availableBytes: number | undefined): number {
  if (availableBytes === undefined) return segmentBytes;
  const part = Math.floor(availableBytes / segmentsPerDisk / firstSegmentBytes);
  return Math.min(segmentBytes, Math.max(part, 1) * firstSegmentBytes);
}

export interface Segment {
  readonly path: string;
  readonly handle: FileHandle;
  /** Its writes are durable when they resolve; undefined where the system has no such thing. */
  readonly durable: FileHandle | undefined;
  /** Zeroed, or written before. */
  bytes: number;
  number: number;
  end: number;
  /** Its number in the first use since it had only zeros, or Infinity; and how far it was written since then. */
  firstNumber: number;
  usedBytes: number;
  /** The sequence that was next when it came into use, or 0 if that is unknown. */
  firstSequence: number;
  lastSequence: number;
  /** It has batches that were appended without a sync. */
  unsynced: boolean;
  /** A write or sync failed. */
  failed: boolean;
}

export interface SegmentsParts {
  readonly access: FileAccess;
  readonly timers: Timers;
  /** Absolute; must exist. */
  readonly directory: string;
  /** The number in the name of the next file. */
  readonly nextFile: number;
  readonly segmentBytes: number;
}

export class SpareSegments {
  /** Why there is no next segment. */
  refusal: Error | undefined;
  readonly segmentBytes: number;
  private readonly parts: SegmentsParts;
  private wipedBelow = 0;
  private nextFile: number;
  private spares: Segment[] = [];
  private reserve: Segment | undefined;
  private preparing: Promise<void> | undefined;
  /** The segment that is being prepared is not needed yet. */
  private isInAdvance = false;
  private retry: Timer | undefined;
  private removing: Promise<unknown> = Promise.resolve();
  private closed = false;
  /** Segments that could not be removed: what they hold is void as long as a later one says so. */
  private left: string[] = [];

  constructor(parts: SegmentsParts) {
    this.parts = parts;
    this.nextFile = parts.nextFile;
    this.segmentBytes = parts.segmentBytes;
  }

  get isEmpty(): boolean {
    return this.spares.length === 0;
  }

  /** The next one; a small one is made when none is ready. */
  async next(): Promise<Segment> {
    this.hurry();
    if (this.isEmpty && this.preparing !== undefined) await this.preparing;
    const spare = this.spares.shift();
    if (spare !== undefined) return spare;
    try {
      return await this.make(this.smallBytes);
    } catch (error) {
      if (!isOutOfSpace(error)) throw error;
      this.refuse(error as Error);
      const { reserve } = this;
      this.reserve = undefined;
      if (reserve === undefined) return this.make(Math.min(leastBytes, this.segmentBytes));
      await this.settle(reserve);
      return reserve;
    }
  }

  /** A tiny one that frees `only` for reuse. Undefined: the reserve is still there, or there is no room or no gain. */
  async relieve(only: Segment): Promise<Segment | undefined> {
    if (this.reserve !== undefined || only.bytes < this.smallBytes) return undefined;
    return this.make(Math.min(leastBytes, this.segmentBytes)).catch(() => undefined);
  }

  /** There is no room. */
  refuse(error: Error): void {
    this.refusal = error;
    this.later();
  }

  private get smallBytes(): number {
    return Math.min(firstSegmentBytes, this.segmentBytes);
  }

  /** Makes sure of the next one. */
  prepare(): void {
    if (this.preparing !== undefined || this.retry !== undefined || !this.isEmpty) return;
    this.isInAdvance = this.refusal === undefined;
    this.preparing = this.prepareNow().finally(() => {
      this.preparing = undefined;
      this.isInAdvance = false;
      if (this.refusal !== undefined) this.later();
    });
  }

  /** The segment that is being prepared is needed now. */
  hurry(): void {
    this.isInAdvance = false;
  }

  private async prepareNow(): Promise<void> {
    try {
      this.add(await this.makeAny());
      await this.makeReserve();
    } catch (error) {
      // One may have become free meanwhile. With a spare nobody would try again.
      if (isOutOfSpace(error) && this.isEmpty) this.refusal = error as Error;
      this.later();
    }
  }

  private later(): void {
    if (this.closed) return;
    this.retry ??= this.parts.timers.after(retryDelayMs, () => {
      this.retry = undefined;
      // Some file systems say that they are full when room is written over, or synced: there may be a spare all the same.
      if (this.isEmpty) this.prepare();
      else this.refusal = undefined;
    });
  }

  /** For a disk that is full one day. Synced when it is needed. */
  async makeReserve(): Promise<void> {
    if (this.reserve !== undefined) return;
    this.reserve = await this.write(Math.min(reserveBytes, this.segmentBytes), () => {});
  }

  private make(bytes: number): Promise<Segment> {
    return this.write(bytes, (segment) => this.settle(segment));
  }

  private async settle({ path, handle }: Segment): Promise<void> {
    const { access } = this.parts;
    await access.gate.run(() => handle.sync());
    await access.syncDirectoryOf(path);
  }

  private add(segment: Segment): void {
    this.spares.push(segment);
    this.refusal = undefined;
  }

  private async makeAny(): Promise<Segment> {
    try {
      return await this.make(this.segmentBytes);
    } catch (error) {
      if (!isOutOfSpace(error)) throw error;
      return this.make(this.smallBytes);
    }
  }

  private async write(
    bytes: number,
    finish: (segment: Segment) => Promise<void> | void,
  ): Promise<Segment> {
    const { access, directory } = this.parts;
    const { disk } = access;
    const path = `${directory}/${segmentFileName(this.nextFile++)}`;
    const makeRoom = () => access.open.makeRoom();
    const handle = await openWithCapacity(disk, path, 'w+', makeRoom);
    let durable: FileHandle | undefined;
    try {
      durable = await openDurableWithCapacity(disk, path, makeRoom);
      await writeZeros(bytes, () => (this.isInAdvance && durable) || handle);
      const segment = newSegment(path, handle, durable, bytes);
      await finish(segment);
      return segment;
    } catch (error) {
      await closeSegment({ handle, durable });
      await disk.unlink(path).catch(() => {});
      throw error;
    }
  }

  /** One that an earlier server left. */
  async reopen({ name, bytes, number, end, lastSequence }: FoundSegment): Promise<Segment> {
    const { access, directory } = this.parts;
    const path = `${directory}/${name}`;
    const makeRoom = () => access.open.makeRoom();
    const handle = await openWithCapacity(access.disk, path, 'r+', makeRoom);
    const durable = await openDurableWithCapacity(access.disk, path, makeRoom);
    const segment = newSegment(path, handle, durable, bytes);
    return { ...segment, number, end, lastSequence, firstNumber: number, usedBytes: bytes };
  }

  /** All batches of it are void. */
  reuse(segment: Segment): void {
    const fits = !segment.failed && (segment.bytes >= this.segmentBytes || !!this.refusal);
    if (!fits || this.spares.length >= sparesMax) this.removeLater(segment);
    else if (this.needsWipe(segment)) this.removing = this.removing.then(() => this.wipe(segment));
    else this.add(segment);
  }

  needsWipe({ firstNumber }: Segment): boolean {
    return firstNumber < this.wipedBelow;
  }

  /** Segments that were used under a lower number are wiped once they are void. Resolves when a clean spare is ready. */
  async wipeBelow(number: number): Promise<void> {
    this.wipedBelow = number;
    const used = this.spares.filter((spare) => this.needsWipe(spare));
    this.spares = this.spares.filter((spare) => !used.includes(spare));
    for (const spare of used) this.reuse(spare);
    await Promise.all([this.removing, this.preparing]);
    if (this.isEmpty) this.add(await this.make(this.smallBytes));
  }

  private async wipe(segment: Segment): Promise<void> {
    const { handle, durable = handle, usedBytes } = segment;
    try {
      await writeZeros(usedBytes, () => (this.closed ? handle : durable));
      await this.parts.access.gate.run(() => handle.datasync());
    } catch {
      return this.remove(segment);
    }
    segment.firstNumber = Number.POSITIVE_INFINITY;
    segment.usedBytes = 0;
    if (this.spares.length < sparesMax) this.add(segment);
    else await this.remove(segment);
  }

  /** Resolves with whether all segments that were given up are wiped or gone for good. */
  async areWiped(): Promise<boolean> {
    await this.removing;
    for (const path of this.left.splice(0)) await this.unlink(path);
    await this.parts.access.syncDirectory(this.parts.directory);
    return this.left.length === 0;
  }

  /** The disk is full: those that wait go, but for the next. */
  giveBack(): void {
    for (const spare of this.spares.splice(1)) this.removeLater(spare);
  }

  private removeLater(segment: Segment): void {
    this.removing = Promise.all([this.removing, this.remove(segment)]);
  }

  async remove(segment: Segment): Promise<void> {
    await closeSegment(segment);
    await this.unlink(segment.path);
  }

  private async unlink(path: string): Promise<void> {
    try {
      await removeIfThere(this.parts.access.disk, path);
    } catch {
      this.left.push(path);
    }
  }

  /** No other is made. `remove`: none is left behind. Returns whether that is so. */
  async close(remove: boolean): Promise<boolean> {
    this.closed = true;
    this.hurry();
    this.retry?.clear();
    await this.preparing;
    await this.removing;
    if (this.reserve !== undefined) this.spares.push(this.reserve);
    for (const spare of this.spares.splice(0)) {
      await (remove ? this.remove(spare) : closeSegment(spare));
    }
    if (remove) for (const path of this.left.splice(0)) await this.unlink(path);
    return this.left.length === 0;
  }
}

async function writeZeros(bytes: number, handleNow: () => FileHandle): Promise<void> {
  for (let at = 0; at < bytes; at += zeros.length)
    await writeAll(handleNow(), zeros.subarray(0, Math.min(zeros.length, bytes - at)), at);
}

function newSegment(
  path: string,
  handle: FileHandle,
  durable: FileHandle | undefined,
  bytes: number,
): Segment {
  return {
    path,
    handle,
    durable,
    bytes,
    number: 0,
    end: 0,
    firstNumber: Number.POSITIVE_INFINITY,
    usedBytes: 0,
    firstSequence: 0,
    lastSequence: 0,
    unsynced: false,
    failed: false,
  };
}

export async function closeSegment({
  handle,
  durable,
}: Pick<Segment, 'handle' | 'durable'>): Promise<void> {
  await handle.close().catch(() => {});
  await durable?.close().catch(() => {});
}
