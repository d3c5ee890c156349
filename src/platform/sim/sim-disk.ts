/**
 * A disk in memory that can fail. Operations take random, seeded time and finish in an order that
 * is not that of asking. `crash` is a power cut: open handles die, unsynced contents are kept, lost
 * or torn (sim-file.ts), unsynced directory entries kept or lost (sim-directory.ts). `fail` makes
 * the n-th operation of a kind report EIO, ENOSPC or whatever; `capacityBytes` fills up;
 * `shortWrites` writes less than asked, which is normal for a disk. `system` and `mounts` give it the habits of others than
 * Linux with one file system.
 *
 * A new file is durable when it was synced and its directory too, as on ext4 without luck.
 */
import type { Disk, FileHandle, LockedFile, OpenMode } from '../disk.ts';
import { hasDurableWrites, onceClosed, syncIfPossible } from '../files/disk-differences.ts';
import { SimDirectory, type SimNode } from './sim-directory.ts';
import { SimFile } from './sim-file.ts';
import { diskError, SimFileHandle } from './sim-file-handle.ts';
import { OpenNodes } from './sim-open-nodes.ts';
import type { SimRandom } from './sim-random.ts';
import type { SimTime } from './sim-time.ts';

export { diskError } from './sim-file-handle.ts';

export type DiskOperation =
  'open' | 'read' | 'write' | 'sync' | 'truncate' | 'rename' | 'unlink' | 'mkdir' | 'syncDirectory';

interface Fault {
  readonly operation: DiskOperation;
  readonly path: string;
  readonly code: string;
  /** Matching operations to let pass first, and then to fail. */
  skip: number;
  times: number;
}

function splitPath(path: string): string[] {
  return path.split('/').filter((part) => part !== '' && part !== '.');
}

export class SimDisk implements Disk {
  readonly time: SimTime;
  readonly random: SimRandom;
  /** Longest time of one operation. */
  latencyMs = 1;
  /** What reads and syncs of open files take beyond that. */
  costMs = { read: 0, sync: 0 };
  /** Chance that a write is short. */
  shortWrites = 0.05;
  capacityBytes = Number.POSITIVE_INFINITY;
  /** More open handles are refused with EMFILE. */
  handlesMax = Number.POSITIVE_INFINITY;
  openHandles = 0;
  /** A network file system: other machines see it, too. */
  shared = false;
  /** macOS, where O_DSYNC leaves bytes in the cache of the drive, or Windows, where open files keep their names. */
  private system: NodeJS.Platform = 'linux';
  /** Directories that are file systems of their own: nothing can be renamed across their borders. */
  readonly mounts: string[] = [];
  /** Files with open handles. */
  readonly opened = new OpenNodes();
  /** Missing unless `lockFiles` was called. */
  openAlone?: NonNullable<Disk['openAlone']>;
  /** Handles of earlier generations are dead. */
  generation = 0;
  /** When an operation that was asked for is done. */
  schedule = (operation: () => void): void =>
    this.time.io(this.random.fraction() * this.latencyMs, operation);
  private readonly root = new SimDirectory();
  private faults: Fault[] = [];
  /** Files that processes have. */
  private readonly held = new Set<SimNode>();

  constructor(time: SimTime, random: SimRandom) {
    this.time = time;
    this.random = random;
  }

  // ---- faults ----

  /** The operations number `skip + 1` to `skip + times` whose path contains `path` fail. */
  fail(
    operation: DiskOperation,
    code: string,
    where: { path?: string; skip?: number; times?: number } = {},
  ): void {
    const { path = '', skip = 0, times = 1 } = where;
    this.faults.push({ operation, path, code, skip, times });
  }

  /** Nothing fails any more. */
  clearFaults(): void {
    this.faults = [];
  }

  /** Throws when a fault is due. */
  check(operation: DiskOperation, path: string): void {
    for (const fault of this.faults) {
      if (fault.operation !== operation || !path.includes(fault.path)) continue;
      if (fault.skip > 0) {
        fault.skip--;
        continue;
      }
      if (--fault.times === 0) this.faults = this.faults.filter((other) => other !== fault);
      this.time.note(`disk ${operation} ${path} fails with ${fault.code}`);
      throw diskError(fault.code, operation, path);
    }
  }

