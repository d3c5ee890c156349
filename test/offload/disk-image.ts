import { removeTree } from '../../src/platform/files/read-if-there.ts';
import { makeDirectory, replaceFile } from '../../src/platform/files/replace-file.ts';
import type { SimDisk } from '../../src/platform/sim/sim-disk.ts';

/** Remembers a folder, as a snapshot of its volume would. The result puts it back durably, on this disk or another. */
export function imageOf(from: SimDisk, folder: string): (to: SimDisk) => Promise<void> {
  const files = new Map(
    from.filesBelow(folder).map((path) => [path, Buffer.from(from.readFileSync(path))]),
  );
  const foldersIn = (path: string): string[] =>
    files.has(path)
      ? []
      : [path, ...from.namesSync(path).flatMap((name) => foldersIn(`${path}/${name}`))];
  const folders = foldersIn(folder);
  return async (to) => {
    if (to.existsSync(folder)) await removeTree(to, folder);
    for (const path of folders) await makeDirectory(to, path, 0o700);
    for (const [path, bytes] of files) await replaceFile(to, path, bytes, 0o600);
  };
}
