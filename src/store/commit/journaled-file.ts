/**
 * A file of the store as the committer sees it. `pending` is committed and not in the file yet, `dirty` is in the file
 * and not synced yet. A read returns the content of the file with the pending bytes over it. So participants can
 * release their copy when they get `onCommitted`. The buffers themselves are written later and must not change until
 * then.
 *
 * Pending bytes are written in order, adjacent ones in one write. After a failed write they stay pending, and whoever
 * asked for the write gets the error. After EIO the file handle is closed, and the owner must begin another file
 * (`sealed`). The committer still tries to write what is pending, because the journal must keep it until then.
 *
 * Everything that writes, syncs or creates the file is a `step`. It waits for the disk only, so that a removal can
 * wait for steps (file-table.ts).
 */
import { dirname } from 'node:path';
import type { FileHandle } from '../../platform/disk.ts';
import type { CommitFile } from '../committer.ts';
import type { FileAccess } from './file-access.ts';
import { syncEntries } from './file-syncs.ts';
import { noBytes } from './journal-format.ts';
import { isOutOfDescriptors } from './open-files.ts';
import { redo } from './replay.ts';
import { isOutOfSpace, NoProgressError, writeParts } from './write-all.ts';

interface PendingWrite {
  /** -1: the whole content. */
  readonly position: number;
  /** None: the file is cut at the position. */
  readonly bytes: Buffer;
}

interface CommittedWrite extends PendingWrite {
  readonly batch: number;
}

/** A read that waits for the disk, and copies of what was committed to its range meanwhile. */
interface OpenRead {
  readonly position: number;
  readonly length: number;
  readonly later: PendingWrite[];
}

/** Adjacent pending bytes go out in one write up to this. */
const joinBytesMax = 1 << 20;

export class JournaledFile implements CommitFile {
  readonly path: string;
  sealed = false;
  deferredBy: CommitFile['deferredBy'] = undefined;
  /** Written since the last sync that covers everything of before it. */
  dirty = false;
  /** How often an entry for it was made in its directory, and how many of these are synced. */
  entriesMade = 0;
  entriesSynced = 0;
  pendingBytes = 0;
  /** How much the next sync has to take to the disk, about. */
  unsyncedBytes = 0;
  /** The owner may put another file in its place: no descriptor outlives a read until it is written again. */
  retired = false;
  /** It may be about to go; resolves when that is decided. */
  leaving: Promise<void> | undefined;
  /** It was removed. */
  gone = false;
  /** A sync failed: bytes that were written may be gone. The journal has them. */
  suspect = false;
  /** The batch of the journal that told last where the file ends. */
  extentIn = 0;
  /** Where everything committed ends; -1: nobody looked. */
  end = -1;
  /** It was found empty, and nothing was written since. */
  fresh = false;
  /** Its pending bytes are not the flusher's. */
  isLazy = false;
  /** The number of steps that are under way. */
  steps = 0;
  private readonly access: FileAccess;
  private pending: CommittedWrite[] = [];
  private draining: Promise<void> | undefined;
  private syncing: Promise<void> | undefined;
  /** Pieces at the head of `pending` that are being written. */
  private inWrite = 0;
  /** Reads that wait for the disk, and then copy from buffers that were pending. */
  private overlaidReads = 0;
  private readonly openReads: OpenRead[] = [];
  private whenStill: (() => void) | undefined;

  constructor(access: FileAccess, path: string) {
    this.access = access;
    this.path = path;
  }

  get absolutePath(): string {
    return `${this.access.directory}/${this.path}`;
  }

  /** Everything committed is in the file, though not synced. */
  get written(): boolean {
    return this.pending.length === 0 && this.draining === undefined;
  }

  /** The first batch that has bytes which are not in the file yet. */
  get unwrittenSince(): number {
    return this.pending[0]?.batch ?? Number.POSITIVE_INFINITY;
  }

  /** Its entry in the directory is not synced yet. */
  get created(): boolean {
    return this.entriesSynced < this.entriesMade;
  }

  // ---- steps, and the end ----

  /** Does something on the disk, once it is known whether the file stays; nothing when it is gone. */
  private async step(work: () => Promise<void>): Promise<void> {
    while (this.leaving !== undefined) await this.leaving;
    if (this.gone) return;
    this.enter();
    try {
      await work();
    } finally {
      this.exit();
    }
  }

  enter(): void {
    this.steps++;
  }

  exit(): void {
    if (--this.steps === 0) this.whenStill?.();
  }

