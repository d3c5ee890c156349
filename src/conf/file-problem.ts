import { goReasons } from '../platform/files/go-file-error.ts';

/**
 * `open /etc/x.conf: no such file or directory`: the complaint of Go about a file that cannot be
 * read, made from the error that Node threw for it.
 */
export function fileProblem(path: string, error: unknown): string {
  const { code, message } = error as { code?: string; message?: string };
  if (code === 'ERR_INVALID_ARG_VALUE') return `open ${path}: invalid argument`;
  const text = code !== undefined && Object.hasOwn(goReasons, code) ? goReasons[code] : undefined;
  const call = code === 'EISDIR' || code === 'EIO' ? 'read' : 'open';
  return `${call} ${path}: ${text ?? message ?? String(error)}`;
}
