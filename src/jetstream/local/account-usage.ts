/** What an account uses of JetStream, and whether its next message still fits. */

import type { AccountSpec } from '../../account/account-spec.ts';
import type { StorageType, StreamConfig } from '../config/stream-config.ts';
import type { StoringStream } from '../context/account-context.ts';
import { selectLimits, tierName } from '../context/account-tiers.ts';
import type { ApiError } from '../errors/api-error.ts';
import { apiError } from '../errors/error-table.ts';
import { commitFailed, publishErrors } from '../stream/publish-errors.ts';
import type { JsAccount } from './js-account.ts';

const outOfMemory =
  'JetStream memory streams refuse messages, because the server would pass its memory limit. Remove messages, or give the server more memory';

/** Bytes and counts of streams and consumers. */
export interface Usage {
  memory: number;
  store: number;
  reservedMemory: bigint;
  reservedStore: bigint;
  streams: number;
  consumers: number;
}

/** What the account uses on all servers of a cluster. */
export interface UsageOfCluster {
  /** Hot. Whether each copy of the stream may grow by so much; undefined: no limits are for it. */
  fits(config: StreamConfig, bytes: number): boolean | undefined;
  of(tier: string): Usage;
  requests(): { apiTotal: number; apiErrors: number };
}

export class AccountUsage {
  /** Bytes that the streams hold, as nats-server counts. */
  memory = 0;
  store = 0;
  ofCluster: UsageOfCluster | undefined = undefined;
  private readonly account: JsAccount;
  private knownSpec: AccountSpec | undefined | null = null;
  private memoryMax: number | undefined;
  private storeMax: number | undefined;

  constructor(account: JsAccount) {
    this.account = account;
  }

  /** A stream of this storage grew by so many bytes, and by `localBytes` on this server. */
  add(storage: StorageType, bytes: number, localBytes: number): void {
    const { js } = this.account;
    if (storage === 'memory') {
      this.memory += bytes;
      js.usedMemory += bytes;
      js.memoryCapacity.onCounted(bytes);
    } else {
      this.store += bytes;
      js.usedStore += localBytes;
    }
  }

  /**
   * Hot. Why a message of so many bytes may not be stored; undefined: it may. What waits for the disk counts. As in
   * nats-server the message that goes over the limit of the server is the last one that is taken.
   */
  mayStore(stream: StoringStream, bytes: number): ApiError | undefined {
    return this.error(stream, bytes, 0);
  }

  /** Whether so many more bytes stay within all limits. Nothing is logged if they do not. */
  hasRoomFor(stream: StoringStream, bytes: number): boolean {
    return this.error(stream, bytes, bytes, null) === undefined;
  }

  /** Why all that a backup brings may not be stored. It must fit as a whole. */
  mayRestore(stream: StoringStream, bytes: number): ApiError | undefined {
    return this.error(stream, bytes, bytes);
  }

  /** By how many bytes such a stream can still grow on this server, within the limits of disk, server and account. */
  capacity(config: StreamConfig): number {
    const { js } = this.account;
    const inMemory = config.storage === 'memory';
    if (!inMemory) js.findsMoreCapacity();
    const onDisk = inMemory || js.hangError ? undefined : js.host.availableBytes?.(js.storeDir);
    const ofServer = inMemory ? js.maxMemory - js.usedMemory : js.maxStore - js.usedStore;
    const quota = this.quota(config.storage, config.num_replicas);
    const ofAccount = quota && (quota.max - quota.used) / Math.max(1, config.num_replicas);
    return Math.max(0, Math.min(ofServer, onDisk ?? ofServer, ofAccount ?? ofServer));
  }

