/**
 * Notices a disk that has stopped responding, which causes no error. It counts the ticks of a timer for each write and sync that
 * is under way. So a process that was paused does not blame its disk for that time.
 */
import type { Disk, FileHandle } from '../disk.ts';

export const hangsAfterMs = 10_000;

export class DiskWatch {
  /** Use this in place of the disk that is watched. */
  readonly disk: Disk;
  /** When each operation began, by `tickedMs`. The oldest comes first. */
  private readonly underWay = new Map<Promise<unknown>, number>();
  private tickedMs = 0;

  /** `disk` must be a plain object, because its other members are copied. */
  constructor(disk: Disk) {
    this.disk = {
      ...disk,
      open: (path, mode, permissions) =>
        mode === 'r'
          ? disk.open(path, mode, permissions)
          : this.track(disk.open(path, mode, permissions)).then((one) => this.watch(one)),
      writeFile: (path, data, permissions) => this.track(disk.writeFile(path, data, permissions)),
      mkdir: (path, options) => this.track(disk.mkdir(path, options)),
      syncDirectory: (path) => this.track(disk.syncDirectory(path)),
      syncDirectoryInLine: (path) => this.trackIfBegun(disk.syncDirectoryInLine?.(path)),
    };
    if (disk.openDurable !== undefined)
      this.disk.openDurable = async (path) => this.watch(await disk.openDurable!(path));
  }

  /** Call it from a timer with this interval. Returns whether the disk hangs. */
  tick(intervalMs: number): boolean {
    this.tickedMs += intervalMs;
    const [oldestMs = this.tickedMs] = this.underWay.values();
    return this.tickedMs - oldestMs > hangsAfterMs;
  }

  private track<T>(work: Promise<T>): Promise<T> {
    const end = (): boolean => this.underWay.delete(work);
    this.underWay.set(work, this.tickedMs);
    work.then(end, end);
    return work;
  }

  private trackIfBegun<T>(work: Promise<T> | undefined): Promise<T> | undefined {
    return work && this.track(work);
  }

  private watch(handle: FileHandle): FileHandle {
    const watched: FileHandle = {
      read: (buffer, offset, length, position) => handle.read(buffer, offset, length, position),
      write: (buffer, offset, length, position) =>
        this.track(handle.write(buffer, offset, length, position)),
      writev: (buffers, position) => this.track(handle.writev(buffers, position)),
      writeAndNote: (buffers, position, note) =>
        this.trackIfBegun(handle.writeAndNote?.(buffers, position, note)),
      descriptor: handle.descriptor,
      datasync: () => this.track(handle.datasync()),
      datasyncInLine: () => this.trackIfBegun(handle.datasyncInLine?.()),
      sync: () => this.track(handle.sync()),
      truncate: (length) => this.track(handle.truncate(length)),
      size: () => handle.size(),
      close: () => handle.close(),
    };
    if (handle.writeNow !== undefined)
      watched.writeNow = (bytes, position) => handle.writeNow!(bytes, position);
    return watched;
  }
}
