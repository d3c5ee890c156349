/** Connects a stream to its offloading (store/offload/). Without an `offload` block it only reports what is wrong. */

import { createHash } from 'node:crypto';
import { friendlyBytes } from '../../base/friendly-bytes.ts';
import { goJson } from '../../base/go-json.ts';
import { rfc3339 } from '../../base/rfc3339.ts';
import type { DeletionMarks } from '../../store/deletion-marks.ts';
import type { OffloadStore } from '../../store/file/offload-store.ts';
import { noOffloadBlock, noSource } from '../../store/file/whole-reads.ts';
import type { Lineage } from '../../store/lineage.ts';
import { BorrowedReads } from '../../store/offload/borrowed-reads.ts';
import type { ObjectCache } from '../../store/offload/object-cache.ts';
import type { OffloadOwner } from '../../store/offload/offload-context.ts';
import type { OffloadService } from '../../store/offload/offload-service.ts';
import type { BucketStatus, StreamOffload } from '../../store/offload/stream-offload.ts';
import { RangeSet } from '../../store/range-set.ts';
import { withOffloadId } from '../config/asset-metadata.ts';
import { localBytesOf, offloadIdOf, wantsOffload } from '../config/offload-keys.ts';
import type { StreamConfig } from '../config/stream-config.ts';
import type { JetStreamContext } from '../context/jetstream-context.ts';
import { ownerFile } from '../context/owner-file.ts';
import { confirmLead } from '../stream/confirm-lead.ts';
import type { OffloadCapacity } from '../stream/offload-pace.ts';
import type { StreamMembership } from '../stream/stream-context.ts';
import { DiskBudget, type DiskPool } from './disk-budget.ts';
import { type HistoryStream, StreamHistory } from './stream-history.ts';

interface StreamView extends HistoryStream {
  readonly account: { readonly name: string; storeParts(stream: string): { directory: string } };
  readonly store: { readonly tailSequence: number; readonly stagedBytes: number };
  readonly label: string;
  readonly config: StreamConfig;
  readonly createdNs: bigint;
  readonly closed: boolean;
  readonly replica: StreamMembership | undefined;
  countUsage(): void;
  insistOn<T>(work: () => Promise<T>): Promise<T>;
}

interface ServerView extends Pick<JetStreamContext, 'host' | 'isClustered' | 'warnOfLimits'> {
  readonly offload: OffloadService | undefined;
  readonly deletionMarks: DeletionMarks;
  readonly offloadCache: ObjectCache;
  readonly diskPool: DiskPool;
  readonly usedStore: number;
  readonly maxStore: number;
  findsMoreCapacity(): boolean;
}

export interface OffloadStatus extends BucketStatus {
  /** The size of the stream's blocks on disk. */
  readonly localBytes: number;
  /** The size of the messages that are read from the bucket. */
  readonly offloadedBytes: number;
  /** The most that its whole messages may take on disk now. */
  readonly budgetBytes: number;
}

/** Why the server offloads no stream of this account. Undefined: it does. */
export function offloadRefusal(
  { host, isClustered }: ServerView,
  account: string,
): string | undefined {
  const { offload } = host.options.jetstream;
  if (offload === undefined)
    return isClustered ? `the server ${host.serverName} has no offload block` : noOffloadBlock;
  if (offload.accounts?.includes(account) !== false) return undefined;
  return `the account ${account} is not in "accounts" of the server's offload block`;
}

/**
 * The configuration that a stream aims at if it is assigned `wanted`. Without its id it could not read its stubs, so it keeps the id
 * until its messages are back. A request to drop the id earlier is refused, but an old nats-server that leads the meta group checks
 * nothing, and files that were put back may be older than their assignment.
 */
export function keepingOffloadId(
  {
    offload,
    config,
  }: { readonly offload: OffloadedStream | undefined; readonly config: StreamConfig },
  wanted: StreamConfig,
): StreamConfig {
  if (offload === undefined || offload.id === offloadIdOf(wanted)) return wanted;
  return wantsOffload(config) || offload.mayHaveStubs ? withOffloadId(wanted, offload.id) : wanted;
}