  /** Call it while steps are under way. Resolves when they have ended. */
  still(): Promise<void> {
    return new Promise((resolve) => (this.whenStill = resolve));
  }

  /** It was removed: nothing is written to it any more. The caller closes it. */
  leave(): void {
    this.gone = this.retired = true;
    this.end = -1;
    this.dirty = this.fresh = false;
    this.entriesSynced = this.entriesMade;
    this.dropPending();
    this.access.unsyncedSince.delete(this);
    this.access.sealed.delete(this);
  }

  // ---- writing ----

  addWrite(position: number, bytes: Buffer): void {
    if (bytes.length === 0) return;
    if (this.end >= 0) this.end = Math.max(this.end, position + bytes.length);
    this.add(position, bytes);
    for (const read of this.openReads) {
      if (position < read.position + read.length && read.position < position + bytes.length)
        read.later.push({ position, bytes: Buffer.from(bytes) });
    }
  }

  addReplace(bytes: Buffer): void {
    // What comes before has no effect any more.
    this.dropPending();
    this.end = -1;
    this.add(-1, bytes);
  }

  writeLazily(isLazy = true): void {
    const { pendingBytes } = this;
    if (isLazy && pendingBytes > 0) return;
    this.count(-pendingBytes);
    this.isLazy = isLazy;
    this.count(pendingBytes);
  }

  expectAppends(bytes: number): void {
    this.access.onExpected(this, bytes);
  }

  /** Makes the file if there is none. */
  prepare(): Promise<void> {
    return this.step(() =>
      this.withHandle(async (handle) => {
        this.fresh = (await handle.size()) === 0 && this.pending.length === 0;
      }),
    );
  }

  /** Its entry in the directory is durable. */
  syncEntry(): Promise<void> {
    return this.step(() => this.syncEntryNow());
  }

  private async syncEntryNow(): Promise<void> {
    if (this.created) await syncEntries(this.access, this.directoryPath, [this]);
  }

  /** Takes away what lies behind `end`. */
  cut(end: number): void {
    this.add(end, noBytes);
  }

  /** Whether `append` may write to it: nothing is pending that would undo that. */
  get takesAppends(): boolean {
    if (this.isLazy || this.sealed || this.suspect || this.leaving !== undefined || this.gone)
      return false;
    return this.pending.every(({ position, bytes }) => position >= 0 && bytes.length > 0);
  }

  /** Writes what no batch has committed yet behind its end, and may sync it, with its entry in the directory. */
  async append(position: number, parts: readonly Buffer[], sync: boolean): Promise<void> {
    this.retired = false;
    this.fresh = false;
    await this.step(() => this.appendNow(position, parts, sync));
    if (this.gone) throw new NoProgressError('the file was removed');
  }

  private async appendNow(
    position: number,
    parts: readonly Buffer[],
    sync: boolean,
  ): Promise<void> {
    try {
      await this.withHandle(async (handle) => {
        // A sync of the directory that begins after that of the bytes would wait for them once more.
        const entrySynced = sync ? this.syncEntryNow() : undefined;
        entrySynced?.catch(() => {});
        await writeParts(handle, parts, position);
        if (sync) {
          await this.awaitSync(handle.datasync());
          this.unsyncedBytes = this.pendingBytes;
        } else this.dirty = true;
        await entrySynced;
        if (this.suspect) throw new NoProgressError('another sync of the file failed');
      });
    } catch (error) {
      this.distrust(error);
      throw error;
    }
  }

  private add(position: number, bytes: Buffer): void {
    if (this.gone) return;
    const { applied, unsyncedSince } = this.access;
    if (!this.dirty) unsyncedSince.set(this, applied);
    this.pending.push({ position, bytes, batch: applied });
    this.count(bytes.length);
    this.unsyncedBytes += bytes.length;
    this.dirty = true;
    this.retired = false;
    this.fresh = false;
  }

  private count(bytes: number): void {
    this.pendingBytes += bytes;
    if (this.isLazy) this.access.lazyBytes += bytes;
    else this.access.unwrittenBytes += bytes;
  }

  /** Drops what is not being written yet. */
  dropPending(): void {
    for (const { bytes } of this.pending.splice(this.inWrite)) this.count(-bytes.length);
  }

  /** Writes what is pending. Rejects with the error of the disk; then it is still pending. */
  drain(): Promise<void> {
    if (this.pending.length === 0 && this.draining === undefined) return Promise.resolve();
    this.draining ??= this.alone(() => this.drainNow());
    return this.draining;
  }

