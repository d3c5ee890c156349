/** The resources of the machine, from which limits are derived. */
import { readFileSync, type StatsFs, statfsSync } from 'node:fs';
import { hostname } from 'node:os';
import { memoryLimit } from '../../bin/memory-limit.mjs';
import type { FolderIdentity } from './files/folder-identity.ts';
import { chooseDefaultStore } from './files/store-volume.ts';
import { goTempDir } from './go-environment.ts';
import { collectSmallHeap } from './memory/node-memory.ts';
import { performance } from './node/real-time.ts';

export interface Machine {
  /** Memory in bytes: that of the machine, or what a container allows. */
  memoryBytes(): number;
  /** Bytes that may still be written to the file system of an existing path; undefined: nobody knows. */
  availableBytes(path: string): number | undefined;
  /** The host name of the machine or container. */
  hostName(): string;
  /** A text that changes with every boot of the machine. Undefined: the system has none. */
  bootId?(): string | undefined;
  /** What tells a folder from its copies. Undefined: it does not exist. */
  identifyFolder?(path: string): Promise<FolderIdentity | undefined>;
  /** A text that changes when the file system of an existing path may have been mounted again. Undefined: the system does not say. */
  mountId?(path: string): Promise<string | undefined>;
  /** The folder for temporary files. */
  tempDir(): string;
  /** Where a store without `store_dir` goes, if the machine has a better place than `temporaryStore`. */
  defaultStore?(temporaryStore: string): string;
  /** Frees unused memory at once. It blocks, so call it only when idle. A large heap is left to the runtime. */
  releaseMemory(): void;
}

/** Blocks are counted in `frsize`, which is not `bsize` on every file system. */
export const availableBytesOf = ({ bavail, frsize }: Pick<StatsFs, 'bavail' | 'frsize'>): number =>
  bavail * frsize;

/** Monitoring asks for the limit with each request, and a container can be resized while it runs. */
const memoryLastsMs = 10_000;
let memory = { bytes: 0, untilMs: 0 };

export const nodeMachine: Machine = {
  memoryBytes: () => {
    const nowMs = performance.now();
    if (nowMs >= memory.untilMs) memory = { bytes: memoryLimit(), untilMs: nowMs + memoryLastsMs };
    return memory.bytes;
  },
  availableBytes: (path) => {
    try {
      return availableBytesOf(statfsSync(path));
    } catch {
      return undefined;
    }
  },
  hostName: () => hostname(),
  bootId: () => {
    try {
      return /^[\w-]+/.exec(readFileSync('/proc/sys/kernel/random/boot_id', 'latin1'))?.[0];
    } catch {
      return undefined;
    }
  },
  // Only offloading and clusters need these two, so most starts do not load them.
  identifyFolder: async (path) =>
    (await import('./files/folder-identity.ts')).identifyFolder(path, nodeMachine.bootId?.()),
  mountId: async (path) => (await import('./files/folder-identity.ts')).mountIdOf(path),
  tempDir: () => goTempDir(process.env, process.platform),
  defaultStore: (temporaryStore) =>
    chooseDefaultStore(temporaryStore, process.env.TNATSD_STORE_VOLUME),
  releaseMemory: collectSmallHeap,
};

/** A machine of 1 GiB of memory with 10 GiB to write. */
export const simMachine: Machine = {
  memoryBytes: () => 2 ** 30,
  availableBytes: () => 10 * 2 ** 30,
  hostName: () => 'sim',
  tempDir: () => '/tmp',
  releaseMemory: () => {},
};
