import * as fs from 'node:fs';
import { promisify } from 'node:util';
import { fileErrorText } from '../../base/error-text.ts';
import { activity } from '../activity.ts';
import type { Disk, FileHandle } from '../disk.ts';
import { hasDurableWrites, onceClosed, syncIfPossible } from '../files/disk-differences.ts';
import { taskBytesMax } from '../files/file-tasks.ts';
import { FileThread } from '../files/file-thread.ts';
import { hold, isGone, isHeld, openAlone, scopeOf } from './node-locked-file.ts';
import { afterIfAlive, nodeScheduler, nodeTimers } from './node-timers.ts';
import { nodeWorkers } from './node-worker.ts';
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

/** Reads and writes by callback: the promises of `fs` take twice the time on our side of the call. */
class NodeFileHandle implements FileHandle {
  private readonly handle: fs.promises.FileHandle;
  private readonly path: string;
  private readonly syncsPerWrite: 0 | 1;
  private readonly fail = (error: unknown): never => {
    throw withPath(error as NodeJS.ErrnoException, this.path);
  };

  constructor(handle: fs.promises.FileHandle, path: string, syncsPerWrite: 0 | 1 = 0) {
    this.path = path;
    this.syncsPerWrite = syncsPerWrite;
    this.handle = handle;
  }

  read(buffer: Uint8Array, offset: number, length: number, position: number): Promise<number> {
    return new Promise((resolve, reject) => {
      fs.read(this.handle.fd, buffer, offset, length, position, (error, count) => {
        if (error === null) resolve(count);
        else reject(Object.assign(error, { message: fileErrorText(withPath(error, this.path)) }));
      });
    });
  }

  write(buffer: Uint8Array, offset: number, length: number, position: number): Promise<number> {
    activity.syncs += this.syncsPerWrite;
    return new Promise((resolve, reject) => {
      fs.write(this.handle.fd, buffer, offset, length, position, (error, count) => {
        if (error === null) resolve(count);
        else reject(withPath(error, this.path));
      });
    });
  }

  writeNow(bytes: Uint8Array, position: number): number {
    const begin = performance.now();
    if (begin < promptWrites.fromMs) return 0;
    activity.syncs += this.syncsPerWrite;
    try {
      const count = fs.writeSync(this.handle.fd, bytes, 0, bytes.length, position);
      notePromptWrite(begin, performance.now());
      return count;
    } catch (error) {
      return this.fail(error);
    }
  }

  writev(buffers: readonly Uint8Array[], position: number): Promise<number> {
    activity.syncs += this.syncsPerWrite;
    return new Promise((resolve, reject) => {
      fs.writev(this.handle.fd, buffers, position, (error, count) => {
        if (error === null) resolve(count);
        else reject(withPath(error, this.path));
      });
    });
  }

  datasync(): Promise<void> {
    activity.syncs++;
    return this.handle.datasync().catch(this.fail);
  }

  sync(): Promise<void> {
    activity.syncs++;
    return this.handle.sync().catch(this.fail);
  }

  truncate(length: number): Promise<void> {
    return this.handle.truncate(length).catch(this.fail);
  }

  async size(): Promise<number> {
    return (await this.handle.stat()).size;
  }

  close(): Promise<void> {
    return this.handle.close();
  }
}

function isMissing(error: unknown): boolean {
  const code = (error as NodeJS.ErrnoException).code;
  return code === 'ENOENT' || code === 'ENOTDIR';
}

const openDescriptor = promisify(fs.open);
const syncDescriptor = promisify(fs.fsync);

async function syncDirectory(path: string): Promise<boolean> {
  // Windows can neither open nor sync a directory; NTFS journals its entries.
  if (process.platform === 'win32') return true;
  return syncIfPossible(async () => {
    const fd = await openDescriptor(path, 'r');
    try {
      activity.syncs++;
      await syncDescriptor(fd);
    } finally {
      // Nothing is left to write, so this costs less than waking another thread for it.
      fs.closeSync(fd);
    }
  });
}

const whenClosed = <T>(work: () => Promise<T>, isEmptied = false): Promise<T> =>
  onceClosed(process.platform, nodeTimers, work, isEmptied);

const thread = new FileThread({
  workers: nodeWorkers,
  clock: { monotonicMs: () => performance.now() },
  timers: { after: afterIfAlive },
  scheduler: nodeScheduler,
});

async function readFile(path: string): Promise<Buffer> {
  const bytes = await thread.run('readFile', path);
  return bytes
    ? Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
    : fs.promises.readFile(path);
}

async function statOrUndefined(path: string) {
  try {
    const task = thread.run('stat', path);
    if (task !== undefined) return await task;
    const stat = await fs.promises.stat(path);
    return { size: stat.size, isDirectory: stat.isDirectory(), mtimeMs: stat.mtimeMs };
  } catch (error) {
    if (isMissing(error)) return undefined;
    throw error;
  }
}

/** `writeFile` with a short write retried by Node; permissions default to 0640. */
const DEFAULT_PERMISSIONS = 0o640;
const DIRECTORY_PERMISSIONS = 0o750;

async function openDurable(path: string): Promise<FileHandle> {
  const flags = fs.constants.O_RDWR | fs.constants.O_DSYNC;
  return new NodeFileHandle(await fs.promises.open(path, flags), path, 1);
}

export const nodeDisk: Disk = {
  ...(hasDurableWrites(process.platform) ? { openDurable } : {}),
  async open(path, mode, permissions = DEFAULT_PERMISSIONS) {
    return new NodeFileHandle(await fs.promises.open(path, mode, permissions), path);
  },
  readFile,
  writeFile: (path, data, permissions = DEFAULT_PERMISSIONS) =>
    fs.promises.writeFile(path, data, { mode: permissions }),
  writeAndRename(from, to, data, permissions) {
    // Windows may refuse a rename for a moment.
    if (data.length > taskBytesMax || process.platform === 'win32') return undefined;
    return thread.run('writeAndRename', from, to, new Uint8Array(data), permissions);
  },
  rename: (from, to) => whenClosed(() => fs.promises.rename(from, to)),
  unlink: (path) => whenClosed(() => fs.promises.unlink(path)),
  async mkdir(path, { recursive = false, permissions = DIRECTORY_PERMISSIONS } = {}) {
    const task = recursive ? undefined : thread.run('mkdir', path, permissions);
    await (task ?? fs.promises.mkdir(path, { recursive, mode: permissions }));
  },
  rmdir: (path, isEmptied) => whenClosed(() => fs.promises.rmdir(path), isEmptied),
  readdir: (path) => thread.run('readdir', path) ?? fs.promises.readdir(path),
  stat: statOrUndefined,
  hold,
  isHeld,
  ...(openAlone === undefined ? { isGone, scopeOf } : { openAlone }),
  syncDirectory,
  readFileSync: (path) => fs.readFileSync(path),
  writeFileSync(path, data, permissions = DEFAULT_PERMISSIONS) {
    fs.writeFileSync(path, data, { mode: permissions });
  },
  unlinkSync: (path) => fs.unlinkSync(path),
  existsSync: (path) => fs.existsSync(path),
};
