/** Connects a stream to its offloading (store/offload/). Without an `offload` block it only reports what is wrong. */
import { friendlyBytes } from '../../base/friendly-bytes.ts';
import { goJson } from '../../base/go-json.ts';
import { rfc3339 } from '../../base/rfc3339.ts';
import type { OffloadParts } from '../../store/file/assemble-store.ts';
import { noOffloadBlock } from '../../store/file/whole-reads.ts';
import type { OffloadOwner } from '../../store/offload/offload-context.ts';
import type { OffloadService } from '../../store/offload/offload-service.ts';
import type { BucketStatus, StreamOffload } from '../../store/offload/stream-offload.ts';
import { localBytesOf, wantsOffload } from '../config/offload-keys.ts';
import type { StreamConfig } from '../config/stream-config.ts';
import type { JetStreamContext } from '../context/jetstream-context.ts';

interface StreamView {
  readonly account: { readonly name: string };
  readonly label: string;
  readonly config: StreamConfig;
  readonly createdNs: bigint;
  readonly closed: boolean;
  readonly hasLostMessages: boolean;
  countUsage(): void;
}

interface ServerView extends Pick<JetStreamContext, 'host' | 'isClustered' | 'warnOfLimits'> {
  readonly offload: OffloadService | undefined;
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
  if (isClustered) return 'only a single server can offload streams, and this one is in a cluster';
  if (offload === undefined) return noOffloadBlock;
  if (offload.accounts?.includes(account) !== false) return undefined;
  return `the account ${account} is not in "accounts" of the server's offload block`;
}

export class OffloadedStream implements OffloadOwner {
  readonly id: string;
  private readonly stream: StreamView;
  private readonly server: ServerView;
  private readonly local: OffloadParts['local'];
  private readonly running: StreamOffload | undefined;

  constructor(stream: StreamView, id: string, store: OffloadParts, server: ServerView) {
    this.id = id;
    this.stream = stream;
    this.server = server;
    this.local = store.local;
    this.running = server.offload?.attach(store, this);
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

  async stop(): Promise<void> {
    await this.running?.stop();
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
    if (isWhole) return undefined;
    return offloadedBytes > 0
      ? `${friendlyBytes(offloadedBytes)} of messages are still only in the bucket`
      : 'its files are still being changed';
  }

  // ---- OffloadOwner ----

  get direction(): OffloadOwner['direction'] {
    if (!wantsOffload(this.stream.config)) return 'disk';
    return this.refusal === undefined ? 'bucket' : 'nowhere';
  }

  get keptBytes(): number {
    return localBytesOf(this.stream.config);
  }

  get isDamaged(): boolean {
    return this.stream.hasLostMessages;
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
