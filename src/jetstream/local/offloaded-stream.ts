/** Connects a stream to its offloading (store/offload/). Without an `offload` block it only reports what is wrong. */
import { friendlyBytes } from '../../base/friendly-bytes.ts';
import { goJson } from '../../base/go-json.ts';
import { rfc3339 } from '../../base/rfc3339.ts';
import type { DeletionMarks } from '../../store/deletion-marks.ts';
import type { OffloadParts } from '../../store/file/assemble-store.ts';
import { noOffloadBlock } from '../../store/file/whole-reads.ts';
import type { OffloadOwner } from '../../store/offload/offload-context.ts';
import type { OffloadService } from '../../store/offload/offload-service.ts';
import type { BucketStatus, StreamOffload } from '../../store/offload/stream-offload.ts';
import { withOffloadId } from '../config/asset-metadata.ts';
import { localBytesOf, offloadIdOf, wantsOffload } from '../config/offload-keys.ts';
import type { StreamConfig } from '../config/stream-config.ts';
import type { JetStreamContext } from '../context/jetstream-context.ts';
import { ownerFile } from '../context/owner-file.ts';
import type { StreamMembership } from '../stream/stream-context.ts';

interface StreamView {
  readonly account: { readonly name: string; storeParts(stream: string): { directory: string } };
  readonly label: string;
  readonly config: StreamConfig;
  readonly createdNs: bigint;
  readonly closed: boolean;
  readonly hasLostMessages: boolean;
  readonly leads: boolean;
  readonly replica: Pick<StreamMembership, 'lag' | 'differs' | 'passBarrier'> | undefined;
  countUsage(): void;
  insistOn<T>(work: () => Promise<T>): Promise<T>;
}

interface ServerView extends Pick<JetStreamContext, 'host' | 'isClustered' | 'warnOfLimits'> {
  readonly offload: OffloadService | undefined;
  readonly deletionMarks: DeletionMarks;
  readonly usedStore: number;
  readonly maxStore: number;
  findsMoreCapacity(): boolean;
}

export interface OffloadStatus extends BucketStatus {
  /** The size of the stream's blocks on disk. */
  readonly localBytes: number;
  /** The size of the messages that are read from the bucket. */
  readonly offloadedBytes: number;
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

export class OffloadedStream implements OffloadOwner {
  readonly id: string;
  private readonly stream: StreamView;
  private readonly server: ServerView;
  private readonly local: OffloadParts['local'];
  private readonly running: StreamOffload | undefined;
  /** A single server runs it, and its cluster may still need the objects. */
  private isDetached = false;
  private isPaused = false;

  constructor(stream: StreamView, id: string, store: OffloadParts, server: ServerView) {
    this.id = id;
    this.stream = stream;
    this.server = server;
    this.local = store.local;
    this.running = server.offload?.attach(store, this);
  }

  /** Call it when a start has found the stream on disk. Rejects with the error of the disk. */
  async onFound(): Promise<void> {
    const { server, stream } = this;
    const { directory } = stream.account.storeParts(stream.config.name);
    // Its deletion has failed, or its files were put back.
    await server.deletionMarks.remove(this.id);
    if (server.isClustered) return;
    this.isDetached = (await ownerFile.read(server.host.disk, directory)).owner === 'detached';
  }

  /** It is also called after each change of the configuration. */
  start(): void {
    const { refusal, running } = this;
    if (this.server.host.options.onlyFolds === true) return;
    if (refusal !== undefined) this.warn(refusal);
    // A block that cannot be read keeps counting as one that may have stubs.
    if (running === undefined) this.local.classify().catch(() => {});
    running?.start();
    running?.wake();
  }

  wake(): void {
    this.running?.wake();
  }

  /** `isForGood`: this server gives up the stream, or its offloading. */
  async stop(isForGood: boolean): Promise<void> {
    await (isForGood ? this.running?.leave() : this.running?.stop());
  }

  /** Runs a change after which the stream does not need its objects, and has them deleted later. */
  givingUp(change: () => Promise<void>): Promise<void> {
    const { id, stream, server } = this;
    if (this.isDetached) return change();
    const mark = { id, account: stream.account.name, stream: stream.config.name };
    return server.deletionMarks.around(mark, change, (write) => stream.insistOn(write));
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

  /** Publishers should slow down: more of this stream waits to leave the disk than `max_file_store` has room for. */
  get isBehind(): boolean {
    return this.running?.isBehindBy(this.server.maxStore - this.server.usedStore) === true;
  }

  status(): OffloadStatus {
    const { localBytes, offloadedBytes } = this.local;
    const { bucketBytes = 0, waitingBytes = 0, error, missing } = this.running?.status() ?? {};
    return {
      localBytes,
      offloadedBytes,
      bucketBytes,
      waitingBytes,
      error: this.refusal ?? error,
      missing,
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
    return localBytesOf(this.stream.config);
  }

  get role(): OffloadOwner['role'] {
    const { replica, leads } = this.stream;
    if (replica !== undefined && (replica.lag > 0 || replica.differs)) return 'behind';
    return leads ? 'leader' : 'follower';
  }

  get keepsAllObjects(): boolean {
    return this.stream.hasLostMessages || this.isDetached;
  }

  confirmLeader(): Promise<boolean> {
    const { replica } = this.stream;
    const leads = this.role === 'leader';
    return new Promise((resolve) =>
      leads && replica ? replica.passBarrier(resolve) : resolve(leads),
    );
  }

  describe(): Buffer {
    const { account, createdNs, config } = this.stream;
    return Buffer.from(goJson({ account: account.name, created: rfc3339(createdNs), config }));
  }

  hasCapacity(bytes: number): boolean {
    const { server } = this;
    if (server.usedStore + bytes > server.maxStore) server.findsMoreCapacity();
    return server.usedStore + bytes <= server.maxStore;
  }

  onConverted(): void {
    if (!this.stream.closed) this.stream.countUsage();
  }

  warn(text: string): void {
    this.server.warnOfLimits(`Offload of stream ${this.stream.label}: ${text}`);
  }
}
