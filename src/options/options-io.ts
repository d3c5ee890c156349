import { fileProblem } from '../conf/file-problem.ts';

/** The I/O that reading a configuration needs. `cli/` and `index.ts` pass the real implementation. */
export interface OptionsIo {
  /** The bytes of a file. Throws Node's error with `code` (ENOENT, EACCES, EISDIR…). */
  readFile(path: string): Uint8Array;
  /** The value of an environment variable. */
  env(name: string): string | undefined;
  /**
   * Describes the file at `path`, or returns undefined if there is none. `mode` has the Unix permission
   * bits.
   */
  stat(path: string): { isDirectory: boolean; mode: number } | undefined;
  /** The names in a directory; throws as `readFile` does. Without it, `declarations` must name each file. */
  list?(path: string): string[];
}

/** The text of a failed read as Go words it: `open PATH: no such file or directory`. */
export function fileErrorText(error: unknown, path: string): string {
  return fileProblem(path, error);
}
