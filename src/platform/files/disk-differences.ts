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

/**
 * The errors of file systems that cannot sync directories: some network and FUSE file systems, and all on some operating systems.
 */
const notForDirectories = new Set([
  'EINVAL',
  'ENOTSUP',
  'EOPNOTSUPP',
  'ENOSYS',
  'EBADF',
  'EPERM',
  'EISDIR',
]);

/** Syncs a directory. Returns false where that is not supported; the file system then decides when entries are durable. */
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
 * The errors of Windows for renaming, replacing or removing an open file, or a directory that contains one. Our own readers close
 * the file soon, and a virus scanner takes a moment.
 */
const busy = new Set(['EPERM', 'EBUSY', 'EACCES']);
/** A removed file keeps a name until the last one closes it, on Windows and on NFS: its directory is not empty. */
const notEmpty = new Set(['ENOTEMPTY', 'EEXIST']);
/** Waits are doubled until they would be longer: about two seconds together. */
const waitMsMax = 1000;

/**
 * Runs an operation that may be refused while a file is open, and retries it briefly on systems that do so. `isEmptied`: it
 * removes a directory from which all files were removed.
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
