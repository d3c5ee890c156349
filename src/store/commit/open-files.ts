/**
 * Descriptors of the store's files: few are open at a time, the least recently used goes first. When the
 * system has none left (EMFILE, ENFILE) others are closed and it is tried again.
 */
import type { Disk, FileHandle } from '../../platform/disk.ts';
import { PathMap } from './path-map.ts';

/** As many streams can be written to in turn without opening files anew. */
export const openFilesMax = 2048;
export const filePermissions = 0o600;

interface OpenFile {
  readonly path: string;
  readonly handle: FileHandle;
  users: number;
  /** Left the table: close it when nobody uses it any more. */
  gone: boolean;
}

interface Opening {
  readonly promise: Promise<OpenFile>;
  /** The path became another file meanwhile. */
  stale: boolean;
}

export class OpenFiles {
  private readonly disk: Disk;
  private readonly limit: number;
  /** Least recently used first. */
  private readonly files = new PathMap<OpenFile>();
  private readonly opening = new PathMap<Opening>();

  constructor(disk: Disk, limit = openFilesMax) {
    this.disk = disk;
    this.limit = limit;
  }

  get count(): number {
    return this.files.size + this.opening.size;
  }

  /**
   * Runs `work` with a descriptor for reading and writing. A missing file is made when `onCreated` is given,
   * which is called then; else ENOENT.
   */
  async use<T>(
    path: string,
    onCreated: (() => void) | undefined,
    work: (handle: FileHandle) => Promise<T>,
  ): Promise<T> {
    let file = this.files.get(path) ?? (await this.openOnce(path, onCreated));
    while (file.gone && file.users === 0) file = await this.openOnce(path, onCreated);
    file.users++;
    this.touch(file);
    try {
      return await work(file.handle);
    } finally {
      file.users--;
      if (file.gone) this.closeIdle(file);
      else this.shrink(this.limit);
    }
  }

  /** The next use opens it anew: its descriptor is not to be trusted, or the path is another file now. */
  forget(path: string): void {
    const opening = this.opening.get(path);
    if (opening !== undefined) {
      opening.stale = true;
      this.opening.delete(path);
    }
    const file = this.files.get(path);
    if (file === undefined) return;
    this.files.delete(path);
    file.gone = true;
    this.closeIdle(file);
  }

  /** The same for a file, or for all that are below a directory. */
  forgetTree(path: string): void {
    for (const known of [...this.files.inside(path), ...this.opening.inside(path)])
      this.forget(known);
  }

  async closeAll(): Promise<void> {
    await Promise.all([...this.files.entries()].map(([, file]) => this.close(file)));
  }

  private touch(file: OpenFile): void {
    if (file.gone) return;
    this.files.set(file.path, file);
  }

  private async openOnce(path: string, onCreated: (() => void) | undefined): Promise<OpenFile> {
    const already = this.opening.get(path);
    if (already !== undefined) {
      // It may fail for somebody who would not make the file.
      await already.promise.catch(() => {});
      return this.files.get(path) ?? this.openOnce(path, onCreated);
    }
    const opening: Opening = { promise: this.open(path, onCreated), stale: false };
    this.opening.set(path, opening);
    try {
      const file = await opening.promise;
      if (opening.stale) {
        this.closeIdle(file);
        return this.openOnce(path, onCreated);
      }
      this.files.set(path, file);
      return file;
    } finally {
      if (this.opening.get(path) === opening) this.opening.delete(path);
    }
  }

  private async open(path: string, onCreated: (() => void) | undefined): Promise<OpenFile> {
    this.shrink(this.limit - 1);
    try {
      return opened(path, await this.tryOpen(path, 'r+'));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT' || onCreated === undefined)
        throw error;
      const handle = await this.tryOpen(path, 'w+');
      onCreated();
      return opened(path, handle);
    }
  }

  private async tryOpen(path: string, mode: 'r+' | 'w+'): Promise<FileHandle> {
    return openWithCapacity(this.disk, path, mode, () => this.makeRoom());
  }

  /** Closes half of those that nobody uses; false when there are none. */
  makeRoom(): Promise<boolean> {
    const idle = [...this.files.entries()].flatMap(([, file]) => (file.users === 0 ? file : []));
    if (idle.length === 0) return Promise.resolve(false);
    const some = idle.slice(0, Math.ceil(idle.length / 2));
    return Promise.all(some.map((file) => this.close(file))).then(() => true);
  }

  private shrink(limit: number): void {
    if (this.files.size <= limit) return;
    for (const [, file] of this.files.entries()) {
      if (file.users > 0) continue;
      void this.close(file);
      if (this.files.size <= limit) return;
    }
  }

  private close(file: OpenFile): Promise<void> {
    if (this.files.get(file.path) === file) this.files.delete(file.path);
    file.gone = true;
    return file.handle.close().catch(() => {});
  }

  private closeIdle(file: OpenFile): void {
    if (file.users === 0) file.handle.close().catch(() => {});
  }
}

function opened(path: string, handle: FileHandle): OpenFile {
  return { path, handle, users: 0, gone: false };
}

export function isOutOfDescriptors(error: unknown): boolean {
  const { code } = error as NodeJS.ErrnoException;
  return code === 'EMFILE' || code === 'ENFILE';
}

/** Opens; when descriptors are used up and `makeRoom` closed some, again. */
export function openWithCapacity(
  disk: Disk,
  path: string,
  mode: 'r+' | 'w+',
  makeRoom: () => Promise<boolean>,
): Promise<FileHandle> {
  return withCapacity(() => disk.open(path, mode, filePermissions), makeRoom);
}

/** The same with `openDurable`; undefined where there is no such thing. */
export async function openDurableWithCapacity(
  disk: Disk,
  path: string,
  makeRoom: () => Promise<boolean>,
): Promise<FileHandle | undefined> {
  if (disk.openDurable === undefined) return undefined;
  return withCapacity(async () => (await disk.openDurable?.(path)) as FileHandle, makeRoom);
}

async function withCapacity(
  open: () => Promise<FileHandle>,
  makeRoom: () => Promise<boolean>,
): Promise<FileHandle> {
  for (;;) {
    try {
      return await open();
    } catch (error) {
      if (!isOutOfDescriptors(error) || !(await makeRoom())) throw error;
    }
  }
}
