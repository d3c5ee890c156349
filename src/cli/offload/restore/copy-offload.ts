/** Offloads the new stream while it is filled, with the server's own code and under the new id. */

import { localBytesOf } from '../../../jetstream/config/offload-keys.ts';
import { sizeText } from '../../../monitor/findings/wording.ts';
import { sleep } from '../../../platform/waits.ts';
import { S3Bucket } from '../../../s3/s3-bucket.ts';
import type { OffloadStore } from '../../../store/file/offload-store.ts';
import { type Lineage, plainLineage } from '../../../store/lineage.ts';
import type { OffloadOwner } from '../../../store/offload/offload-context.ts';
import { StreamOffload, sharedLimits } from '../../../store/offload/stream-offload.ts';
import { LocalJobs } from '../../../store/offload/worker/local-jobs.ts';
import { storeSizes } from '../../../store/sizes.ts';
import { type Description, encodeDescription } from '../description.ts';
import type { RestoreContext } from './restore-context.ts';

/** The copying waits while more than this many objects are due to leave the disk. So many are uploaded at a time. */
const backlogObjectsMax = 2;
const lookEveryMs = 20;
const dayMs = 86_400_000;

export class CopyOffload implements OffloadOwner {
  readonly lineage: Lineage;
  readonly nameKey = '';
  readonly direction = 'bucket';
  readonly keptBytes: number;
  readonly budgetBytes = Number.POSITIVE_INFINITY;
  readonly role = 'leader';
  readonly replacesMessages = false;
  private readonly context: RestoreContext;
  private readonly description: Description;
  private readonly store: OffloadStore;
  private readonly rules;
  private readonly running: StreamOffload;
  /** Since when offloading has failed without moving a block. */
  private failingSinceMs: number | undefined;

  constructor(context: RestoreContext, id: string, description: Description, store: OffloadStore) {
    const { host, settings } = context;
    const { clock, timers, random } = host;
    const { key, oldKeys, sweepIntervalMs, deleteAfterMs } = settings;
    this.context = context;
    this.lineage = plainLineage(id);
    this.description = description;
    this.store = store;
    this.keptBytes = localBytesOf(description.config);
    // The messages are old, so by the configured time every one would be overdue, and the objects small.
    this.rules = { key, oldKeys, sweepIntervalMs, deleteAfterMs, uploadAfterMs: 36_500 * dayMs };
    const bucket = new S3Bucket(settings, host, { attemptsMax: 3 });
    const offloadHost = {
      bucket,
      jobs: new LocalJobs({ bucket, turns: host.turns }),
      rules: this.rules,
      server: undefined,
      clock,
      timers,
      random,
      onRead() {},
    };
    this.running = new StreamOffload(offloadHost, sharedLimits(), store, this);
  }

  async start(): Promise<void> {
    await this.store.local.classify();
    this.running.start();
  }

  /** Resolves when the disk can take more messages. */
  makeRoom(): Promise<void> {
    return this.waitWhile(() => this.running.dueBytes > backlogObjectsMax * storeSizes.objectBytes);
  }

  /** Resolves when all messages are uploaded, and only those of `local_bytes` are whole. */
  finish(): Promise<void> {
    this.rules.uploadAfterMs = 0;
    return this.waitWhile((waitingBytes) => {
      this.context.host.showProgress(
        `Offloading the last messages: ${sizeText(waitingBytes)} to upload`,
      );
      return waitingBytes > 0 || this.running.dueBytes > 0;
    });
  }

  stop(): Promise<void> {
    return this.running.stop();
  }

  private async waitWhile(isBusy: (waitingBytes: number) => boolean): Promise<void> {
    const { host, request } = this.context;
    this.running.wake();
    for (; ; await sleep(host.timers, lookEveryMs)) {
      host.signal.throwIfAborted();
      const { error, waitingBytes } = this.running.status();
      if (error === undefined) {
        this.failingSinceMs = undefined;
        if (isBusy(waitingBytes)) continue;
        return;
      }
      const nowMs = host.clock.monotonicMs();
      this.failingSinceMs ??= nowMs;
      host.showProgress(`Waiting for the bucket: ${error}`);
      if (nowMs - this.failingSinceMs >= request.timeoutMs)
        throw new Error(`${error}\n"tnatsd offload check" explains what is wrong with a bucket.`);
    }
  }

  // ---- OffloadOwner ----

  mayWrite(): boolean {
    return true;
  }

  changeLineage(_next: Lineage, reason?: string): void {
    throw new Error(
      `the copy does not match its objects, because ${reason}: delete the folder jetstream.restore to begin anew`,
    );
  }

  confirmLeader(): Promise<boolean> {
    return Promise.resolve(true);
  }

  describe(): Buffer {
    return encodeDescription(this.description);
  }

  hasCapacity(): boolean {
    return true;
  }

  onConverted(): void {
    this.failingSinceMs = undefined;
  }

  /** `waitWhile` reports the errors that last. */
  warn(): void {}
}
