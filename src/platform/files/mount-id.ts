/**
 * Tells one mount of a file system from the next on Linux. Writes that were not synced survive the end of a process only as long as
 * the file system stays mounted, and a volume that is detached by force and attached again loses them without a reboot.
 */
import { readFileSync, realpathSync, statSync } from 'node:fs';

/** The functions return undefined for what does not exist. */
export interface KernelFiles {
  read(path: string): string | undefined;
  resolve(path: string): string | undefined;
  inodeOf(path: string): string | undefined;
}

function unlessMissing(look: (path: string) => string): (path: string) => string | undefined {
  return (path) => {
    try {
      return look(path);
    } catch {
      return undefined;
    }
  };
}

const kernelFiles: KernelFiles = {
  read: unlessMissing((path) => readFileSync(path, 'utf8')),
  resolve: unlessMissing((path) => realpathSync(path)),
  inodeOf: unlessMissing((path) => String(statSync(path, { bigint: true }).ino)),
};

/** The result has no slash. It is undefined if the mounts cannot be read. */
export function mountIdOf(path: string, files: KernelFiles = kernelFiles): string | undefined {
  const mount = findMount(files.read('/proc/self/mountinfo') ?? '', files.resolve(path) ?? path);
  if (mount === undefined) return undefined;
  const { id, device, type } = mount;
  const block = `/sys/dev/block/${device}`;
  // ext4 and XFS get a new folder in sysfs with each mount. Unlike the id of a mount, its inode is not used again, and is the
  // same in a container that has restarted on the same volume.
  const name = files.resolve(block)?.split('/').at(-1);
  const instance = name === undefined ? undefined : files.inodeOf(`/sys/fs/${type}/${name}`);
  // The kernel counts the disks that have been attached. A partition has the number of its disk.
  const attachment = files.read(`${block}/diskseq`) ?? files.read(`${block}/../diskseq`) ?? '';
  return `${device}-${attachment.trim()}-${instance === undefined ? `m${id}` : `i${instance}`}`;
}

/** The innermost mount that holds the path. Of several at one place, the last hides the others. */
function findMount(
  mountinfo: string,
  path: string,
): { id: string; device: string; type: string } | undefined {
  let found: ReturnType<typeof findMount>;
  let longest = -1;
  for (const line of mountinfo.split('\n')) {
    const [, id = '', device = '', escaped, type = ''] =
      /^(\d+) \d+ (\d+:\d+) \S+ (\S+) .*? - (\S+)/.exec(line) ?? [];
    if (escaped === undefined) continue;
    const point = escaped
      .replace(/\\([0-7]{3})/g, (_all, octal: string) =>
        String.fromCharCode(Number.parseInt(octal, 8)),
      )
      .replace(/\/$/, '');
    if (!`${path}/`.startsWith(`${point}/`) || point.length < longest) continue;
    found = { id, device, type };
    longest = point.length;
  }
  return found;
}
