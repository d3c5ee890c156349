/**
 * With `durability: replicated`, a member confirms an entry as soon as the operating system has it. The early log is where
 * the system has it until the journal does: two files that are never synced, and are read only after a crash.
 * The entries are also staged for the journal as always, but nobody waits for that, and it happens ten times a second.
 *
 * So the journal and all other files stay as they are by default, and a sync never holds up an early write. One file is
 * written until the journal has everything that is in the other, which is then written over. After an erasure both are emptied.
 *
 * The receipt log (receipt-log.ts) is another instance, with its own files.
 */
import { errorText } from '../../base/error-text.ts';
import type { Random, Scheduler, Timer, Timers } from '../../platform/clock.ts';
import type { Disk, FileHandle } from '../../platform/disk.ts';
import { removeIfThere } from '../../platform/files/read-if-there.ts';
import type { Logger } from '../../platform/logger.ts';
import { writeAll, writeAlone } from '../commit/write-all.ts';
import { filePermissions } from '../file/store-parts.ts';
import { type Era, earlyFileNames, endBytes, FrameBuilder } from './early-format.ts';
import type { StagedWrites } from './staged-writes.ts';

/** Tests lower the sizes. */
export const earlyLimits = {
  syncMs: 100,
  /** The log does not switch to the other file while the current one is smaller than this. */
  bytesMin: 256 << 10,
  /** At this size, a sync of the journal is requested without waiting for the timer. */
  bytesBeforeSync: 4 << 20,
  /** At this size, nothing more is written to a file, and members wait for the journal. */
  bytesMax: 32 << 20,
};
const reopenMs = 5000;
const ignore = (): void => {};

export interface EarlyLogParts {
  readonly disk: Disk;
  readonly timers: Timers;
  readonly scheduler: Scheduler;
  readonly random: Random;
  readonly logger: Logger;
  readonly writes: StagedWrites;
  /** An absolute path. */
  readonly directory: string;
  readonly boot: string;
  /** The members encrypt what they add. */
  readonly isSealed: boolean;
  /** For an instance that does not serve `durability: replicated`. */
  readonly use?: {
    readonly names: readonly string[];
    readonly run: string;
    readonly bytesMin: number;
  };
}

interface EarlyFile {
  readonly handle: FileHandle;
  /** Where its empty frame is. */
  end: number;
  /** The journal has all its entries when so many staged writes are stored. */
  needs: number;
}

interface OpenLog {
  readonly run: string;
  readonly frames: FrameBuilder;
  current: EarlyFile;
  other: EarlyFile;
}

export class EarlyLog {
  private readonly parts: EarlyLogParts;
  private log: OpenLog | undefined;
  private state: 'unopened' | 'opening' | 'open' | 'closed' = 'unopened';
  /** The disk operation under way on this file. It never rejects. */
  private underWay: Promise<void> | undefined;
  private eras = 0;
  /** The numbers of the next frame, of the first in the current file, and of the oldest that the files say is needed. */
  private nextFrame = 0;
  private firstFrame = 0;
  private neededFrame = 0;
  private waiting: (() => void)[] = [];
  private isFlushAsked = false;
  private timer: Timer | undefined;
  /** Nothing is confirmed early before so many staged writes are stored. */
  private blockedUntil = 0;
  /** The staged writes that the last background sync was to store. */
  private lastDue = 0;

  constructor(parts: EarlyLogParts) {
    this.parts = parts;
  }

  /** Whether it takes entries. The first call begins to make its files. */
  open(): boolean {
    if (this.state !== 'unopened') return this.state === 'open';
    this.state = 'opening';
    this.track(this.makeFiles());
    return false;
  }

  private async makeFiles(): Promise<void> {
    const { disk, directory, random, logger, timers, use } = this.parts;
    const run = use?.run ?? random.bytes(8).toString('hex');
    const frames = new FrameBuilder(run);
    const files: EarlyFile[] = [];
    try {
      for (const name of use?.names ?? earlyFileNames) {
        const handle = await disk.open(`${directory}/${name}`, 'w', filePermissions);
        files.push({ handle, end: 0, needs: 0 });
        await writeAll(handle, frames.end, 0);
      }
    } catch (error) {
      for (const { handle } of files) await handle.close().catch(() => {});
      logger.warn(
        `JetStream syncs before it ${use ? 'delivers' : 'acknowledges'}, because it cannot write to ${directory}: ${errorText(error)}`,
      );
      if (this.state !== 'closed') this.timer = timers.after(reopenMs, () => this.allowOpening());
      return;
    }
    this.log = { run, frames, current: files[0]!, other: files[1]! };
    if (this.state === 'opening') this.state = 'open';
  }

  private allowOpening(): void {
    this.timer = undefined;
    this.state = 'unopened';
  }

  /** This and `add` need an open log. */
  newEra(): Era {
    const { boot, isSealed } = this.parts;
    return { boot, isSealed, run: this.log!.run, number: ++this.eras };
  }

  /** Call it after the entry is staged for the journal. The bytes are copied. */
  add(era: Pick<Era, 'number'>, entry: Buffer): void {
    this.log!.frames.add(era.number, entry);
    this.syncSoon();
  }

  private syncSoon(): void {
    this.timer ??= this.parts.timers.after(earlyLimits.syncMs, this.onSyncDue);
  }

  /** Calls back when all that was added is written, or could not be. `hasEverything` says which. */
  whenWritten(done: () => void): void {
    this.waiting.push(done);
    this.askFlush();
  }

