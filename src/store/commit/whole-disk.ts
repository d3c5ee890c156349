/**
 * The disk with everything that is committed, also if it is not in its files yet. That takes a moment; on a full disk
 * it can take long. For reading small files by name: definitions, keys, names of blocks.
 */
import { basename } from 'node:path';
import type { Disk } from '../../platform/disk.ts';
import { unfinishedSuffix } from '../../platform/files/replace-file.ts';
import type { FileTable } from './file-table.ts';
import type { JournaledFile } from './journaled-file.ts';

export function wholeDisk(disk: Disk, directory: string, files: FileTable): Disk {
  const prefix = `${directory}/`;
  const pending = (path: string): JournaledFile | undefined =>
    path.startsWith(prefix) ? files.pendingAt(path.slice(prefix.length)) : undefined;
  const whole: Pick<Disk, 'readFile' | 'stat' | 'readdir'> = {
    async readFile(path) {
      const file = pending(path);
      if (file === undefined) return disk.readFile(path);
      const bytes = Buffer.alloc(await file.size());
      return bytes.subarray(0, await file.read(bytes, 0, bytes.length, 0));
    },
    async stat(path) {
      const file = pending(path);
      const found = await disk.stat(path);
      if (file === undefined) return found;
      return { isDirectory: false, mtimeMs: 0, ...found, size: await file.size() };
    },
    async readdir(path) {
      if (!`${path}/`.startsWith(prefix)) return disk.readdir(path);
      const inside = path.slice(prefix.length);
      // One that is written meanwhile may be missing in the answer of the disk.
      const before = files.pendingIn(inside);
      const names = new Set(await disk.readdir(path));
      for (const file of [...before, ...files.pendingIn(inside)]) {
        if (file.gone) continue;
        const name = basename(file.path);
        names.add(name);
        // It is being written.
        names.delete(name + unfinishedSuffix);
      }
      return [...names];
    },
  };
  return new Proxy(disk, {
    get(real, key) {
      const value: unknown = Reflect.get(whole, key) ?? Reflect.get(real, key);
      return typeof value === 'function' ? value.bind(real) : value;
    },
  });
}
