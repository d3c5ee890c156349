/**
 * Two files that only take up space, so that a full disk can get some back. In a cluster a purge or a delete has to be written to
 * the Raft logs, behind all messages that were on their way. The journal's own reserve (commit/segments.ts) is too small for that.
 *
 * The first file goes when the disk is nearly full. From then on the disk counts as full, until both files fit again. A follower
 * whose group goes on uses that space up, and then stops taking messages. The second file goes when somebody asks to remove
 * something, so that such a follower can catch up with the removal.
 */
import { Chore, type ChoreRules } from '../platform/chore.ts';
import type { Random } from '../platform/clock.ts';
import type { Disk } from '../platform/disk.ts';
import { removeIfThere } from '../platform/files/read-if-there.ts';
import type { Logger } from '../platform/logger.ts';
import { writeAll } from './commit/write-all.ts';
import { filePermissions } from './file/store-parts.ts';

const fileNames = ['reserve.1.tnatsd', 'reserve.2.tnatsd'];
const chunkBytes = 1 << 20;
/** Each file has a sixteenth of the space that the store can have, within these bounds. A smaller disk gets no reserve. */
const fileBytes = { least: 2 << 20, most: 64 << 20 };
/** The files are written when the store is larger than this or the free space is smaller, so most small servers never pay for them. */
const wantedFromBytes = 2 * 2 ** 30;
const checkMs = { usual: 1000, nearlyFull: 25 };
/** The other replicas get this long to remove the messages, or this one would fetch those into its last space. */
const removalHeadStartMs = 2000;

export interface ReserveParts {
  readonly host: ChoreRules['time'] & {
    readonly disk: Disk;
    readonly random: Random;
    readonly logger: Logger;
  };
  readonly directory: string;
  usedBytes(): number;
  availableBytes(): number | undefined;
  /** A write has failed for lack of space, which a quota does not announce. */
  isOutOfSpace(): boolean;
  /** It is called after each check. */
  onChecked(): void;
}

export class DiskReserve {
  isFull = false;
  /** Half of the space that was free after the first file went is used up, and the second file is still there. */
  isExhausted = false;
  private readonly parts: ReserveParts;
  private readonly checking: Chore;
  /** The paths of the files that exist. It is undefined before the first check. */
  private held: string[] | undefined;
  /** The size of one file. It is 0 while no reserve is wanted, and never shrinks. */
  private bytes = 0;
  /** What was free before the first file went. */
  private lastFreeBytes = 0;
  private lastFileDueMs: number | undefined;

  constructor(parts: ReserveParts) {
    this.parts = parts;
    const rules: ChoreRules = {
      time: parts.host,
      name: 'Keeping disk space for purges and deletes',
      pauses: { first: 250, most: 2 * checkMs.usual },
      onError: (text, isNew) => isNew && parts.host.logger.warn(text),
    };
    this.checking = new Chore(rules, () => this.check().finally(() => parts.onChecked()));
  }

  start(): void {
    this.checking.wake();
  }

  /** Somebody has asked for a change that may free space on this server. */
  onRemovalAsked(): void {
    const { clock } = this.parts.host;
    if (this.isFull) this.lastFileDueMs ??= clock.monotonicMs() + removalHeadStartMs;
  }

  private get paths(): string[] {
    return fileNames.map((name) => `${this.parts.directory}/${name}`);
  }

  private async check(): Promise<number> {
    const { parts } = this;
    const held = (this.held ??= await this.find());
    const usedBytes = parts.usedBytes();
    const freeBytes = this.bytes > 0 || usedBytes > chunkBytes ? parts.availableBytes() : undefined;
    if (freeBytes === undefined) return checkMs.usual;
    if (!this.isFull) this.resize(held, usedBytes, freeBytes);
    if (this.bytes === 0) return checkMs.usual;
    const isLastDue = parts.host.clock.monotonicMs() >= (this.lastFileDueMs ?? Infinity);
    if (isLastDue) this.lastFileDueMs = undefined;
    const missingBytes = (fileNames.length - held.length) * this.bytes;
    if (!this.isFull) this.lastFreeBytes = Math.min(freeBytes, this.bytes / 2);
    const isHalfUsed = freeBytes < (this.lastFreeBytes + this.bytes) / 2;
    this.isExhausted = this.isFull && held.length > 0 && isHalfUsed;
    if (this.isExhausted || freeBytes < this.bytes / 2 || parts.isOutOfSpace()) {
      if (!this.isFull || isLastDue) await this.release(held);
    } else if (freeBytes >= missingBytes + this.bytes) await this.refill(held);
    return freeBytes < 8 * fileBytes.most ? checkMs.nearlyFull : checkMs.usual;
  }

  private resize(held: string[], usedBytes: number, freeBytes: number): void {
    if (usedBytes < wantedFromBytes && freeBytes > wantedFromBytes) return;
    const share = Math.floor((usedBytes + freeBytes) / 16 / chunkBytes) * chunkBytes;
    const bytes = Math.min(share, fileBytes.most);
    const hasGrown = bytes >= 2 * this.bytes && freeBytes >= 3 * bytes;
    if (bytes < fileBytes.least || !(this.bytes === 0 || hasGrown)) return;
    this.bytes = bytes;
    // Both files are written again.
    held.length = 0;
  }

  /** A server that has stopped with a full disk has only one of the files. */
  private async find(): Promise<string[]> {
    const held: string[] = [];
    for (const path of this.paths) {
      const { size = 0 } = (await this.parts.host.disk.stat(path)) ?? {};
      if (size < Math.max(fileBytes.least, this.bytes)) continue;
      this.bytes = Math.min(size, fileBytes.most);
      held.push(path);
    }
    this.isFull = held.length === 1 && this.parts.availableBytes() !== undefined;
    return held;
  }

  private async release(held: string[]): Promise<void> {
    this.isFull = true;
    // Messages are refused before the space is there.
    this.parts.onChecked();
    const path = held.at(-1);
    if (path !== undefined) await removeIfThere(this.parts.host.disk, path);
    held.pop();
  }

  private async refill(held: string[]): Promise<void> {
    for (const path of this.paths.filter((one) => !held.includes(one))) {
      await this.write(path).catch(async (error: unknown) => {
        await removeIfThere(this.parts.host.disk, path);
        throw error;
      });
      held.push(path);
    }
    this.isFull = false;
  }

  /** The bytes are random, because a file system that compresses would give zeros no space. */
  private async write(path: string): Promise<void> {
    const { disk, random } = this.parts.host;
    const chunk = random.bytes(chunkBytes);
    const handle = await disk.open(path, 'w', filePermissions);
    try {
      for (let at = 0; at < this.bytes; at += chunkBytes) await writeAll(handle, chunk, at);
      await handle.datasync();
    } finally {
      await handle.close();
    }
  }

  stop(): Promise<void> {
    return this.checking.stop();
  }
}