  /** Whatever was written is in these files or in the journal, and the journal is not far behind. */
  get hasEverything(): boolean {
    const { writes } = this.parts;
    return writes.storedCount >= this.blockedUntil && writes.error === undefined;
  }

  /** A sync that has not ended when the next one is due stops early confirmations, which limits what a power failure can take. */
  private readonly onSyncDue = (): void => {
    const { writes } = this.parts;
    this.timer = undefined;
    this.blockedUntil = Math.max(this.blockedUntil, this.lastDue);
    this.lastDue = writes.addedCount;
    writes.hurry();
    if (this.lastDue > Math.max(this.blockedUntil, writes.storedCount)) this.syncSoon();
  };

  private askFlush(): void {
    if (this.isFlushAsked || this.underWay !== undefined || this.waiting.length === 0) return;
    this.isFlushAsked = true;
    this.parts.scheduler.endOfTurn(this.flush);
  }

  private readonly flush = (): void => {
    const { log, waiting } = this;
    this.isFlushAsked = false;
    // A wipe has begun in this turn, and asks again when it ends.
    if (this.underWay !== undefined) return;
    this.waiting = [];
    if (log === undefined || this.state === 'closed') return;
    const written = log.frames.isEmpty ? undefined : this.write(log);
    const callBack = (): void => {
      for (const done of waiting) done();
    };
    if (written === undefined) callBack();
    else this.track(written.then(callBack));
  };

  /** Returns undefined if the write has already ended. It never rejects. */
  private write(log: OpenLog): Promise<void> | undefined {
    const { writes, use } = this.parts;
    // A kill while the other file is written over must leave no gap before entries that the journal lacks. So a written
    // frame has said that it is not needed, or the journal has both files. A full file has no room for such a frame.
    const isOtherFree =
      this.neededFrame === this.firstFrame || log.current.needs <= writes.storedCount;
    if (log.current.end >= (use ?? earlyLimits).bytesMin && isOtherFree) {
      [log.current, log.other] = [log.other, log.current];
      log.current.end = 0;
      this.firstFrame = this.nextFrame;
    }
    const neededFrame = log.other.needs <= writes.storedCount ? this.firstFrame : this.neededFrame;
    const bytes = log.frames.take(this.nextFrame, neededFrame);
    const file = log.current;
    const position = file.end;
    if (position >= earlyLimits.bytesBeforeSync) writes.hurry();
    const isFull = position + bytes.length > earlyLimits.bytesMax;
    const finish = (isWritten: boolean): void => {
      if (isWritten) {
        file.end = position + bytes.length - endBytes;
        this.nextFrame++;
        this.neededFrame = neededFrame;
      } else this.blockedUntil = writes.addedCount;
    };
    if (!isFull) file.needs = writes.addedCount;
    const outcome = isFull ? 'failed' : this.writeAtOnce(file.handle, bytes, position);
    if (outcome === 'later') {
      return writeAlone(file.handle, [Buffer.from(bytes)], position).then(
        () => finish(true),
        () => finish(false),
      );
    }
    finish(outcome === 'written');
    return undefined;
  }

  private writeAtOnce(
    handle: FileHandle,
    bytes: Buffer,
    position: number,
  ): 'written' | 'later' | 'failed' {
    // Even a write without a sync hangs on a frozen file system. Only `durability: replicated` accepts that for its speed.
    if (this.parts.use !== undefined) return 'later';
    try {
      return handle.writeNow?.(bytes, position) === bytes.length ? 'written' : 'later';
    } catch {
      return 'failed';
    }
  }

  /** Empties both files, as soon as the journal has their entries. Resolves with whether it has, or rejects with the error of the disk. */
  async wipe(): Promise<boolean> {
    while (this.underWay !== undefined) await this.underWay;
    if (this.state !== 'open') return true;
    const wiped = this.wipeFiles(this.log!);
    this.track(wiped.then(ignore, ignore));
    return wiped;
  }

  private async wipeFiles(log: OpenLog): Promise<boolean> {
    const { writes } = this.parts;
    const { current, other } = log;
    await writes.settled();
    if (Math.max(current.needs, other.needs) > writes.storedCount) return false;
    // This frame says that no earlier one is needed, so a kill between the two files leaves no gap.
    const first = new FrameBuilder(log.run).take(this.nextFrame, this.nextFrame);
    await writeAll(other.handle, first, 0);
    [log.current, log.other] = [other, current];
    other.end = first.length - endBytes;
    this.firstFrame = this.neededFrame = this.nextFrame++;
    await other.handle.truncate(first.length);
    await writeAll(current.handle, log.frames.end, 0);
    await current.handle.truncate(endBytes);
    return true;
  }

  private track(work: Promise<void>): void {
    this.underWay = work.finally(() => {
      this.underWay = undefined;
      this.askFlush();
    });
  }

  /** The files stay for the next start unless everything that was staged is stored. */
  async close(): Promise<void> {
    const { disk, directory, writes, use } = this.parts;
    const hasFiles = this.state !== 'unopened';
    this.state = 'closed';
    this.timer?.clear();
    if (!hasFiles) return;
    await this.underWay;
    for (const file of [this.log?.current, this.log?.other])
      await file?.handle.close().catch(() => {});
    if (writes.storedCount === writes.addedCount)
      await removeEarlyFiles(disk, directory, use?.names);
  }
}

/** It never rejects. Files that stay do no harm, because no member names their run any more. */
export async function removeEarlyFiles(
  disk: Disk,
  directory: string,
  names: readonly string[] = earlyFileNames,
): Promise<void> {
  for (const name of names) await removeIfThere(disk, `${directory}/${name}`).catch(() => {});
}
