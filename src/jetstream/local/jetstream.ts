/**
 * JetStream of one server: the store directory with its committer, and the accounts that have JetStream.
 *
 * Life: `open` replays the journal; then accounts are enabled, which recovers their streams from disk;
 * `close` stops the streams, writes their state and empties the journal, so that nats-server can open the
 * directory next.
 */

import type { Account } from '../../account/account.ts';
import { Nuid } from '../../base/nuid.ts';
import { sweepEveryMs } from '../../base/reused-memory.ts';
import { rfc3339 } from '../../base/rfc3339.ts';
import type { Timer } from '../../platform/clock.ts';
import { eachInPieces, inTurns, workTurns } from '../../platform/work-turns.ts';
import type { Committer } from '../../store/committer.ts';
import { DeletionMarks } from '../../store/deletion-marks.ts';
import { BlockCache } from '../../store/file/block-cache.ts';
import { DiskSpace } from '../../store/file/disk-space.ts';
import type { FileStoreParts, StoreEncryption } from '../../store/file/store-parts.ts';
import { ObjectCache } from '../../store/offload/object-cache.ts';
import type { OffloadService } from '../../store/offload/offload-service.ts';
import type { StreamConfig } from '../config/stream-config.ts';
import type { DeclaredStatus } from '../context/declared-status.ts';
import type { JetStreamContext } from '../context/jetstream-context.ts';
import type { JetStreamHost } from '../context/jetstream-host.ts';
import { Upstreams } from '../context/upstreams.ts';
import { ApiListener, type ApiRequest } from './api-listener.ts';
import { BackupTimes } from './backup-times.ts';
import { CacheSweeper } from './cache-sweeper.ts';
import type { ClusterHooks } from './cluster-hooks.ts';
import { configuredKeys } from './configured-keys.ts';
import { DiskPool } from './disk-budget.ts';
import { JsAccount } from './js-account.ts';
import { MemoryCapacity } from './memory-capacity.ts';
import type { Reserved } from './server-reservations.ts';
import { StreamFolders } from './stream-folders.ts';
import type { StreamKeeper } from './stream-keeper.ts';
import { streamTurns } from './stream-turns.ts';
import type { DetachedCopy } from './unopened-replicas.ts';

/** At a shutdown so many accounts begin to close in one piece of work. */
const closedPerPiece = 64;

const warningsEveryMs = 10_000;
const warningsMax = 1000;

/** Without a stream: of an account that nobody knows. */
export interface UnservedStream {
  readonly account: string;
  readonly stream: string | undefined;
}

const measureEveryMs = 1000;

export class JetStream implements JetStreamContext {
  readonly host: JetStreamHost;
  readonly committer: Committer;
  /** `<store_dir>/jetstream`. */
  readonly storeDir: string;
  /**
   * `store fold` has opened the store of a cluster member. Its streams may be behind their Raft logs, so nothing may expire, and
   * no consumer may be fitted to its stream.
   */
  foldsMember = false;
  readonly accounts = new Map<string, JsAccount>();
  /** By name: what was there before, or was removed, still has files. Never rejects. */
  private readonly leaving = new Map<string, Promise<void>>();
  readonly turns = streamTurns();
  /** Set before streams are recovered. */
  cluster: ClusterHooks | undefined;
  /** The same, on a server with an `offload` block. */
  offload: OffloadService | undefined;
  /** The server sets it before streams are recovered. */
  deletedStreams: StreamKeeper | undefined;
  damageScan: { stop(): void } | undefined;
  readonly backupTimes: BackupTimes;
  readonly folders: StreamFolders;
  readonly deletionMarks: DeletionMarks;
  readonly upstreams = new Upstreams();
  /** What lies in the store directory of accounts without JetStream. */
  unserved: readonly UnservedStream[] = [];
  /** Undefined: its configuration declares no stream. */
  declared: DeclaredStatus | undefined;
  /** Limits of the server in bytes. */
  maxMemory: number;
  maxStore: number;
  /** `maxStore` is not configured and grows by what is recovered: not known before that. */
  dynamicStore = false;
  /** The text for /healthz while the disk hangs. */
  hangError: string | undefined;
  /** The same while a member of a cluster has only its reserve left (store/disk-reserve.ts). */
  fullError: string | undefined;
  /** Followers of streams store no more entries, so that the rest of the reserve stays for removals. */
  isDiskExhausted = false;
  /** Hot. It is set while any disk of the cluster is full, and says whether that stream must refuse messages. */
  lacksDiskSpace: ((account: string, stream: string) => boolean) | undefined;
  /** What `maxStore` would be if the server started now; only where it follows from the room on the disk. */
  measureMaxStore: (() => number) | undefined;
  private measuredMs = Number.NEGATIVE_INFINITY;
  /** Bytes that streams hold. */
  usedMemory = 0;
  usedStore = 0;
  readonly memoryCapacity: MemoryCapacity;
  readonly diskPool: DiskPool = new DiskPool(this);
  apiTotal = 0;
  apiErrors = 0;
  apiInflight = 0;
  closing = false;
  /** Nothing is acknowledged before it is synced. */
  readonly syncsAlways: boolean;
  /** Answers API requests; set by whoever puts JetStream together (api/dispatch.ts). */
  /** By `max_bytes` of all streams. */
  readonly reserved: Reserved = { file: 0n, memory: 0n };
  processRequest: (request: ApiRequest) => void = () => {};
  /** See replication/complete-copy.ts; set in the same way on a single server. */
  completeCopy: (account: JsAccount, copy: DetachedCopy) => Promise<StreamConfig> = () =>
    Promise.reject(new Error('it was detached from a cluster, and its Raft log cannot be applied'));
  private readonly ids: Nuid;
  /** When a warning was said last. */
  private readonly warnings = new Map<string, number>();
  /** A server without an `offload` block has it too, for what other replicas have read for it. */
  readonly offloadCache = new ObjectCache();
  readonly diskSpace: DiskSpace;
  private readonly cache = new BlockCache();
  private readonly sweeping: Timer;
  private readonly listener: ApiListener;