  /** Before anybody uses it. */
  runOn(system: NodeJS.Platform): void {
    this.system = system;
    if (!hasDurableWrites(system)) delete this.openDurable;
  }

  /** Does what Windows refuses while somebody has the file open. */
  private whenClosed<T>(work: () => T, isEmptied = false): Promise<T> {
    return onceClosed(this.system, this.time, () => this.later(work), isEmptied);
  }

  /** Windows: a name cannot be taken from a file that is open, nor from a directory around it. */
  private checkClosed(node: SimNode | undefined, syscall: string, path: string): void {
    if (this.system !== 'win32' || node === undefined || !this.opened.has(node)) return;
    throw diskError(this.random.chance(0.5) ? 'EPERM' : 'EBUSY', syscall, path);
  }

  private mountOf(path: string): string | undefined {
    return this.mounts.findLast((mount) => `${path}/`.startsWith(`${mount}/`));
  }

  /** The system has locks for files, as macOS and Windows. */
  lockFiles(): void {
    this.openAlone = (path) =>
      this.later(() => {
        const file = this.openFile(path, 'a');
        return this.held.has(file) ? 'taken' : this.holdFile(file);
      });
  }

  private holdFile(file: SimFile): LockedFile {
    this.held.add(file);
    return { close: () => void this.held.delete(file) };
  }

  crash(): void {
    this.time.note('disk crash');
    this.generation++;
    this.openHandles = 0;
    this.opened.clear();
    this.held.clear();
    this.root.crash(this.random);
  }

  /** Damages a file as a bad sector does: no error tells of it. */
  flipBit(path: string, bit: number): void {
    this.fileAt(path, 'flip').flipBit(bit);
  }

  /** Cuts a file, also what was synced of it. */
  cutFile(path: string, length: number): void {
    this.fileAt(path, 'cut').cut(length, this.time.nowMs());
  }

  /** Paths of all files below a directory. */
  filesBelow(path: string): string[] {
    const found: string[] = [];
    for (const name of this.namesSync(path)) {
      const below = `${path}/${name}`;
      if (this.nodeAt(splitPath(below)) instanceof SimDirectory)
        found.push(...this.filesBelow(below));
      else found.push(below);
    }
    return found;
  }

  /** Bytes of all files. */
  get usedBytes(): number {
    return usedBytes(this.root);
  }

  // ---- asynchrony ----

  /** Runs `work` after a random time; what it throws rejects. */
  later<T>(work: () => T, costMs = 0): Promise<T> {
    const { generation } = this;
    const schedule = (operation: () => void): void =>
      this.schedule(
        costMs === 0 ? operation : () => this.time.io(costMs, () => this.schedule(operation)),
      );
    return new Promise((resolve, reject) => {
      schedule(() => {
        // Whoever asked before the power cut is not there any more.
        if (generation !== this.generation) return;
        try {
          resolve(work());
        } catch (error) {
          reject(error);
        }
      });
    });
  }

  // ---- nodes ----

  private nodeAt(parts: readonly string[]): SimNode | undefined {
    let node: SimNode | undefined = this.root;
    for (const part of parts) {
      if (!(node instanceof SimDirectory)) return undefined;
      node = node.entries.get(part);
    }
    return node;
  }

  private directoryOf(path: string, syscall: string): [SimDirectory, string] {
    const parts = splitPath(path);
    const name = parts.pop();
    const directory = this.nodeAt(parts);
    if (name === undefined || directory === undefined) throw diskError('ENOENT', syscall, path);
    if (!(directory instanceof SimDirectory)) throw diskError('ENOTDIR', syscall, path);
    return [directory, name];
  }

