/**
 * Files that tell whether their process lives, without a call for locks: Node has none.
 *
 * On Linux such a file is a Unix socket that somebody listens on. The kernel finds the listener by the file, whatever container, network
 * or pid namespace asks, and forgets it when the last thread of the process is gone, so also its last write. Other machines cannot
 * ask, so this is only for file systems that no other machine sees.
 *
 * A process may be without Unix sockets: nats-server's hardened unit for systemd allows none. Its id still tells those in the same pid namespace
 * that it is gone, so that a restart need not wait.
 *
 * macOS, BSD and Windows lock a file as they open it (`openAlone`), on network file systems too.
 */
import * as fs from 'node:fs';
import * as net from 'node:net';
import { basename, dirname } from 'node:path';
import type { LockedFile } from '../disk.ts';
import { bindHandle, canBind, listenOn } from '../sockets/bound-handle.ts';

/** `f_type` of file systems that belong to one kernel, and have sockets: statfs(2). */
const localFileSystems = new Set([
  0xef53, // ext2, ext3, ext4
  0x58465342, // XFS
  0x9123683e, // Btrfs
  0x2fc12fc1, // ZFS
  0xf2f52010, // F2FS
  0xca451a4e, // bcachefs
  0x01021994, // tmpfs
  0x794c7630, // overlayfs
]);

/** Bytes of a socket's address on Linux, without the zero behind it: unix(7). */
const addressBytesMax = 107;

/** So many may ask at the same time; more are sure that it is held. */
const backlog = 16;

/** Whoever may search the directory may ask. For the sticky bit systemd-tmpfiles does not take the file for an old one of /tmp. */
const openToAll = 0o1666;

function isLocal(path: string): boolean {
  if (process.platform !== 'linux') return false;
  try {
    return localFileSystems.has(fs.statfsSync(dirname(path)).type >>> 0);
  } catch {
    return false;
  }
}

/** A long path is reached through a descriptor of its directory. */
async function withAddress<T>(path: string, use: (address: string) => Promise<T>): Promise<T> {
  if (Buffer.byteLength(path) <= addressBytesMax) return use(path);
  await using directory = await fs.promises.open(dirname(path), 'r');
  return await use(`/proc/self/fd/${directory.fd}/${basename(path)}`);
}

export async function hold(path: string): Promise<LockedFile | undefined> {
  return isLocal(path) ? withAddress(path, listen) : undefined;
}

function listen(path: string): Promise<LockedFile | undefined> {
  return new Promise((resolve) => {
    const server = net.createServer((socket) => socket.destroy());
    server.on('error', () => resolve(undefined));
    server.on('listening', () => {
      server.unref();
      try {
        fs.chmodSync(path, openToAll);
      } catch {}
      resolve({ close: () => void server.close() });
    });
    const handle = canBind() ? bindHandle(path) : undefined;
    if (handle === undefined) server.listen({ path, exclusive: true });
    else if (typeof handle === 'string') resolve(undefined);
    else listenOn(server, handle, backlog);
  });
}

export async function isHeld(path: string): Promise<boolean | undefined> {
  const answer = await withAddress(path, knock);
  return answer === false && !isLocal(path) ? undefined : answer;
}

/** False: nobody listens here. */
const nobody = new Set(['ECONNREFUSED', 'ENOENT']);
/** We are not allowed, or have no room, to ask. */
const notAsked = new Set(['EAFNOSUPPORT', 'EMFILE', 'ENFILE']);

/** Everything else, such as a full queue of a process that was stopped, means that somebody is there. */
function knock(path: string): Promise<boolean | undefined> {
  return new Promise((resolve) => {
    const socket = net.connect({ path });
    socket.on('connect', () => {
      socket.destroy();
      resolve(true);
    });
    socket.on('error', ({ code = '' }: NodeJS.ErrnoException) => {
      resolve(notAsked.has(code) ? undefined : !nobody.has(code));
    });
  });
}

/** Two live namespaces of one kernel never have the same number. */
export function scopeOf(path: string): string {
  if (!isLocal(path)) return '';
  try {
    return /\d+/.exec(fs.readlinkSync('/proc/self/ns/pid'))?.[0] ?? '';
  } catch {
    return '';
  }
}

export function isGone(path: string, scope: string, pid: number): boolean {
  if (scope === '' || scope !== scopeOf(path)) return false;
  try {
    process.kill(pid, 0);
    return false;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ESRCH';
  }
}

/** Flags of `open` that Node does not name: libuv hands them on. */
const exclusively: Partial<Record<NodeJS.Platform, number>> = {
  // UV_FS_O_EXLOCK: shared with nobody.
  win32: 0x10000000,
  // O_EXLOCK, and O_NONBLOCK to be refused instead of waiting.
  darwin: 0x24,
  freebsd: 0x24,
  openbsd: 0x24,
  netbsd: 0x24,
};

const takenCodes = new Set(['EAGAIN', 'EBUSY']);
const unknownCodes = new Set(['ENOTSUP', 'EOPNOTSUPP', 'EINVAL']);

async function openExclusively(
  path: string,
  flags: number,
): Promise<LockedFile | 'taken' | undefined> {
  try {
    const fd = fs.openSync(path, fs.constants.O_RDWR | fs.constants.O_CREAT | flags, 0o600);
    return { close: () => fs.closeSync(fd) };
  } catch (error) {
    const { code = '' } = error as NodeJS.ErrnoException;
    if (takenCodes.has(code)) return 'taken';
    if (unknownCodes.has(code)) return undefined;
    throw error;
  }
}

const flags = exclusively[process.platform];
export const openAlone =
  flags === undefined ? undefined : (path: string) => openExclusively(path, flags);