  constructor(
    host: JetStreamHost,
    parts: {
      committer: Committer;
      storeDir: string;
      maxMemory: number;
      maxStore: number;
      /** The memory limit of the process. */
      memoryLimit?: number;
      syncsAlways?: boolean;
    },
  ) {
    this.host = host;
    this.committer = parts.committer;
    this.storeDir = parts.storeDir;
    this.folders = new StreamFolders(host, parts.storeDir);
    this.backupTimes = new BackupTimes(host, parts.storeDir);
    this.deletionMarks = new DeletionMarks(host, parts.storeDir);
    this.diskSpace = new DiskSpace({
      disk: host.disk,
      clock: host.clock,
      directory: parts.storeDir,
      availableBytes: () => (this.hangError ? undefined : host.availableBytes?.(parts.storeDir)),
      isFull: () => this.isDiskFull || this.committer.refusal !== undefined,
    });
    this.maxMemory = parts.maxMemory;
    this.maxStore = parts.maxStore;
    this.memoryCapacity = new MemoryCapacity(parts.memoryLimit ?? 0, () => this.memoryOfStreams());
    this.syncsAlways = parts.syncsAlways ?? true;
    this.ids = new Nuid(host.random);
    this.listener = new ApiListener(host.deliverer, (request) => this.processRequest(request));
    const sweeper = new CacheSweeper({
      blocks: this.cache,
      objects: this.offloadCache,
      releaseMemory: () => host.releaseMemory?.(),
    });
    this.sweeping = host.timers.every(sweepEveryMs, () => sweeper.sweep());
  }

  /** Whether the disk has got more room since `maxStore` was last found out. */
  findsMoreCapacity(): boolean {
    const nowMs = this.host.clock.monotonicMs();
    if (this.measureMaxStore === undefined || nowMs - this.measuredMs < measureEveryMs)
      return false;
    this.measuredMs = nowMs;
    const now = this.measureMaxStore();
    if (now <= this.maxStore) return false;
    this.maxStore = now;
    return true;
  }

  get isDiskFull(): boolean {
    return this.committer.isOutOfSpace === true || this.fullError !== undefined;
  }

  get isClustered(): boolean {
    return this.foldsMember || this.cluster !== undefined;
  }

  get domain(): string {
    return this.host.options.jetstream.domain;
  }

  account(name: string): JsAccount | undefined {
    return this.accounts.get(name);
  }

  /** JetStream in this very account; one of the same name may have been configured since. */
  of(account: Account): JsAccount | undefined {
    const found = this.accounts.get(account.name);
    return found?.account === account ? found : undefined;
  }

