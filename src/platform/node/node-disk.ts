import * as fs from 'node:fs';
import { activity } from '../activity.ts';
import type { Disk } from '../disk.ts';
import { hasDurableWrites, onceClosed, syncIfPossible } from '../files/disk-differences.ts';
import { taskBytesMax } from '../files/file-tasks.ts';
import { type DiskLane, freeLane, storeLane } from './disk-lanes.ts';
import { NodeFile } from './node-file.ts';
import { syncThread } from './node-file-threads.ts';
import { hold, isGone, isHeld, openAlone, scopeOf } from './node-locked-file.ts';
import { nodeTimers } from './node-timers.ts';

function isMissing(error: unknown): boolean {
  const code = (error as NodeJS.ErrnoException).code;
  return code === 'ENOENT' || code === 'ENOTDIR';
}

function syncEntries(path: string, done: (error: Error | null) => void): void {
  fs.open(path, 'r', (error, fd) => {
    if (error) return done(error);
    activity.syncs++;
    fs.fsync(fd, (failure) => {
      try {
        // Nothing is left to write, so this costs less than waking another thread for it.
        fs.closeSync(fd);
      } catch (closing) {
        return done(closing as Error);
      }
      done(failure);
    });
  });
}

const whenClosed = <T>(work: () => Promise<T>, isEmptied = false): Promise<T> =>
  onceClosed(process.platform, nodeTimers, work, isEmptied);

async function readFile({ thread, inPool }: DiskLane, path: string): Promise<Buffer> {
  const bytes = await thread.run('readFile', path);
  return bytes
    ? Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
    : inPool<Buffer>((done) => fs.readFile(path, done));
}

async function statOrUndefined({ thread, inPool }: DiskLane, path: string) {
  try {
    const task = thread.run('stat', path);
    if (task !== undefined) return await task;
    const stat = await inPool<fs.Stats>((done) => fs.stat(path, done));
    return { size: stat.size, isDirectory: stat.isDirectory(), mtimeMs: stat.mtimeMs };
  } catch (error) {
    if (isMissing(error)) return undefined;
    throw error;
  }
}

/** `writeFile` with a short write retried by Node; permissions default to 0640. */
const DEFAULT_PERMISSIONS = 0o640;
const DIRECTORY_PERMISSIONS = 0o750;

const diskOn = (lane: DiskLane): Disk => ({
  ...(hasDurableWrites(process.platform)
    ? { openDurable: (path) => NodeFile.openDurable(lane, path) }
    : {}),
  open: (path, mode, permissions = DEFAULT_PERMISSIONS) =>
    NodeFile.open(lane, path, mode, permissions),
  readFile: (path) => readFile(lane, path),
  writeFile: (path, data, permissions = DEFAULT_PERMISSIONS) =>
    lane.inPool((done) => fs.writeFile(path, data, { mode: permissions }, done)),
  writeAndRename(from, to, data, permissions) {
    // Windows may refuse a rename for a moment.
    if (data.length > taskBytesMax || process.platform === 'win32') return undefined;
    return lane.thread.run('writeAndRename', from, to, new Uint8Array(data), permissions);
  },
  rename: (from, to) => whenClosed(() => lane.inPool((done) => fs.rename(from, to, done))),
  unlink: (path) => whenClosed(() => lane.inPool((done) => fs.unlink(path, done))),
  async mkdir(path, { recursive = false, permissions = DIRECTORY_PERMISSIONS } = {}) {
    const task = recursive ? undefined : lane.thread.run('mkdir', path, permissions);
    await (task ??
      lane.inPool<string>((done) => fs.mkdir(path, { recursive, mode: permissions }, done)));
  },
  rmdir: (path, isEmptied) =>
    whenClosed(() => lane.inPool((done) => fs.rmdir(path, done)), isEmptied),
  readdir: (path) =>
    lane.thread.run('readdir', path) ?? lane.inPool<string[]>((done) => fs.readdir(path, done)),
  stat: (path) => statOrUndefined(lane, path),
  hold,
  isHeld,
  ...(openAlone === undefined ? { isGone, scopeOf } : { openAlone }),
  syncDirectory(path) {
    // Windows can neither open nor sync a directory; NTFS journals its entries.
    if (process.platform === 'win32') return Promise.resolve(true);
    return syncIfPossible(() => lane.inPool((done) => syncEntries(path, done)));
  },
  syncDirectoryInLine(path) {
    const task = process.platform === 'win32' ? undefined : syncThread.run('syncDirectory', path);
    if (task !== undefined) activity.syncs++;
    return task && syncIfPossible(() => task);
  },
  readFileSync: (path) => fs.readFileSync(path),
  writeFileSync(path, data, permissions = DEFAULT_PERMISSIONS) {
    fs.writeFileSync(path, data, { mode: permissions });
  },
  unlinkSync: (path) => fs.unlinkSync(path),
  existsSync: (path) => fs.existsSync(path),
});

export const nodeDisk: Disk = { ...diskOn(storeLane), forLogins: diskOn(freeLane) };