  private alone(work: () => Promise<void>): Promise<void> {
    return work().finally(() => {
      this.draining = undefined;
    });
  }

  /** After a failed sync: writes again what the journal has of it, before anything else that is pending. */
  private async repair(): Promise<void> {
    while (this.draining !== undefined) await this.draining;
    const { access } = this;
    this.draining = this.alone(async () => {
      await this.step(async () => {
        const entries = await access.entriesOf(this.path);
        if (entries.length > 0) await redo(access, this.absolutePath, entries);
      });
      this.suspect = false;
    });
    await this.draining;
  }

  private async drainNow(): Promise<void> {
    while (this.pending.length > 0) await this.step(() => this.drainSome());
  }

  private async drainSome(): Promise<void> {
    const [first] = this.pending;
    if (first === undefined) return;
    try {
      if (first.position < 0) {
        this.inWrite = 1;
        await this.replaceNow(first.bytes);
      } else if (first.bytes.length === 0) {
        this.inWrite = 1;
        await this.withHandle((handle) => handle.truncate(first.position));
      } else await this.writeNext();
    } catch (error) {
      this.inWrite = 0;
      this.distrust(error);
      throw error;
    }
    for (const { bytes } of this.pending.splice(0, this.inWrite)) this.count(-bytes.length);
    this.inWrite = 0;
    // An emptied array keeps its memory.
    if (this.pending.length === 0) this.pending = [];
  }

  private async writeNext(): Promise<void> {
    const [first] = this.pending as [CommittedWrite];
    let count = 1;
    let end = first.position + first.bytes.length;
    for (const { position, bytes } of this.pending.slice(1)) {
      if (position !== end || end + bytes.length - first.position > joinBytesMax) break;
      if (bytes.length === 0) break;
      end += bytes.length;
      count++;
    }
    this.inWrite = count;
    const parts = this.pending.slice(0, count).map((piece) => piece.bytes);
    await this.withHandle((handle) => writeParts(handle, parts, first.position));
  }

  private async replaceNow(bytes: Buffer): Promise<void> {
    await this.access.replace(this.absolutePath, bytes);
    this.entriesMade++;
  }

  private withHandle<T>(work: (handle: FileHandle) => Promise<T>): Promise<T> {
    const onCreated = (): void => {
      this.entriesMade++;
    };
    return this.access.open.use(this.absolutePath, onCreated, work);
  }

  /** After an error of write or sync: the descriptor is closed, and nobody adds to the file any more. */
  private distrust(error: unknown): void {
    if (isOutOfSpace(error) || !isDiskError(error)) return;
    this.seal();
  }

  private seal(): void {
    this.sealed = true;
    this.access.sealed.add(this);
    this.access.open.forget(this.absolutePath);
  }

  /** Makes everything durable that was committed before, the entry in its directory excepted. */
  async sync(isOneOfMany = false): Promise<void> {
    while (this.pending.length > 0 || this.draining !== undefined) await this.drain();
    // One that began earlier does not cover everything, and this one does not end before it.
    while (this.syncing !== undefined) await this.syncing.catch(() => {});
    if (this.pending.length > 0) return this.sync();
    if (this.suspect) {
      await this.repair();
      return this.sync();
    }
    if (!this.dirty) return;
    // What comes while the sync is under way needs another one.
    this.dirty = false;
    this.unsyncedBytes = 0;
    const since = this.access.unsyncedSince.get(this);
    this.access.unsyncedSince.delete(this);
    this.syncing = this.step(() => this.syncNow(since, isOneOfMany)).finally(() => {
      this.syncing = undefined;
    });
    await this.syncing;
    // One that failed meanwhile took from this one what it should have covered.
    if (this.suspect) await this.sync();
  }

  private async syncNow(since: number | undefined, isOneOfMany: boolean): Promise<void> {
    try {
      await this.access.open.use(this.absolutePath, undefined, (handle) => {
        const inLine = isOneOfMany ? handle.datasyncInLine?.() : undefined;
        if (inLine !== undefined) return this.awaitSync(inLine);
        return this.access.gate.run(() => this.awaitSync(handle.datasync()));
      });
    } catch (error) {
      // A file that is gone has nothing to sync.
      if (!this.suspect && (error as NodeJS.ErrnoException).code === 'ENOENT') return;
      this.dirty = true;
      if (since !== undefined) this.access.unsyncedSince.set(this, since);
      throw error;
    }
  }

