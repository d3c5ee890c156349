/**
 * The file system as a parameter. Asynchronous except for the `*Sync` calls, which are allowed only
 * before "Server is ready" and in the command line. Errors carry Node's `code` (ENOENT, EIO…).
 * The simulated disk (sim-disk.ts) implements the same and can lose, tear and reorder what was
 * not synced.
 */
export interface FileHandle {
  /** Stands for this file in a `FileNote`. */
  readonly descriptor?: number | undefined;
  /** Reads up to `length` bytes at `position` into `buffer`; returns the bytes read, 0 at the end. */
  read(buffer: Uint8Array, offset: number, length: number, position: number): Promise<number>;
  /** Writes at `position`; may be short: returns the bytes written. */
  write(buffer: Uint8Array, offset: number, length: number, position: number): Promise<number>;
  /** The same for buffers that are to lie one behind the other: returns the bytes written of all. */
  writev(buffers: readonly Uint8Array[], position: number): Promise<number>;
  /**
   * Writes without waiting for another thread, for a few bytes. Returns the number of bytes written. That is 0 if the write may
   * wait for the disk, because the handle is durable or such writes were slow lately. Use `write` then. It blocks
   * the thread on a frozen file system, so nothing calls it under default settings.
   */
  writeNow?(bytes: Uint8Array, position: number): number;
  /**
   * Writes all of `buffers`, and then the note, in one round trip to another thread. An error of the note is ignored. Returns undefined,
   * and does nothing, if that is not quicker than two writes now.
   */
  writeAndNote?(
    buffers: readonly Uint8Array[],
    position: number,
    note: FileNote,
  ): Promise<void> | undefined;
  /** Makes written data (and the size needed to read it) durable. */
  datasync(): Promise<void>;
  /**
   * The same in a line of syncs that are done one after the other, and hold up no other calls. That is cheaper for many files.
   * Undefined: there is no such line now, and nothing was done.
   */
  datasyncInLine?(): Promise<void> | undefined;
  sync(): Promise<void>;
  truncate(length: number): Promise<void>;
  size(): Promise<number>;
  close(): Promise<void>;
}

/** A few bytes for the start of another file, which must stay open until they are written. */
export interface FileNote {
  readonly descriptor: number;
  readonly bytes: Buffer;
}

/** A file that its process has until it closes it, or ends in whatever way. */
export interface LockedFile {
  close(): void;
}

export type OpenMode = 'r' | 'r+' | 'w' | 'w+' | 'a' | 'wx';

export interface Disk {
  /** The same disk for files that a login needs. Its calls do not wait behind those of a store whose volume hangs. */
  readonly forLogins?: Disk;
  open(path: string, mode: OpenMode, permissions?: number): Promise<FileHandle>;
  /**
   * Opens an existing file for writing; a write resolves once its bytes are durable, in one step where write and
   * `datasync` are two. Missing where the system does not promise that. After an error the bytes may be there or not.
   */
  openDurable?(path: string): Promise<FileHandle>;
  readFile(path: string): Promise<Buffer>;
  writeFile(path: string, data: Uint8Array | string, permissions?: number): Promise<void>;
  /**
   * `writeFile` and `rename` as one task, where that is quicker now. Undefined: it is not, and nothing was done. After an
   * error `from` may be there.
   */
  writeAndRename?(
    from: string,
    to: string,
    data: Uint8Array,
    permissions: number,
  ): Promise<void> | undefined;
  /** On Windows this waits for a moment while somebody has one of the files open; so does `unlink`. */
  rename(from: string, to: string): Promise<void>;
  unlink(path: string): Promise<void>;
  /** Permissions default to 0750. */
  mkdir(path: string, options?: { recursive?: boolean; permissions?: number }): Promise<void>;
  /** `isEmptied`: all files in it were removed. Those that somebody has open may keep a name until they are closed: it waits for a moment. */
  rmdir(path: string, isEmptied?: boolean): Promise<void>;
  readdir(path: string): Promise<string[]>;
  stat(path: string): Promise<{ size: number; isDirectory: boolean; mtimeMs: number } | undefined>;
  /**
   * Makes a file of which everybody on this machine, in other containers too, can tell whether its process still has it. Undefined,
   * and nothing made, where the file system cannot do that, or other machines may see the file.
   */
  hold(path: string): Promise<LockedFile | undefined>;
  /** Undefined: nobody can tell from here. */
  isHeld(path: string): Promise<boolean | undefined>;
  /**
   * Names the processes that know one another by their ids, when nobody else can see the path; empty otherwise. Missing where
   * `openAlone` is there.
   */
  scopeOf?(path: string): string;
  /** True when a process of that scope, on this path, surely is not there any more. */
  isGone?(path: string, scope: string, pid: number): boolean;
  /**
   * Opens a file for this process alone, and makes it where it is missing. Only where the system has such locks for files, also on
   * network file systems (macOS, BSD, Windows); undefined where this file system has none.
   */
  openAlone?(path: string): Promise<LockedFile | 'taken' | undefined>;
  /** Makes the entries of a directory durable. False: this file system cannot do that. */
  syncDirectory(path: string): Promise<boolean>;
  /** See `FileHandle.datasyncInLine`. */
  syncDirectoryInLine?(path: string): Promise<boolean> | undefined;
  readFileSync(path: string): Buffer;
  writeFileSync(path: string, data: Uint8Array | string, permissions?: number): void;
  unlinkSync(path: string): void;
  existsSync(path: string): boolean;
}