  /** The account's limit for such streams and its use, in bytes of all copies. Undefined: it has none. */
  quota(
    storage: string,
    replicas: number,
  ): { tier: string; used: number; max: number } | undefined {
    const selected = selectLimits(this.account, replicas);
    if (selected === undefined) return undefined;
    const { limits, tier } = selected;
    const max = Number(storage === 'memory' ? limits.maxMemory : limits.maxStore);
    if (max <= 0) return undefined;
    const { memory, store } = this.of(tier);
    // The limit of a tier is for one copy; without tiers every copy counts.
    const copies = tier !== '' && this.ofCluster !== undefined ? replicas : 1;
    return { tier, used: storage === 'memory' ? memory : store, max: max * copies };
  }

  private error(
    { config, store }: StoringStream,
    ofAccount: number,
    ofServer: number,
    log: JsAccount['js'] | null = this.account.js,
  ): ApiError | undefined {
    const { js } = this.account;
    const staged = store.stagedBytes;
    const inMemory = config.storage === 'memory';
    const fits = this.fits(config, staged + ofAccount);
    if (fits === undefined) return apiError('JSNoLimits');
    if (!fits) {
      const { name } = this.account;
      log?.warnOfLimits(
        `JetStream ${config.storage} resource limits exceeded for account: "${name}"`,
      );
      return apiError('JSAccountResourcesExceeded');
    }
    const refusal = inMemory ? undefined : js.committer.refusal;
    if (refusal !== undefined) return commitFailed(refusal);
    if (!inMemory && js.lacksDiskSpace?.(this.account.name, config.name))
      return publishErrors.insufficient;
    if (inMemory && !js.memoryCapacity.hasRoom(staged + ofServer)) {
      log?.warnOfLimits(outOfMemory, 'error');
      return apiError('JSInsufficientResources');
    }
    const ofAll = inMemory ? js.usedMemory : js.usedStore;
    const total = ofAll + staged + ofServer;
    if (total <= (inMemory ? js.maxMemory : js.maxStore)) return undefined;
    if (!inMemory && js.findsMoreCapacity() && total <= js.maxStore) return undefined;
    log?.warnOfLimits(`JetStream ${config.storage} resource limits exceeded for server`, 'error');
    return apiError('JSInsufficientResources');
  }

  private fits(config: StreamConfig, bytes: number): boolean | undefined {
    if (this.ofCluster !== undefined) return this.ofCluster.fits(config, bytes);
    const inMemory = config.storage === 'memory';
    const limit = this.limit(inMemory);
    if (limit === undefined) return undefined;
    return limit < 0 || (inMemory ? this.memory : this.store) + bytes <= limit;
  }

  /** As a number, kept while the account's specification is the same. One server knows R1 only. */
  private limit(inMemory: boolean): number | undefined {
    const { spec } = this.account.account;
    if (spec !== this.knownSpec) {
      const limits = selectLimits(this.account, 1)?.limits;
      this.knownSpec = spec;
      this.memoryMax = limits && Number(limits.maxMemory);
      this.storeMax = limits && Number(limits.maxStore);
    }
    return inMemory ? this.memoryMax : this.storeMax;
  }

  /** Of one tier, or of everything. */
  of(tier = ''): Usage {
    return this.ofCluster?.of(tier) ?? this.here(tier);
  }

  /** The same on this server. */
  here(tier: string): Usage {
    const usage = emptyUsage();
    for (const { config, countedBytes: bytes, consumers } of this.account.streams.values()) {
      if (tier !== '' && tierName(config.num_replicas) !== tier) continue;
      usage.streams++;
      usage.consumers += consumers.size;
      const reserved = config.max_bytes > 0n ? config.max_bytes : 0n;
      if (config.storage === 'memory') {
        usage.memory += bytes;
        usage.reservedMemory += reserved;
      } else {
        usage.store += bytes;
        usage.reservedStore += reserved;
      }
    }
    return usage;
  }
}

export function emptyUsage(): Usage {
  return {
    memory: 0,
    store: 0,
    reservedMemory: 0n,
    reservedStore: 0n,
    streams: 0,
    consumers: 0,
  };
}
