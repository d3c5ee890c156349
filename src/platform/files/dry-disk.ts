/**
 * The real disk, on which a start can do all that it wants and nothing changes: what is written lands in a folder of its own and is
 * read from there again. What the system would refuse is refused: a folder that is not there, or not for us to write to.
 */
import * as fs from 'node:fs';
import { dirname, join, resolve, sep } from 'node:path';
import type { Disk } from '../disk.ts';
import { nodeDisk } from '../node/node-disk.ts';

export interface DryDiskParts {
  /** Where changes go: an empty folder. */
  readonly folder: string;
  /** Below this path only what was written here is seen: somebody may be using it. */
  readonly hidden: string;
}

export function dryDisk({ folder, hidden }: DryDiskParts): Disk {
  const copyOf = (path: string): string =>
    join(folder, resolve(path).replace(/^([A-Za-z]):/, '$1'));
  const isHidden = (path: string): boolean => resolve(path).startsWith(resolve(hidden) + sep);

  /** Where `path` is read: as it was written here, else as it is. */
  const toRead = (path: string): string => {
    const copy = copyOf(path);
    return fs.existsSync(copy) || isHidden(path) ? copy : path;
  };

  /** Where `path` is written; throws what the system would say of it. */
  const toWrite = (path: string): string => {
    const copy = copyOf(path);
    const around = dirname(resolve(path));
    if (!fs.existsSync(dirname(copy))) {
      allowed(path, around);
      fs.mkdirSync(dirname(copy), { recursive: true });
    }
    if (!fs.existsSync(copy) && !isHidden(path) && fs.existsSync(path)) allowed(path, path);
    return copy;
  };

  return {
    open: (path, mode, permissions) =>
      nodeDisk.open(mode === 'r' ? toRead(path) : toWrite(path), mode, permissions),
    readFile: (path) => nodeDisk.readFile(toRead(path)),
    writeFile: async (path, data, permissions) =>
      nodeDisk.writeFile(toWrite(path), data, permissions),
    rename: async (from, to) => nodeDisk.rename(toRead(from), toWrite(to)),
    unlink: async (path) => {
      if (toRead(path) !== path) await nodeDisk.unlink(toRead(path));
    },
    async mkdir(path, options) {
      if (!isHidden(path) && fs.existsSync(path)) throw failed('EEXIST', path);
      await nodeDisk.mkdir(toWrite(path), options);
    },
    rmdir: async (path) => {
      if (toRead(path) !== path) await nodeDisk.rmdir(toRead(path));
    },
    async readdir(path) {
      const places = isHidden(`${path}${sep}x`) ? [copyOf(path)] : [path, copyOf(path)];
      const found = places.filter((place) => fs.existsSync(place));
      if (found.length === 0) return nodeDisk.readdir(path);
      const names = await Promise.all(found.map((place) => nodeDisk.readdir(place)));
      return [...new Set(names.flat())];
    },
    stat: (path) => nodeDisk.stat(!isHidden(path) && fs.existsSync(path) ? path : toRead(path)),
    hold: async (path) => nodeDisk.hold(toWrite(path)),
    isHeld: (path) => nodeDisk.isHeld(toRead(path)),
    ...(nodeDisk.scopeOf && { scopeOf: (path) => nodeDisk.scopeOf?.(toRead(path)) ?? '' }),
    ...(nodeDisk.isGone && {
      isGone: (path, scope, pid) => nodeDisk.isGone?.(toRead(path), scope, pid) === true,
    }),
    ...(nodeDisk.openAlone && { openAlone: async (path) => nodeDisk.openAlone?.(toWrite(path)) }),
    syncDirectory: () => Promise.resolve(true),
    readFileSync: (path) => nodeDisk.readFileSync(toRead(path)),
    writeFileSync: (path, data, permissions) =>
      nodeDisk.writeFileSync(toWrite(path), data, permissions),
    unlinkSync(path) {
      if (toRead(path) !== path) nodeDisk.unlinkSync(toRead(path));
    },
    existsSync: (path) => nodeDisk.existsSync(toRead(path)),
  };
}

/** May `place` be written to? The error names `path`. */
function allowed(path: string, place: string): void {
  try {
    fs.accessSync(place, fs.constants.W_OK);
  } catch (error) {
    throw Object.assign(error as Error, { path });
  }
  if (place !== path && !fs.statSync(place).isDirectory()) throw failed('ENOTDIR', path);
}

function failed(code: string, path: string): Error {
  return Object.assign(new Error(`${code}: ${path}`), { code, path });
}