/** The most ranges of removals in one entry of the Raft log. */
const passedOnMax = 100_000;
const followerBytesMin = 32 << 20;

export class OffloadedStream implements OffloadOwner {
  readonly id: string;
  private readonly stream: StreamView;
  private readonly server: ServerView;
  private readonly local: OffloadStore['local'];
  /** Undefined without an `offload` block. */
  readonly running: StreamOffload | undefined;
  readonly history: StreamHistory;
  readonly ledger: OffloadStore['ledger'];
  readonly reads: BorrowedReads;
  private readonly budget: DiskBudget;
  private isStopped = false;
  private isGivingUp = false;
  private isPaused = false;

  constructor(stream: StreamView, id: string, store: OffloadStore, server: ServerView) {
    this.id = id;
    this.stream = stream;
    this.server = server;
    this.local = store.local;
    this.ledger = store.ledger;
    this.history = new StreamHistory({
      id,
      stream,
      file: store.lineage,
      random: server.host.random,
      here: server.offload?.server,
      onChanged: () => this.running?.onLineage(),
      warn: (text) => this.warn(text),
    });
    this.budget = new DiskBudget(server.diskPool);
    this.running = server.offload?.attach(store, this);
    this.reads = new BorrowedReads({
      own: this.running?.reads ?? noSource,
      store,
      cache: server.offloadCache,
      clock: server.host.clock,
      timers: server.host.timers,
      lenders: () => stream.replica?.others.lenders() ?? [],
    });
    store.whole.source = this.reads;
    server.diskPool.wakers.add(this);
  }

  /** Call it when a start has found the stream on disk. Rejects with the error of the disk. */
  async onFound(): Promise<void> {
    const { server, stream } = this;
    const { directory } = stream.account.storeParts(stream.config.name);
    // Its deletion has failed, or its files were put back.
    await server.deletionMarks.remove(this.lineage.history);
    if (server.isClustered) return;
    this.history.isDetached =
      (await ownerFile.read(server.host.disk, directory)).owner === 'detached';
  }

  /** It is also called when the stream begins to lead, and after each change of the configuration. */
  start(): void {
    const { refusal, running } = this;
    if (this.server.host.options.onlyFolds === true) return;
    if (refusal !== undefined) this.warn(refusal);
    // A block that cannot be read keeps counting as one that may have stubs.
    this.local.classify().then(
      () => this.countBudget(),
      () => {},
    );
    if (this.stream.leads) this.history.lead();
    running?.start();
    running?.wake();
  }

  onReload(): void {
    this.running?.onReload();
  }

  wake(): void {
    this.running?.wake();
  }

  /** A leader that steps down may leave the group next. Replicas that were filled after a removal get it from the log if the bucket lacks it. */
  passOnRemovals(): void {
    const { replica } = this.stream;
    if (replica?.group.leads !== true || this.role === 'behind') return;
    const removed = new RangeSet();
    for (const { first, last } of this.running?.unrecorded() ?? this.ledger.removed) {
      removed.add(first, last);
      if (removed.size === passedOnMax) break;
    }
    if (removed.size > 0) replica.config.proposeRemovals(removed);
  }

  /** `isSound`: the store is not about to be repaired, so what it has removed is worth recording. */
  async stop(isSound: boolean): Promise<void> {
    this.isStopped = true;
    this.countBudget();
    this.server.diskPool.wakers.delete(this);
    await (isSound && !this.isGivingUp ? this.running?.leave() : this.running?.stop());
  }

  /** Runs a change after which the stream does not need its objects, and has them deleted later. */
  async givingUp(change: () => Promise<void>): Promise<void> {
    const { history, lineage, nameKey, stream, server } = this;
    if (history.isCopy) return change();
    const isSigned = history.isKnown && !lineage.isAssumed;
    const through = isSigned ? undefined : stream.store.tailSequence;
    const mark = {
      id: lineage.history,
      account: stream.account.name,
      stream: stream.config.name,
      lineage,
      through,
      nameKey,
    };
    this.isGivingUp = true;
    await server.deletionMarks
      .around(mark, change, (write) => stream.insistOn(write))
      .finally(() => (this.isGivingUp = false));
  }

