/** The disk for who has a store: whatever changes it is refused once somebody else has taken it. */
import type { Disk, FileHandle, FileNote, OpenMode } from '../../platform/disk.ts';

/** Whether the store still is ours. */
export interface Guard {
  /** There is nothing to ask. */
  readonly isSure: boolean;
  /** Sure for a while only: nothing may be written without asking, nor without another thread. */
  readonly isLease: boolean;
  /** Asks; rejects when the store is lost, or nobody can tell. */
  makeSure(): Promise<void>;
  /** Throws when the store is lost. */
  check(): void;
}

/** Before, so that nothing is written to what is another's; behind, because the machine may have slept meanwhile. */
async function guarded<T>(guard: Guard, work: () => Promise<T>): Promise<T> {
  if (!guard.isSure) await guard.makeSure();
  const done = await work();
  if (!guard.isSure) await guard.makeSure();
  return done;
}

class GuardedHandle implements FileHandle {
  readonly writeNow?: NonNullable<FileHandle['writeNow']>;
  private readonly handle: FileHandle;
  private readonly guard: Guard;

  constructor(handle: FileHandle, guard: Guard) {
    this.handle = handle;
    this.guard = guard;
    if (handle.writeNow === undefined || guard.isLease) return;
    this.writeNow = (bytes, position) => {
      guard.check();
      return handle.writeNow?.(bytes, position) ?? 0;
    };
  }

  get descriptor(): number | undefined {
    return this.handle.descriptor;
  }

  read(buffer: Uint8Array, offset: number, length: number, position: number): Promise<number> {
    return this.handle.read(buffer, offset, length, position);
  }

  write(buffer: Uint8Array, offset: number, length: number, position: number): Promise<number> {
    return guarded(this.guard, () => this.handle.write(buffer, offset, length, position));
  }

  writev(buffers: readonly Uint8Array[], position: number): Promise<number> {
    return guarded(this.guard, () => this.handle.writev(buffers, position));
  }

  writeAndNote(
    buffers: readonly Uint8Array[],
    position: number,
    note: FileNote,
  ): Promise<void> | undefined {
    const { guard, handle } = this;
    // A lease may end between the two writes.
    if (!guard.isSure || guard.isLease) return undefined;
    const task = handle.writeAndNote?.(buffers, position, note);
    return task && guarded(guard, () => task);
  }

  datasync(): Promise<void> {
    return guarded(this.guard, () => this.handle.datasync());
  }

  datasyncInLine(): Promise<void> | undefined {
    const task = this.guard.isSure ? this.handle.datasyncInLine?.() : undefined;
    return task && guarded(this.guard, () => task);
  }

  sync(): Promise<void> {
    return guarded(this.guard, () => this.handle.sync());
  }

  truncate(length: number): Promise<void> {
    return guarded(this.guard, () => this.handle.truncate(length));
  }

  size(): Promise<number> {
    return this.handle.size();
  }

  close(): Promise<void> {
    return this.handle.close();
  }
}

export function guardDisk(disk: Disk, guard: Guard): Disk {
  const run = <T>(work: () => Promise<T>): Promise<T> => guarded(guard, work);
  const opened = async (open: () => Promise<FileHandle>): Promise<FileHandle> => {
    if (!guard.isSure) await guard.makeSure();
    return new GuardedHandle(await open(), guard);
  };
  const openDurable = (path: string) =>
    opened(() => disk.openDurable?.(path) ?? disk.open(path, 'r+'));
  return {
    ...(disk.openDurable === undefined ? {} : { openDurable }),
    open: (path: string, mode: OpenMode, permissions?: number) =>
      mode === 'r'
        ? disk.open(path, mode, permissions)
        : opened(() => disk.open(path, mode, permissions)),
    readFile: (path) => disk.readFile(path),
    writeFile: (path, data, permissions) => run(() => disk.writeFile(path, data, permissions)),
    writeAndRename(from, to, data, permissions) {
      const task = guard.isSure ? disk.writeAndRename?.(from, to, data, permissions) : undefined;
      return task && run(() => task);
    },
    rename: (from, to) => run(() => disk.rename(from, to)),
    unlink: (path) => run(() => disk.unlink(path)),
    mkdir: (path, options) => run(() => disk.mkdir(path, options)),
    rmdir: (path, isEmptied) => run(() => disk.rmdir(path, isEmptied)),
    readdir: (path) => disk.readdir(path),
    stat: (path) => disk.stat(path),
    hold: (path) => disk.hold(path),
    isHeld: (path) => disk.isHeld(path),
    syncDirectory: (path) => disk.syncDirectory(path),
    syncDirectoryInLine: (path) => disk.syncDirectoryInLine?.(path),
    readFileSync: (path) => disk.readFileSync(path),
    writeFileSync(path, data, permissions) {
      guard.check();
      disk.writeFileSync(path, data, permissions);
    },
    unlinkSync(path) {
      guard.check();
      disk.unlinkSync(path);
    },
    existsSync: (path) => disk.existsSync(path),
  };
}
