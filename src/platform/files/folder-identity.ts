/** What tells a folder from its copies. None of it is stored in the folder, so copying the files does not carry it along. */
import { readFileSync, statSync } from 'node:fs';

/** Each text is empty if the system does not say. */
export interface FolderIdentity {
  /** The time at which the folder was created. A copy of its files has another, but a snapshot of its volume has the same. */
  readonly born: string;
  readonly inode: string;
  /** The serial number of its disk, which a volume from a snapshot does not share. */
  readonly disk: string;
  /** The Kubernetes namespace of this process. */
  readonly namespace: string;
  /** The boot of the machine and the number of the device. While both stay the same, so does the file system. */
  readonly mount: string;
}

/** Where Linux shows the id of a logical volume, a disk, or the disk of a partition. */
const diskIdFiles = ['dm/uuid', 'wwid', 'serial', 'device/wwid', 'device/serial'].flatMap(
  (name) => [name, `../${name}`],
);

function textIn(path: string): string {
  try {
    return readFileSync(path, 'latin1').trim();
  } catch {
    return '';
  }
}

/** `read` returns the text of a file of the system, or nothing. Undefined: the folder does not exist. */
export function identifyFolder(
  path: string,
  bootId: string | undefined,
  read: (path: string) => string = textIn,
): FolderIdentity | undefined {
  const found = statSync(path, { bigint: true, throwIfNoEntry: false });
  if (found === undefined) return undefined;
  const { birthtimeNs, ctimeNs, ino, dev } = found;
  const major = ((dev >> 8n) & 0xfffn) | ((dev >> 32n) & ~0xfffn);
  const minor = (dev & 0xffn) | ((dev >> 12n) & 0xffff_ff00n);
  const diskIds = diskIdFiles.map((name) => read(`/sys/dev/block/${major}:${minor}/${name}`));
  return {
    // Where Node cannot get that time, it gives 0 or the time of the last change.
    born: birthtimeNs > 0n && birthtimeNs !== ctimeNs ? `${birthtimeNs}` : '',
    inode: ino > 0n ? `${ino}` : '',
    disk: diskIds.find((id) => id !== '') ?? '',
    namespace:
      read('/var/run/secrets/kubernetes.io/serviceaccount/namespace') ||
      (/^search\s+([\w-]+)\.svc\./m.exec(read('/etc/resolv.conf'))?.[1] ?? ''),
    mount: bootId === undefined ? '' : `${bootId} ${dev}`,
  };
}