  /** It is exact once the blocks of an earlier run have been looked at. */
  get mayHaveStubs(): boolean {
    return this.local.mayHaveStubs;
  }

  /** Has `change` set a configuration with another id or with none. If there are stubs, it gets that configuration with this id. */
  async changeId(
    wanted: StreamConfig,
    change: (config: StreamConfig) => Promise<void>,
  ): Promise<void> {
    this.isPaused = true;
    try {
      await this.stream.insistOn(() => this.local.settle());
      if (this.mayHaveStubs) await change(withOffloadId(wanted, this.id));
      else await this.givingUp(() => change(wanted));
    } finally {
      this.isPaused = false;
      this.wake();
    }
  }

  private get refusal(): string | undefined {
    const isComingBack = this.running !== undefined && !wantsOffload(this.stream.config);
    return isComingBack ? undefined : offloadRefusal(this.server, this.stream.account.name);
  }

  get localBytes(): number {
    return this.local.localBytes;
  }

  // ---- the budget on disk ----

  /** Hot. Call it when the usage of the stream was counted. */
  countBudget(): void {
    const isBound = !this.isStopped && wantsOffload(this.stream.config);
    this.budget.count(isBound ? this.local.wholeBytes : undefined, this.localBytes);
  }

  /** Hot. How many more bytes all replicas can take. */
  get capacityBytes(): number {
    const { budget, stream } = this;
    const own = budget.isBinding
      ? budget.capacity - stream.store.stagedBytes
      : Number.POSITIVE_INFINITY;
    return Math.min(own, stream.replica?.others.tightest?.bytes ?? own);
  }

  get roomBytes(): number {
    const { server, stream } = this;
    const own = server.diskPool.roomBytes - stream.store.stagedBytes;
    return Math.min(own, stream.replica?.others.roomBytes ?? own);
  }

  get uploadMs(): number {
    return this.running?.uploadMs ?? 0;
  }

  capacity(): OffloadCapacity {
    const bytes = this.capacityBytes;
    // Other streams may have taken the room since this one has last looked at its blocks.
    if (bytes <= 0) this.wake();
    const other = this.stream.replica?.others.tightest;
    return other?.bytes === bytes ? other : { bytes, isFailing: this.isFailing };
  }

  /** `isShort`: it has more than it keeps when offloading keeps up. A store that others have filled does not stop the group. */
  capacityAsFollower(): (OffloadCapacity & { roomBytes: number; isShort: boolean }) | undefined {
    const { budget, server } = this;
    if (!budget.isBinding) return undefined;
    const leastBytes = Math.min(server.maxStore / 16, followerBytesMin);
    const bytes = Math.max(budget.capacity, leastBytes - budget.wholeBytes);
    const roomBytes = Math.max(bytes, server.diskPool.roomBytes);
    return { bytes, roomBytes, isFailing: this.isFailing, isShort: bytes < budget.wholeBytes / 3 };
  }

  /** Says why `capacityBytes` is used up, in the log too. */
  explainShortage(effect = 'it refuses messages'): string {
    const { host } = this.server;
    const other = this.stream.replica?.others.tightest;
    const server = other?.bytes === this.capacityBytes ? other.server : host.serverName;
    const cause =
      server === host.serverName && this.hasNoRoom
        ? 'other streams, their max_bytes and stubs leave it no room in max_file_store'
        : 'too many of its messages wait for the bucket';
    const text = `${cause}${this.server.isClustered ? ` on the server ${server}` : ''}`;
    this.warn(`${effect}, because ${text}`);
    return text;
  }

  private get isFailing(): boolean {
    return this.direction !== 'bucket' || this.running?.isFailing !== false || this.hasNoRoom;
  }

