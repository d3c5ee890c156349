/**
 * The disk as one process sees it, in a simulation or as a test server. When the process is killed nothing that it asks for is answered
 * any more, nor done. What was asked for before may still happen.
 */
import { isPromise } from 'node:util/types';
import type { Disk, FileHandle, LockedFile } from '../disk.ts';

export interface ProcessDisk {
  readonly disk: Disk;
  readonly kill: () => void;
  /** How many operations were started, and how many of them have not ended. */
  readonly operations: { readonly started: number; readonly open: number };
  /** After `kill`, on a real disk, when no operation is open: closes the files that the process has left open. */
  readonly closeFiles: () => Promise<void>;
}

/** A new one each time: a shared one would keep every dead process in memory. */
const never = (): Promise<never> => new Promise(() => {});

/** The system closes what a process leaves open. Some tests put something between us and the simulated disk. */
function closeNow(handle: FileHandle & { closeNow?: () => void }): void {
  handle.closeNow?.();
}

/** `admit` is asked before every operation; without its consent nothing is done, nor answered. */
export function diskOfProcess(disk: Disk, admit: () => boolean = () => true): ProcessDisk {
  let alive = true;
  const operations = { started: 0, open: 0 };
  const onEnded = (): void => {
    operations.open--;
  };
  const held: LockedFile[] = [];
  const opened = new Set<FileHandle>();
  const open = (handle: FileHandle): FileHandle => {
    opened.add(handle);
    if (!alive) closeNow(handle);
    return guard(handle, (key, value) => {
      if (key === 'close') opened.delete(handle);
      return value;
    });
  };
  const keep = (file: LockedFile): void => {
    held.push(file);
    if (!alive) file.close();
  };
  const guard = <T extends object>(real: T, wrap: (key: PropertyKey, result: unknown) => unknown) =>
    new Proxy(real, {
      get(_, key) {
        // Its calls would pass the guard.
        if (key === 'forLogins') return undefined;
        const value: unknown = Reflect.get(real, key);
        if (typeof value !== 'function') return value;
        return (...args: unknown[]): unknown => {
          if (!alive || !admit()) return never();
          const result: unknown = Reflect.apply(value, real, args);
          operations.started++;
          // Under Jest, the promises of Node's modules are not instances of the global class.
          if (!isPromise(result)) return result;
          operations.open++;
          const wrapped = result.then((done: unknown) => wrap(key, done));
          wrapped.then(onEnded, onEnded);
          return settleWhileAlive(wrapped);
        };
      },
    });
  const settleWhileAlive = (promise: Promise<unknown>): Promise<unknown> =>
    new Promise((resolve, reject) => {
      promise.then(
        (value) => alive && resolve(value),
        (error: unknown) => alive && reject(error as Error),
      );
    });
  return {
    disk: guard(disk, (key, result) => {
      const holds = key === 'hold' || key === 'openAlone';
      if (holds && typeof result === 'object') keep(result as LockedFile);
      return key === 'open' || key === 'openDurable' ? open(result as FileHandle) : result;
    }),
    operations,
    async closeFiles() {
      await Promise.allSettled([...opened].map((handle) => handle.close()));
      opened.clear();
    },
    kill() {
      alive = false;
      for (const file of held) file.close();
      for (const handle of opened) closeNow(handle);
    },
  };
}