  private async awaitSync(sync: Promise<void>): Promise<void> {
    try {
      await sync;
    } catch (error) {
      this.suspect = true;
      this.seal();
      throw error;
    }
  }

  get directoryPath(): string {
    return dirname(this.absolutePath);
  }

  // ---- CommitFile ----

  isWritten(from: number, end: number): boolean {
    if (this.deferredBy !== undefined || this.overlaidReads > 0) return false;
    return this.pending.every(
      ({ position, bytes }) =>
        position >= end || (position >= 0 && position + bytes.length <= from),
    );
  }

  async read(buffer: Buffer, offset: number, length: number, position: number): Promise<number> {
    if (this.deferredBy?.defersBefore(this, position + length)) await this.deferredBy.whenDurable();
    const overlay = this.pending.slice();
    const whole = overlay.findLastIndex((piece) => piece.position < 0);
    const isOverlaid = overlay.length > 0;
    let count = 0;
    const read: OpenRead = { position, length, later: [] };
    if (isOverlaid) this.overlaidReads++;
    this.openReads.push(read);
    try {
      if (whole < 0) count = await this.readFile(buffer, offset, length, position, isOverlaid);
    } finally {
      if (isOverlaid) this.overlaidReads--;
      this.openReads.splice(this.openReads.indexOf(read), 1);
    }
    // A gap between the end of the file and a pending write reads as zeros, as it will on disk.
    if (isOverlaid) buffer.fill(0, offset + count, offset + length);
    for (const piece of overlay.slice(Math.max(0, whole)))
      count = Math.max(count, copyOver(buffer.subarray(offset, offset + length), position, piece));
    // The disk may have returned a part of such a write, which would look like a damaged record.
    for (const piece of read.later)
      copyOver(buffer.subarray(offset, offset + count), position, piece);
    return count;
  }

  private async readFile(
    buffer: Buffer,
    offset: number,
    length: number,
    position: number,
    mayMiss: boolean,
  ): Promise<number> {
    try {
      return await this.access.open.use(this.absolutePath, undefined, (handle) =>
        readAll(handle, buffer, offset, length, position),
      );
    } catch (error) {
      if (mayMiss && (error as NodeJS.ErrnoException).code === 'ENOENT') return 0;
      throw error;
    } finally {
      const mayGo = this.retired || this.leaving !== undefined;
      if (mayGo) this.access.open.forget(this.absolutePath);
    }
  }

  /** The owner puts another file in its place, or removes it. */
  retire(): void {
    this.retired = true;
    this.access.sealed.delete(this);
    this.fresh = false;
    this.entriesSynced = this.entriesMade;
    this.extentIn = 0;
    this.end = -1;
    this.access.open.forget(this.absolutePath);
  }

  async size(): Promise<number> {
    if (this.deferredBy !== undefined) await this.deferredBy.whenDurable();
    return this.committedSize();
  }

  /** For a batch under way, which must not wait for held bytes: they wait for it. */
  async committedSize(): Promise<number> {
    const overlay = this.pending.slice();
    const whole = overlay.findLastIndex((piece) => piece.position < 0);
    let size = whole < 0 ? ((await this.access.disk.stat(this.absolutePath))?.size ?? 0) : 0;
    for (const { position, bytes } of overlay.slice(Math.max(0, whole))) {
      if (position < 0) size = bytes.length;
      else if (bytes.length === 0) size = Math.min(size, position);
      else size = Math.max(size, position + bytes.length);
    }
    return size;
  }
}

async function readAll(
  handle: FileHandle,
  buffer: Buffer,
  offset: number,
  length: number,
  position: number,
): Promise<number> {
  let done = 0;
  while (done < length) {
    const count = await handle.read(buffer, offset + done, length - done, position + done);
    if (count === 0) break;
    done += count;
  }
  return done;
}

/** The disk said so, and not the lack of descriptors or of the directory. */
function isDiskError(error: unknown): boolean {
  const { code } = error as NodeJS.ErrnoException;
  return code !== 'ENOENT' && code !== 'ENOTDIR' && !isOutOfDescriptors(error);
}

/** `target` has the bytes of the file from `position` on. Returns where the write ends in it, or 0 if it lies outside. */
function copyOver(target: Buffer, position: number, write: PendingWrite): number {
  const from = Math.max(write.position, 0);
  const start = Math.max(position, from);
  const end = Math.min(position + target.length, from + write.bytes.length);
  if (start >= end) return 0;
  write.bytes.copy(target, start - position, start - from, end - from);
  return end - position;
}