  /** Offloading cannot change that. */
  private get hasNoRoom(): boolean {
    return this.server.diskPool.bytes <= 1;
  }

  status(): OffloadStatus {
    const { localBytes, offloadedBytes } = this.local;
    const {
      bucketBytes = 0,
      waitingBytes = 0,
      error,
      missing,
      missingRange,
      oldHistories = [],
      kept,
    } = this.running?.status() ?? {};
    return {
      localBytes,
      offloadedBytes,
      budgetBytes: this.budget.isBinding ? this.budget.bytes : 0,
      bucketBytes,
      waitingBytes,
      error: this.refusal ?? error,
      missing,
      missingRange,
      oldHistories,
      kept,
    };
  }

  whyNotWhole(): string | undefined {
    const { isWhole, offloadedBytes } = this.local;
    if (wantsOffload(this.stream.config)) return 'it is still being offloaded';
    if (this.role === 'behind') return 'the replica is catching up';
    if (isWhole) return undefined;
    return offloadedBytes > 0
      ? `${friendlyBytes(offloadedBytes)} of messages are still only in the bucket`
      : 'its files are still being changed';
  }

  // ---- OffloadOwner ----

  get direction(): OffloadOwner['direction'] {
    if (this.isPaused) return 'nowhere';
    if (!wantsOffload(this.stream.config)) return 'disk';
    return this.refusal === undefined ? 'bucket' : 'nowhere';
  }

  get keptBytes(): number {
    return Math.min(localBytesOf(this.stream.config), this.budget.bytes / 2);
  }

  get budgetBytes(): number {
    return this.budget.bytes;
  }

  get role(): OffloadOwner['role'] {
    const { replica, leads } = this.stream;
    if (replica !== undefined && (!replica.rights.leads || replica.differs)) return 'behind';
    return leads ? 'leader' : 'follower';
  }

  get lineage(): Lineage {
    return this.history.lineage;
  }

  /** Streams of other clusters and servers may have the same name and use the same bucket. */
  get nameKey(): string {
    const { account, config, createdNs } = this.stream;
    const { host, offload } = this.server;
    const home = offload?.server.cluster || host.options.serverName || offload?.server.place;
    const hash = createHash('sha256').update(JSON.stringify([home, account.name, config.name]));
    return `names/${hash.digest('hex').slice(0, 20)}-${createdNs / 1_000_000n}-${this.lineage.history}`;
  }

  get replacesMessages(): boolean {
    const { max_msgs_per_subject, allow_rollup_hdrs } = this.stream.config;
    return max_msgs_per_subject > 0n || allow_rollup_hdrs;
  }

  mayWrite(): boolean {
    return this.role !== 'behind' && this.history.mayWrite();
  }

  changeLineage(next: Lineage, reason?: string): void {
    this.history.change(next, reason);
  }

  confirmLeader(): Promise<boolean> {
    const { replica } = this.stream;
    return this.role === 'leader' ? confirmLead({ replica, leads: true }) : Promise.resolve(false);
  }

  describe(): Buffer {
    const { account, createdNs, config } = this.stream;
    return Buffer.from(goJson({ account: account.name, created: rfc3339(createdNs), config }));
  }

  /** A way back that cannot end must not fill the store for other streams. */
  hasCapacity(bytes: number): boolean {
    const { server, local } = this;
    const stubBytes = local.localBytes - (local.wholeBytes ?? 0);
    const neededBytes = Math.max(bytes, local.offloadedBytes - stubBytes);
    if (server.usedStore + neededBytes > server.maxStore) server.findsMoreCapacity();
    return server.usedStore + neededBytes <= server.maxStore || server.diskPool.canSpare(bytes);
  }

  onConverted(): void {
    if (!this.stream.closed) this.stream.countUsage();
  }

  warn(text: string): void {
    this.server.warnOfLimits(`Offload of stream ${this.stream.label}: ${text}`);
  }
}