  /** The account gets JetStream: requests wait from now on, until recover-account.ts has found its streams. */
  addAccount(account: Account): JsAccount {
    const known = this.accounts.get(account.name);
    if (known !== undefined) return known;
    if (this.closing) throw new Error('JetStream is being closed');
    const { coming } = this.listener;
    const added = new JsAccount(this, account, () => coming.delete(account));
    coming.add(account);
    this.accounts.set(account.name, added);
    this.cluster?.onAccountChange(account.name);
    return added;
  }

  /** It has none from now on. Resolves when nothing of it goes on. */
  removeAccount(name: string): Promise<void> {
    const account = this.accounts.get(name);
    if (account === undefined) return this.left(name);
    this.accounts.delete(name);
    account.reservations.close();
    const closed = account.close();
    this.cluster?.onAccountChange(name);
    return this.afterLeft(name, () => closed);
  }

  /** Resolves when the files of this name belong to nobody who had them before. */
  async left(name: string): Promise<void> {
    await this.leaving.get(name);
  }

  /** Does something with the files of an account that has no JetStream; one of that name waits for it. */
  afterLeft(name: string, work: () => Promise<void>): Promise<void> {
    const done = this.left(name).then(work);
    const ended = done
      .catch(() => {})
      .then(() => {
        if (this.leaving.get(name) === ended) this.leaving.delete(name);
      });
    this.leaving.set(name, ended);
    return done;
  }

  /** The first members of an event. */
  typed(type: string): { type: string; id: string; timestamp: string } {
    return { type, id: this.ids.next(), timestamp: rfc3339(this.host.clock.nowNs()) };
  }

  /** Said once in a while: it happens with every message. `level` as in nats-server. */
  warnOfLimits(text: string, level: 'warn' | 'error' = 'warn'): void {
    const { clock, logger } = this.host;
    const nowMs = clock.monotonicMs();
    const saidMs = this.warnings.get(text);
    if (saidMs !== undefined && nowMs - saidMs < warningsEveryMs) return;
    if (this.warnings.size >= warningsMax) this.warnings.clear();
    this.warnings.set(text, nowMs);
    logger[level](text);
  }

  /** The bytes that memory streams really take. */
  private memoryOfStreams(): number {
    let bytes = 0;
    for (const account of this.accounts.values()) {
      for (const { config, store, ingest } of account.streams.values()) {
        if (config.storage === 'memory')
          bytes += (store.memoryBytes ?? 0) + ingest.dedupe.memoryBytes;
      }
    }
    return bytes;
  }

  /** API requests come from these accounts; those without JetStream are told so. */
  listenInAccounts(accounts: Iterable<Account>): void {
    this.listener.listenIn(accounts, this.host.systemAccount);
  }

  /** In this one too, or no longer. */
  listenInAccount(account: Account): void {
    this.listener.follow(account, this.host.systemAccount);
  }

  /** What the file store of a stream is given. */
  storePartsOf(account: JsAccount, stream: string): FileStoreParts {
    const { disk, clock, timers, scheduler, random } = this.host;
    const path = this.folders.pathOf(account.directory, stream);
    return {
      disk,
      clock,
      timers,
      scheduler,
      owner: account.name,
      logger: this.host.logger,
      random,
      committer: this.committer,
      cache: this.cache,
      space: this.diskSpace,
      name: stream,
      directory: `${this.storeDir}/${path}`,
      path,
      quarantine: `${this.storeDir}.quarantine/${path}`,
      encryption: this.encryptionOf(account),
    };
  }

  encryptionOf({ name }: JsAccount): StoreEncryption | undefined {
    return this.encryption && { ...this.encryption, account: name };
  }

  get encryption(): Omit<StoreEncryption, 'account'> | undefined {
    return configuredKeys(this.host.options.jetstream);
  }

  async close(): Promise<void> {
    this.closing = true;
    this.sweeping.clear();
    this.damageScan?.stop();
    this.listener.close();
    if (this.cluster !== undefined) await this.cluster.stop();
    const remove = (name: string): void => void this.removeAccount(name);
    const removing = inTurns(
      workTurns(this.host.scheduler),
      eachInPieces(this.accounts.keys(), closedPerPiece, remove),
    );
    if (removing !== undefined) await removing;
    while (this.leaving.size > 0) await Promise.all(this.leaving.values());
    if (this.cluster !== undefined) await this.cluster.close();
    if (this.deletedStreams !== undefined) await this.deletedStreams.stop();
    if (this.offload !== undefined) await this.offload.close();
    await this.committer.close();
    await this.folders.settle();
  }
}
