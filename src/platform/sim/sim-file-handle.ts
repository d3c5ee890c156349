/** An open file of the simulated disk. Its operations end when the disk lets them, and fail when a fault is due. */
import type { FileHandle, OpenMode } from '../disk.ts';
import type { SimDisk } from './sim-disk.ts';
import type { SimFile } from './sim-file.ts';

export function diskError(code: string, syscall: string, path: string): NodeJS.ErrnoException {
  // Its stack would show only the simulator, and costs more than the operation.
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  const error = new Error(`${code}: ${syscall} '${path}'`);
  Error.stackTraceLimit = stackTraceLimit;
  return Object.assign(error, { code, syscall, path });
}

export class SimFileHandle implements FileHandle {
  private readonly disk: SimDisk;
  private readonly file: SimFile;
  private readonly path: string;
  private readonly mode: OpenMode;
  private readonly generation: number;
  private readonly durable: boolean;
  private closed = false;

  constructor(disk: SimDisk, file: SimFile, path: string, mode: OpenMode, durable = false) {
    this.disk = disk;
    this.file = file;
    this.path = path;
    this.mode = mode;
    this.generation = disk.generation;
    disk.openHandles++;
    disk.opened.add(file);
    this.durable = durable;
  }

  private later<T>(work: () => T, costMs = 0): Promise<T> {
    if (this.closed || this.generation !== this.disk.generation) {
      return Promise.reject(diskError('EBADF', 'file', this.path));
    }
    return this.disk.later(work, costMs);
  }

  read(buffer: Uint8Array, offset: number, length: number, position: number): Promise<number> {
    return this.later(() => {
      this.disk.check('read', this.path);
      return this.file.read(position, buffer.subarray(offset, offset + length));
    }, this.disk.costMs.read);
  }

  write(buffer: Uint8Array, offset: number, length: number, position: number): Promise<number> {
    if (this.mode === 'r') return Promise.reject(diskError('EBADF', 'write', this.path));
    const costMs = this.durable ? this.disk.costMs.sync : 0;
    return this.later(
      () => this.writeSome(buffer.subarray(offset, offset + length), position),
      costMs,
    );
  }

  writeNow(bytes: Uint8Array, position: number): number {
    if (this.durable || this.closed || this.generation !== this.disk.generation) return 0;
    return this.writeSome(bytes, position);
  }

  private writeSome(bytes: Uint8Array, position: number): number {
    const { disk, file } = this;
    const { length } = bytes;
    disk.check('write', this.path);
    const short = length > 1 && disk.random.chance(disk.shortWrites);
    const count = short ? disk.random.between(1, length - 1) : length;
    const at = this.mode === 'a' ? file.length : position;
    disk.reserve(file, at + count, this.path);
    file.write(at, Buffer.from(bytes.buffer, bytes.byteOffset, count), disk.time.nowMs());
    if (this.durable) this.syncLast();
    return count;
  }

  writev(buffers: readonly Uint8Array[], position: number): Promise<number> {
    const bytes = Buffer.concat(buffers);
    return this.write(bytes, 0, bytes.length, position);
  }

  private syncUpTo(covered: number): void {
    this.checkSync(covered);
    this.file.sync(covered);
  }

  private syncLast(): void {
    this.checkSync(this.file.changeCount);
    this.file.syncLast();
  }

  private checkSync(covered: number): void {
    try {
      this.disk.check('sync', this.path);
    } catch (error) {
      this.file.failSync(covered, this.disk.random);
      throw error;
    }
  }

  datasync(): Promise<void> {
    const covered = this.file.changeCount;
    return this.later(() => this.syncUpTo(covered), this.disk.costMs.sync);
  }

  sync(): Promise<void> {
    return this.datasync();
  }

  truncate(length: number): Promise<void> {
    return this.later(() => {
      this.disk.check('truncate', this.path);
      this.disk.reserve(this.file, length, this.path);
      this.file.truncate(length, this.disk.time.nowMs());
    });
  }

  size(): Promise<number> {
    return this.later(() => this.file.length);
  }

  close(): Promise<void> {
    return this.later(() => this.closeNow());
  }

  /** What the system does for a process that ends. */
  closeNow(): void {
    if (this.closed || this.generation !== this.disk.generation) return;
    this.closed = true;
    this.disk.openHandles--;
    this.disk.opened.remove(this.file);
  }
}
