/** What a file store is given: the machine, where its files are, and how they are encrypted. */

import type { Clock, Random, Scheduler, Timers } from '../../platform/clock.ts';
import type { Disk } from '../../platform/disk.ts';
import type { Logger } from '../../platform/logger.ts';
import type { Committer } from '../committer.ts';
import type { BlockCache } from './block-cache.ts';
import type { DiskSpace } from './disk-space.ts';

export interface StoreEncryption {
  /** The configured key. */
  readonly key: string;
  readonly cipher: 'chacha' | 'aes';
  /** Name of the account: part of the context of every key. */
  readonly account: string;
  /** An earlier key. Only the conversion at a start uses it (store/keys). */
  readonly previousKey?: string | undefined;
}

export interface FileStoreParts {
  readonly disk: Disk;
  readonly committer: Committer;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly scheduler: Scheduler;
  /** Whose turns its long work takes: the name of the account. */
  readonly owner?: string;
  readonly random: Random;
  /** For faults that cost no message. Those that do are reported to the listener. */
  readonly logger?: Logger | undefined;
  /** Shared by all streams of the server; a store of its own has a cache of its own. */
  readonly cache?: BlockCache | undefined;
  /** Shared too. Without it, a store does not notice that space is short, and has no reserve. */
  readonly space?: DiskSpace | undefined;
  /** Name of the stream. */
  readonly name: string;
  /** The stream's directory, absolute. */
  readonly directory: string;
  /** The same relative to the store directory, with `/`: how the committer names files. */
  readonly path: string;
  /** Where damaged parts go, absolute. */
  readonly quarantine: string;
  /** Awaited before a damaged file is changed. */
  readonly beforeMending?: () => Promise<void>;
  /** Opening removes nothing by age: the configuration may have changed elsewhere, and the clock is not checked yet. */
  readonly keepsExpired?: boolean;
  readonly encryption: StoreEncryption | undefined;
  /** A new block larger than this begins a new file; unset: as nats-server decides. */
  readonly blockBytesMax?: number | undefined;
}

export const filePermissions = 0o600;
export const directoryPermissions = 0o700;
