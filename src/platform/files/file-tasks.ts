/** What file-thread.ts has done in its thread, and how. Each task is a few calls of the system. */
import * as fs from 'node:fs';

/** Larger files are read and written by Node's own threads, so that the small tasks do not wait behind them. */
export const taskBytesMax = 64 << 10;

export const fileTasks = {
  /** Undefined: it is too large. */
  readFile(path: string): Uint8Array | undefined {
    const fd = fs.openSync(path, 'r');
    try {
      // A copy: all the memory around a view would be sent along.
      return fs.fstatSync(fd).size > taskBytesMax ? undefined : new Uint8Array(fs.readFileSync(fd));
    } finally {
      fs.closeSync(fd);
    }
  },
  stat(path: string): { size: number; isDirectory: boolean; mtimeMs: number } | undefined {
    const stat = fs.statSync(path, { throwIfNoEntry: false });
    return stat && { size: stat.size, isDirectory: stat.isDirectory(), mtimeMs: stat.mtimeMs };
  },
  readdir: (path: string): string[] => fs.readdirSync(path),
  mkdir(path: string, mode: number): void {
    fs.mkdirSync(path, { mode });
  },
  writeAndRename(from: string, to: string, bytes: Uint8Array, mode: number): void {
    fs.writeFileSync(from, bytes, { mode });
    fs.renameSync(from, to);
  },
  open: (path: string, flags: string, mode: number): number => fs.openSync(path, flags, mode),
  close: (fd: number): void => fs.closeSync(fd),
  /** The bytes of this and the next one are latin1 text, which passes between threads faster than a buffer. */
  readStart(fd: number, length: number): string {
    const bytes = Buffer.allocUnsafe(length);
    return bytes.toString('latin1', 0, fs.readSync(fd, bytes, 0, length, 0));
  },
  write: (fd: number, text: string, position: number): number =>
    fs.writeSync(fd, text, position, 'latin1'),
  datasync: (fd: number): void => fs.fdatasyncSync(fd),
  syncDirectory(path: string): void {
    const fd = fs.openSync(path, 'r');
    try {
      fs.fsyncSync(fd);
    } finally {
      fs.closeSync(fd);
    }
  },
};

export type FileTasks = typeof fileTasks;
export type FileTask = readonly [name: keyof FileTasks, ...args: unknown[]];
export type TaskOutcome = { readonly value: unknown } | { readonly error: PlainError };

/** An error with the fields that Node gives it, which would otherwise be lost on the way to another thread. */
export interface PlainError {
  readonly message: string;
}

export const toPlainError = (error: unknown): PlainError => ({
  ...(error as Error),
  message: (error as Error).message,
});
export const fromPlainError = (plain: PlainError): Error =>
  Object.assign(new Error(plain.message), plain);

export function runFileTask([name, ...args]: FileTask): TaskOutcome {
  try {
    return { value: (fileTasks[name] as (...args: unknown[]) => unknown)(...args) };
  } catch (error) {
    return { error: toPlainError(error) };
  }
}
