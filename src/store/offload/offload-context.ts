/** What the parts of one stream's offloading share. */

import type { FewAtATime } from '../../base/few-at-a-time.ts';
import type { Clock, Random, Timers } from '../../platform/clock.ts';
import type { Bucket } from '../../s3/bucket.ts';
import type { OffloadStore } from '../file/offload-store.ts';
import type { Lineage } from '../lineage.ts';
import type { StorePlace } from '../store-place.ts';
import type { ObjectCache } from './object-cache.ts';
import type { ObjectList } from './object-list.ts';
import type { ReadSlots } from './read-slots.ts';
import type { ReadyStubs } from './ready-stubs.ts';
import type { OffloadJobs } from './worker/jobs.ts';

export interface OffloadRules {
  /** Encrypts new objects, unless it is empty. */
  readonly key: string;
  readonly oldKeys: readonly string[];
  readonly uploadAfterMs: number;
  readonly sweepIntervalMs: number;
  readonly deleteAfterMs: number;
}

export interface ServerIdentity extends StorePlace {
  /** Empty for a single server. */
  readonly cluster: string;
}

export interface OffloadHost {
  readonly bucket: Bucket;
  readonly jobs: OffloadJobs;
  /** A reload replaces them. */
  readonly rules: OffloadRules;
  /** Undefined in a restore, whose stream no server has yet. */
  readonly server: ServerIdentity | undefined;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  /** A reader has waited this long for the bucket. */
  onRead(ms: number): void;
}

/** Each kind of work has its own limit for the whole server, so a read never waits behind an upload. */
export interface SharedLimits {
  readonly cache: ObjectCache;
  readonly stubs: ReadyStubs;
  readonly reads: ReadSlots;
  readonly uploads: FewAtATime;
  readonly conversions: FewAtATime;
  readonly listings: FewAtATime;
}

/** The stream, as its offloading sees it. */
export interface OffloadOwner {
  readonly lineage: Lineage;
  /** See old-histories.ts. */
  readonly nameKey: string;
  /** Where its messages move to. With `nowhere`, they stay where they are. */
  readonly direction: 'bucket' | 'disk' | 'nowhere';
  /** So many bytes of the newest messages stay whole. */
  readonly keptBytes: number;
  /** The most that its whole messages may take on disk. */
  readonly budgetBytes: number;
  /** A stream without replicas is its own leader. A replica is `behind` while it is being filled or repaired. */
  readonly role: 'leader' | 'follower' | 'behind';
  /** A new message can remove others of its subject, by a limit or as a rollup. */
  readonly replacesMessages: boolean;
  /** False while its lineage may be outdated, or is being changed. */
  mayWrite(): boolean;
  /** Only a leader calls it. `reason` says why it forks, if it does. */
  changeLineage(next: Lineage, reason?: string): void;
  /** Resolves with whether it leads, and has every change that any replica had applied before this call. */
  confirmLeader(): Promise<boolean>;
  /** The description that ends each object. */
  describe(): Buffer;
  /** Whether the server's limit allows so many more bytes on disk. */
  hasCapacity(bytes: number): boolean;
  onConverted(): void;
  warn(text: string): void;
}

export interface OffloadContext {
  readonly host: OffloadHost;
  readonly shared: SharedLimits;
  readonly owner: OffloadOwner;
  readonly store: OffloadStore;
  readonly objects: ObjectList;
  /** It is aborted when the offloading stops. */
  readonly signal: AbortSignal;
}
