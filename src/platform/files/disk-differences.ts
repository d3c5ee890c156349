/**
 * Where systems and file systems differ in what they do with files. The real disk and the simulated one share this, so
 * that tests play all of them.
 */
import type { Timers } from '../clock.ts';
import { sleep } from '../waits.ts';

/**
 * Whether a write through a descriptor with O_DSYNC is durable when it ends, as after fdatasync. Linux promises that. macOS
 * leaves the bytes in the cache of the drive, which only F_FULLFSYNC empties: libuv uses that for fsync and fdatasync.
 */
export function hasDurableWrites(system: NodeJS.Platform): boolean {
  return system === 'linux' || system === 'android';
}

/** What file systems answer that cannot sync directories: some of networks and of FUSE, and some systems for all. */
const notForDirectories = new Set([
  'EINVAL',
  'ENOTSUP',
  'EOPNOTSUPP',
  'ENOSYS',
  'EBADF',
  'EPERM',
  'EISDIR',
]);

/** Syncs a directory. False where that cannot be done: it is up to the file system when entries are durable. */
export async function syncIfPossible(sync: () => Promise<void>): Promise<boolean> {
  try {
    await sync();
    return true;
  } catch (error) {
    if (notForDirectories.has((error as NodeJS.ErrnoException).code ?? '')) return false;
    throw error;
  }
}

/**
 * What Windows answers when a file is to be renamed, replaced or removed that somebody has open, or a directory with such a
 * file in it. A reader of our own is about to close it; a virus scanner takes a moment.
 */
const busy = new Set(['EPERM', 'EBUSY', 'EACCES']);
/** A removed file keeps a name until the last one closes it, on Windows and on NFS: its directory is not empty. */
const notEmpty = new Set(['ENOTEMPTY', 'EEXIST']);
/** Waits are doubled until they would be longer: about two seconds together. */
const waitMsMax = 1000;

/**
 * Does what may be refused for a file that is open; again for a moment, where that is so. `isEmptied`: it removes a directory from
 * which all files were removed.
 */
export function onceClosed<T>(
  system: NodeJS.Platform,
  timers: Pick<Timers, 'after'>,
  work: () => Promise<T>,
  isEmptied = false,
): Promise<T> {
  const isBusy = (code: string): boolean =>
    (system === 'win32' && busy.has(code)) || (isEmptied && notEmpty.has(code));
  return system === 'win32' || isEmptied ? tryForAMoment(timers, work, isBusy) : work();
}

async function tryForAMoment<T>(
  timers: Pick<Timers, 'after'>,
  work: () => Promise<T>,
  isBusy: (code: string) => boolean,
): Promise<T> {
  for (let waitMs = 1; ; waitMs *= 2) {
    try {
      return await work();
    } catch (error) {
      const { code = '' } = error as NodeJS.ErrnoException;
      if (!isBusy(code) || waitMs > waitMsMax) throw error;
    }
    await sleep(timers, waitMs);
  }
}