  private fileAt(path: string, syscall: string): SimFile {
    const node = this.nodeAt(splitPath(path));
    if (node === undefined) throw diskError('ENOENT', syscall, path);
    if (node instanceof SimDirectory) throw diskError('EISDIR', syscall, path);
    return node;
  }

  private directoryAt(path: string, syscall: string): SimDirectory {
    const node = this.nodeAt(splitPath(path));
    if (node === undefined) throw diskError('ENOENT', syscall, path);
    if (!(node instanceof SimDirectory)) throw diskError('ENOTDIR', syscall, path);
    return node;
  }

  private openFile(path: string, mode: OpenMode): SimFile {
    const [directory, name] = this.directoryOf(path, 'open');
    const known = directory.entries.get(name);
    if (known instanceof SimDirectory) throw diskError('EISDIR', 'open', path);
    if (known !== undefined && this.opened.isLeaving(known)) throw diskError('EPERM', 'open', path);
    if (known !== undefined && mode === 'wx') throw diskError('EEXIST', 'open', path);
    if (known !== undefined) {
      if (mode === 'w' || mode === 'w+') known.truncate(0, this.time.nowMs());
      return known;
    }
    if (mode === 'r' || mode === 'r+') throw diskError('ENOENT', 'open', path);
    const file = new SimFile(this.time.nowMs());
    directory.change([name, file]);
    return file;
  }

  /** Throws ENOSPC when the file may not grow to `length`. */
  reserve(file: SimFile, length: number, path: string): void {
    if (this.capacityBytes === Number.POSITIVE_INFINITY) return;
    const growth = length - file.length;
    if (growth > 0 && this.usedBytes + growth > this.capacityBytes) {
      throw diskError('ENOSPC', 'write', path);
    }
  }

  // ---- Disk ----

  open(path: string, mode: OpenMode): Promise<FileHandle> {
    return this.later(() => {
      this.check('open', path);
      if (this.openHandles >= this.handlesMax) throw diskError('EMFILE', 'open', path);
      return new SimFileHandle(this, this.openFile(path, mode), path, mode);
    });
  }

  /** With O_DSYNC. Missing where the system promises too little of it. */
  openDurable?: NonNullable<Disk['openDurable']> = (path) =>
    this.later(() => {
      this.check('open', path);
      if (this.openHandles >= this.handlesMax) throw diskError('EMFILE', 'open', path);
      const durable = this.system !== 'darwin';
      return new SimFileHandle(this, this.openFile(path, 'r+'), path, 'r+', durable);
    });

  readFile(path: string): Promise<Buffer> {
    return this.later(() => this.readFileSync(path));
  }

  writeFile(path: string, data: Uint8Array | string): Promise<void> {
    return this.later(() => this.writeFileSync(path, data));
  }

  rename(from: string, to: string): Promise<void> {
    return this.whenClosed(() => {
      this.check('rename', from);
      if (this.mountOf(from) !== this.mountOf(to)) throw diskError('EXDEV', 'rename', from);
      const [source, name] = this.directoryOf(from, 'rename');
      const [target, newName] = this.directoryOf(to, 'rename');
      const node = source.entries.get(name);
      if (node === undefined) throw diskError('ENOENT', 'rename', from);
      const there = target.entries.get(newName);
      if (there instanceof SimDirectory && there.entries.size > 0) {
        throw diskError('ENOTEMPTY', 'rename', to);
      }
      this.checkClosed(node, 'rename', from);
      this.checkClosed(there, 'rename', to);
      if (source === target) source.change([name, undefined], [newName, node]);
      else {
        target.change([newName, node]);
        source.change([name, undefined]);
      }
    });
  }

  unlink(path: string): Promise<void> {
    return this.whenClosed(() => this.unlinkSync(path));
  }

  mkdir(path: string, options: { recursive?: boolean } = {}): Promise<void> {
    return this.later(() => {
      this.check('mkdir', path);
      const parts = splitPath(path);
      for (let i = options.recursive ? 1 : parts.length; i <= parts.length; i++) {
        const part = parts.slice(0, i).join('/');
        const [directory, name] = this.directoryOf(part, 'mkdir');
        const known = directory.entries.get(name);
        if (known === undefined) directory.change([name, new SimDirectory()]);
        else if (!options.recursive || known instanceof SimFile) {
          throw diskError('EEXIST', 'mkdir', path);
        }
      }
    });
  }

