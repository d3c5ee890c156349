import { basename, dirname, join } from 'node:path';
import type { OptionsIo } from '../options-io.ts';

const configName = /\.(?:conf|json)$/i;

function patternOf(name: string): RegExp {
  const escaped = name.replace(/[.+^${}()|[\]\\]/g, '\\$&');
  return new RegExp(`^${escaped.replace(/\*+/g, '.*').replaceAll('?', '.')}$`, 'su');
}

/**
 * The .conf and .json files of a directory, or the files that match `*` and `?` in the last part of `path`, sorted by name.
 * Hidden files are left out: editors and Kubernetes put their own there. Undefined: `path` names one file. Throws the
 * error of a directory that cannot be read.
 */
export function matchingFiles(io: OptionsIo, path: string): string[] | undefined {
  const found = io.stat(path);
  const isPattern = found === undefined && /[*?]/.test(basename(path));
  if (io.list === undefined || !(isPattern || found?.isDirectory)) return undefined;
  const [directory, pattern] = isPattern
    ? [dirname(path), patternOf(basename(path))]
    : [path, configName];
  return io
    .list(directory)
    .filter((name) => !name.startsWith('.') && pattern.test(name))
    .sort()
    .map((name) => join(directory, name))
    .filter((file) => io.stat(file)?.isDirectory !== true);
}
