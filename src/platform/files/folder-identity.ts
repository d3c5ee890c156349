/**
 * What the system knows about where a folder is. None of it is stored in the folder, so copying the files does not carry it along. It
 * tells a folder from its copies, and one mount of its file system from the next. Only Linux shows more than the folder's own inode.
 */
import { randomUUID } from 'node:crypto';
import { readdirSync, readFileSync, realpathSync, statSync } from 'node:fs';

/** Each text is empty if the system does not say. */
export interface FolderIdentity {
  /** The time at which the folder was created. A copy of its files has another, but a snapshot of its volume has the same. */
  readonly born: string;
  readonly inode: string;
  /** The serial number of its disk, which a volume from a snapshot does not share. */
  readonly disk: string;
  /** Its path from the root of its file system, with the export or dataset. That names a volume which is no disk of its own. */
  readonly volume: string;
  /** The hardware addresses of the machine, separated by blanks. The clone of a virtual machine has others. Empty in Kubernetes. */
  readonly machine: string;
  /** The Kubernetes namespace of this process. */
  readonly namespace: string;
  /** The boot of the machine and the number of the device. While both stay the same, so does the file system. */
  readonly mount: string;
}

/** The functions return undefined for what does not exist. */
export interface KernelFiles {
  read(path: string): string | undefined;
  list(path: string): string[] | undefined;
  resolve(path: string): string | undefined;
  inodeOf(path: string): string | undefined;
}

function unlessMissing<T>(look: (path: string) => T): (path: string) => T | undefined {
  return (path) => {
    try {
      return look(path);
    } catch {
      return undefined;
    }
  };
}

const kernelFiles: KernelFiles = {
  read: unlessMissing((path) => readFileSync(path, 'utf8').trim()),
  list: unlessMissing((path) => readdirSync(path)),
  resolve: unlessMissing((path) => realpathSync(path)),
  inodeOf: unlessMissing((path) => String(statSync(path, { bigint: true }).ino)),
};

/** Where Linux shows the id of a logical volume or a disk. */
const diskIdFiles = ['dm/uuid', 'wwid', 'serial', 'device/wwid', 'device/serial'];

/** Undefined: the folder does not exist. */
export function identifyFolder(
  path: string,
  bootId: string | undefined,
  files = kernelFiles,
): FolderIdentity | undefined {
  const found = statSync(path, { bigint: true, throwIfNoEntry: false });
  if (found === undefined) return undefined;
  const { birthtimeNs, ctimeNs, ino, dev } = found;
  const major = ((dev >> 8n) & 0xfffn) | ((dev >> 32n) & ~0xfffn);
  const minor = (dev & 0xffn) | ((dev >> 12n) & 0xffff_ff00n);
  const diskIds = diskIdFiles.map((name) => readOfDisk(files, `${major}:${minor}`, name));
  const mount = findMount(files, path);
  const namespace =
    files.read('/var/run/secrets/kubernetes.io/serviceaccount/namespace') ||
    (/^search\s+([\w-]+)\.svc\./m.exec(files.read('/etc/resolv.conf') ?? '')?.[1] ?? '');
  return {
    // Where Node cannot get that time, it gives 0 or the time of the last change.
    born: birthtimeNs > 0n && birthtimeNs !== ctimeNs ? `${birthtimeNs}` : '',
    inode: ino > 0n ? `${ino}` : '',
    disk: diskIds.find((id) => id !== '') ?? '',
    volume: mount === undefined ? '' : volumeOf(mount),
    // A pod may move to another machine with its volume.
    machine: namespace === '' ? hardwareAddresses(files).join(' ') : '',
    namespace,
    mount: bootId === undefined ? '' : `${bootId} ${dev}`,
  };
}

/**
 * Writes that were not synced survive the end of a process only as long as the file system stays mounted, and a volume that is detached
 * by force and attached again loses them without a reboot. So two calls give the same text only if the mount is known to be the same.
 * The text has no slash. It is undefined if the mounts cannot be read.
 */
export function mountIdOf(path: string, files = kernelFiles): string | undefined {
  const mount = findMount(files, path);
  if (mount === undefined) return undefined;
  const { id, device, type, point } = mount;
  // ext4 and XFS get a new folder in sysfs with each mount. Unlike the id of a mount, its inode is not used again, and is the
  // same in a container that has restarted on the same volume.
  const name = files.resolve(`/sys/dev/block/${device}`)?.split('/').at(-1);
  const instance = name === undefined ? undefined : files.inodeOf(`/sys/fs/${type}/${name}`);
  // The kernel counts the disks that have been attached.
  const disk = `${device}-${readOfDisk(files, device, 'diskseq')}`;
  if (instance !== undefined) return `${disk}-i${instance}`;
  // These two cannot come back with a part of their data. Any other may be mounted again under its old id.
  return point === '' || type === 'tmpfs' ? `${disk}-m${id}` : `${disk}-u${randomUUID()}`;
}

/** A partition has the values of its disk. */
function readOfDisk(files: KernelFiles, device: string, name: string): string {
  const block = `/sys/dev/block/${device}`;
  return files.read(`${block}/${name}`) || (files.read(`${block}/../${name}`) ?? '');
}

/** Those of bridges and containers are left out, and so are random ones, because they change with a restart. */
function hardwareAddresses(files: KernelFiles): string[] {
  return (files.list('/sys/class/net') ?? [])
    .map((name) => `/sys/class/net/${name}`)
    .filter((card) => files.inodeOf(`${card}/device`) !== undefined)
    .filter((card) => files.read(`${card}/addr_assign_type`) === '0')
    .flatMap((card) => files.read(`${card}/address`) || [])
    .sort();
}

interface Mount {
  readonly id: string;
  readonly device: string;
  readonly type: string;
  readonly source: string;
  /** Without a slash at its end, so it is empty for the root. */
  readonly point: string;
  /** That of the folder, from the root of the file system. */
  readonly innerPath: string;
}

/** The name of a device and the address of a file server may change while the volume stays the same, so they are left out. */
function volumeOf({ type, source, innerPath }: Mount): string {
  if (type === 'zfs') return `${source}${innerPath}`;
  const exported = /(?::|^\/\/[^/]+)(\/.*)$/.exec(source)?.[1] ?? '';
  return `${exported.replace(/\/$/, '')}${innerPath}`;
}

/** The innermost mount that holds the path. Of several at one place, the last hides the others. */
function findMount(files: KernelFiles, given: string): Mount | undefined {
  const path = files.resolve(given) ?? given;
  let found: Mount | undefined;
  for (const line of (files.read('/proc/self/mountinfo') ?? '').split('\n')) {
    const [, id = '', device = '', root = '', escaped, type = '', source = ''] =
      /^(\d+) \d+ (\d+:\d+) (\S+) (\S+) .*? - (\S+) (\S*)/.exec(line) ?? [];
    if (escaped === undefined) continue;
    const point = decodePath(escaped);
    if (!`${path}/`.startsWith(`${point}/`) || point.length < (found?.point.length ?? 0)) continue;
    const innerPath = decodePath(root) + path.slice(point.length);
    found = { id, device, type, source, point, innerPath };
  }
  return found;
}

function decodePath(escaped: string): string {
  return escaped
    .replace(/\\([0-7]{3})/g, (_all, octal: string) =>
      String.fromCharCode(Number.parseInt(octal, 8)),
    )
    .replace(/\/$/, '');
}