  rmdir(path: string, isEmptied = false): Promise<void> {
    return this.whenClosed(() => {
      if (this.directoryAt(path, 'rmdir').entries.size > 0) {
        throw diskError('ENOTEMPTY', 'rmdir', path);
      }
      const [directory, name] = this.directoryOf(path, 'rmdir');
      directory.change([name, undefined]);
    }, isEmptied);
  }

  /** Names in random order: the real order means nothing. */
  readdir(path: string): Promise<string[]> {
    return this.later(() => {
      const names = [...this.directoryAt(path, 'scandir').entries.keys()];
      for (let i = names.length - 1; i > 0; i--) {
        const other = this.random.below(i + 1);
        [names[i], names[other]] = [names[other]!, names[i]!];
      }
      return names;
    });
  }

  stat(path: string): Promise<{ size: number; isDirectory: boolean; mtimeMs: number } | undefined> {
    return this.later(() => {
      const node = this.nodeAt(splitPath(path));
      if (node === undefined) return undefined;
      if (node instanceof SimDirectory) return { size: 4096, isDirectory: true, mtimeMs: 0 };
      return { size: node.length, isDirectory: false, mtimeMs: node.modifiedMs };
    });
  }

  hold(path: string): Promise<LockedFile | undefined> {
    return this.later(() => {
      if (this.shared) return undefined;
      this.check('open', path);
      return this.holdFile(this.openFile(path, 'wx'));
    });
  }

  isHeld(path: string): Promise<boolean | undefined> {
    return this.later(() => {
      const node = this.nodeAt(splitPath(path));
      if (node !== undefined && this.held.has(node)) return true;
      return this.shared ? undefined : false;
    });
  }

  syncDirectory(path: string): Promise<boolean> {
    let covered = 0;
    try {
      covered = this.directoryAt(path, 'fsync').changeCount;
    } catch (error) {
      return Promise.reject(error);
    }
    return syncIfPossible(() =>
      this.later(() => {
        this.check('syncDirectory', path);
        this.directoryAt(path, 'fsync').sync(covered);
      }),
    );
  }

  readFileSync(path: string): Buffer {
    this.check('read', path);
    const file = this.fileAt(path, 'open');
    const content = Buffer.allocUnsafe(file.length);
    file.read(0, content);
    return content;
  }

  writeFileSync(path: string, data: Uint8Array | string): void {
    this.check('open', path);
    const file = this.openFile(path, 'w');
    this.check('write', path);
    const bytes = Buffer.from(data as Uint8Array);
    this.reserve(file, bytes.length, path);
    file.write(0, bytes, this.time.nowMs());
  }

  unlinkSync(path: string): void {
    this.check('unlink', path);
    const file = this.fileAt(path, 'unlink');
    const [directory, name] = this.directoryOf(path, 'unlink');
    const remove = (): void => {
      if (directory.entries.get(name) === file) directory.change([name, undefined]);
    };
    // Who opened it may allow that it is removed, which happens when it is closed.
    const isAllowed = this.system === 'win32' && this.opened.has(file) && this.random.chance(0.5);
    if (isAllowed && this.opened.whenClosed(file, remove)) return;
    this.checkClosed(file, 'unlink', path);
    remove();
  }

  /** Names in a directory; none when it is missing. */
  namesSync(path: string): string[] {
    const node = this.nodeAt(splitPath(path));
    return node instanceof SimDirectory ? [...node.entries.keys()] : [];
  }

  existsSync(path: string): boolean {
    return this.nodeAt(splitPath(path)) !== undefined;
  }
}

function usedBytes(node: SimNode): number {
  if (node instanceof SimFile) return node.length;
  let sum = 0;
  for (const child of node.entries.values()) sum += usedBytes(child);
  return sum;
}
