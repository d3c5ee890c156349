/** An open file. */
import * as fs from 'node:fs';
import { fileErrorText } from '../../base/error-text.ts';
import { activity } from '../activity.ts';
import type { FileHandle, FileNote } from '../disk.ts';
import type { DiskLane, PoolCall } from './disk-lanes.ts';
import { isRealNode } from './is-node.ts';
import { inBatchIfCrowded, journalThread, syncThread } from './node-file-threads.ts';
import { performance } from './real-time.ts';

/**
 * A write into the page cache takes 5 µs, while a round trip to another thread takes 30 µs and two wake-ups. When
 * too much awaits write-back, the system makes writers wait. After a write that waited, the next ones go to the
 * other thread, for longer each time. One slow write means little, because the process may just have been
 * descheduled.
 */
const promptWriteMs = 5;
const pauseMsMin = 20;
const pauseMsMax = 5000;
const promptWrites = { fromMs: 0, pauseMs: pauseMsMin };

function notePromptWrite(begin: number, end: number): void {
  const { pauseMs } = promptWrites;
  if (end - begin <= promptWriteMs) {
    if (pauseMs > pauseMsMin) promptWrites.pauseMs = Math.max(pauseMsMin, pauseMs * 0.99);
    return;
  }
  promptWrites.fromMs = end + pauseMs;
  promptWrites.pauseMs = Math.min(pauseMsMax, pauseMs * 4);
}

/**
 * Node names the file only in the errors of calls that take a path. The message stays as it is, because a failed write is
 * reported to clients of all accounts, and the path has the name of a stream.
 */
function withPath(error: NodeJS.ErrnoException, path: string): NodeJS.ErrnoException {
  return Object.assign(error, { path });
}

/** Up to this size, a read or write may be copied to and from the thread for files. */
const smallBytes = 16 << 10;

export class NodeFile implements FileHandle {
  private fd: number;
  private readonly path: string;
  private readonly syncsPerWrite: 0 | 1;
  private readonly lane: DiskLane;
  /** The descriptor is closed only after these calls, because the next file that is opened gets its number. */
  private underWay = 0;
  private onStill: (() => void) | undefined;
  private closing: Promise<void> | undefined;

  private constructor(lane: DiskLane, fd: number, path: string, syncsPerWrite: 0 | 1) {
    this.lane = lane;
    this.fd = fd;
    this.path = path;
    this.syncsPerWrite = syncsPerWrite;
  }

  static async open(
    lane: DiskLane,
    path: string,
    mode: string,
    permissions: number,
  ): Promise<NodeFile> {
    const alone = () => lane.inPool<number>((done) => fs.open(path, mode, permissions, done));
    const fd = await inBatchIfCrowded(lane.thread, alone, 'open', path, mode, permissions);
    return new NodeFile(lane, fd, path, 0);
  }

  static async openDurable(lane: DiskLane, path: string): Promise<NodeFile> {
    const flags = fs.constants.O_RDWR | fs.constants.O_DSYNC;
    return new NodeFile(
      lane,
      await lane.inPool<number>((done) => fs.open(path, flags, done)),
      path,
      1,
    );
  }

  get descriptor(): number {
    return this.fd;
  }

  private async call<T>(work: (fd: number) => Promise<T>): Promise<T> {
    this.underWay++;
    try {
      if (this.fd < 0) throw Object.assign(new Error('file closed'), { code: 'EBADF' });
      return await work(this.fd);
    } catch (error) {
      throw withPath(error as NodeJS.ErrnoException, this.path);
    } finally {
      if (--this.underWay === 0) this.onStill?.();
    }
  }

  /** The journal's writes do not wait behind all the reads of other files. */
  private inPool<T = void>(call: PoolCall<T>): Promise<T> {
    return this.lane.inPool(call, this.syncsPerWrite > 0 ? this : undefined);
  }

  /** Reads in the middle of a file may wait for the disk, so they stay with Node's threads, which wait side by side. */
  read(buffer: Uint8Array, offset: number, length: number, position: number): Promise<number> {
    return this.call(async (fd) => {
      const alone = () =>
        this.inPool<number>((done) => fs.read(fd, buffer, offset, length, position, done));
      try {
        const isSmallFile = position === 0 && length <= smallBytes;
        const read = await (isSmallFile
          ? inBatchIfCrowded(this.lane.thread, alone, 'readStart', fd, length)
          : alone());
        if (typeof read === 'number') return read;
        return Buffer.from(read, 'latin1').copy(buffer, offset);
      } catch (error) {
        const message = fileErrorText(withPath(error as NodeJS.ErrnoException, this.path));
        throw Object.assign(error as Error, { message });
      }
    });
  }

  write(buffer: Uint8Array, offset: number, length: number, position: number): Promise<number> {
    activity.syncs += this.syncsPerWrite;
    return this.call((fd) => {
      const alone = () =>
        this.inPool<number>((done) => fs.write(fd, buffer, offset, length, position, done));
      if (this.syncsPerWrite > 0 || length > smallBytes) return alone();
      const text = Buffer.from(buffer.buffer, buffer.byteOffset + offset, length).latin1Slice();
      return inBatchIfCrowded(this.lane.thread, alone, 'write', fd, text, position);
    });
  }

  writeNow(bytes: Uint8Array, position: number): number {
    const begin = performance.now();
    if (this.syncsPerWrite > 0 || begin < promptWrites.fromMs) return 0;
    try {
      const count = fs.writeSync(this.fd, bytes, 0, bytes.length, position);
      notePromptWrite(begin, performance.now());
      return count;
    } catch (error) {
      throw withPath(error as NodeJS.ErrnoException, this.path);
    }
  }

  writeAndNote(
    buffers: readonly Uint8Array[],
    position: number,
    note: FileNote,
  ): Promise<void> | undefined {
    if (this.fd < 0 || !isRealNode) return undefined;
    const task = journalThread.writeAndNote(this.fd, buffers, position, note);
    if (task !== undefined) activity.syncs += this.syncsPerWrite;
    return task && this.call(() => task);
  }

  writev(buffers: readonly Uint8Array[], position: number): Promise<number> {
    activity.syncs += this.syncsPerWrite;
    return this.call((fd) => this.inPool<number>((done) => fs.writev(fd, buffers, position, done)));
  }

  datasync(): Promise<void> {
    activity.syncs++;
    return this.call((fd) => this.inPool((done) => fs.fdatasync(fd, done)));
  }

  datasyncInLine(): Promise<void> | undefined {
    const task = this.fd < 0 || !isRealNode ? undefined : syncThread.run('datasync', this.fd);
    if (task !== undefined) activity.syncs++;
    return task && this.call(() => task);
  }

  sync(): Promise<void> {
    activity.syncs++;
    return this.call((fd) => this.inPool((done) => fs.fsync(fd, done)));
  }

  truncate(length: number): Promise<void> {
    return this.call((fd) => this.inPool((done) => fs.ftruncate(fd, length, done)));
  }

  async size(): Promise<number> {
    return (await this.call((fd) => this.inPool<fs.Stats>((done) => fs.fstat(fd, done)))).size;
  }

  close(): Promise<void> {
    return (this.closing ??= this.closeWhenStill());
  }

  private async closeWhenStill(): Promise<void> {
    const { fd } = this;
    this.fd = -1;
    if (this.underWay > 0) await new Promise<void>((resolve) => (this.onStill = resolve));
    const alone = () => this.lane.inPool((done) => fs.close(fd, done));
    await inBatchIfCrowded(this.lane.thread, alone, 'close', fd);
  }
}
