/** The offloading of one server: its worker, what its streams share, and the counters for the metrics. */

import type { Chore } from '../../platform/chore.ts';
import type { Platform } from '../../platform/platform.ts';
import { workTurns } from '../../platform/work-turns.ts';
import type { S3Settings } from '../../s3/s3-settings.ts';
import type { OffloadStore } from '../file/offload-store.ts';
import { type DeletionsHost, deleteMarked } from './deletions.ts';
import type { ObjectCache } from './object-cache.ts';
import { offloadChore } from './offload-chore.ts';
import type {
  OffloadHost,
  OffloadOwner,
  OffloadRules,
  ServerIdentity,
  SharedLimits,
} from './offload-context.ts';
import { StreamOffload, sharedLimits } from './stream-offload.ts';
import { OffloadWorker, type StartWorker } from './worker/offload-worker.ts';

export interface OffloadServiceParts
  extends Pick<DeletionsHost, 'marks' | 'isGone' | 'keptMs' | 'logger'> {
  readonly server: ServerIdentity;
  readonly platform: Pick<Platform, 'clock' | 'timers' | 'scheduler' | 'random'>;
  readonly settings: S3Settings & OffloadRules;
  readonly cache: ObjectCache;
  /** See `OffloadWorkerParts`. */
  readonly starts: readonly StartWorker[];
}

export class OffloadService {
  /** The number of requests by method and result, such as `GET 206` or `PUT timeout`. */
  readonly requests = new Map<string, number>();
  /** How often readers have waited for the bucket, and for how long in all. */
  readonly reads = { count: 0, ms: 0 };
  readonly server: ServerIdentity;
  private readonly shared: SharedLimits;
  private readonly stopping = new AbortController();
  private readonly worker: OffloadWorker;
  private readonly host: OffloadHost & { rules: OffloadRules };
  private readonly deleting: Chore;

  constructor(parts: OffloadServiceParts) {
    const { platform, settings, logger, marks, isGone, server } = parts;
    const { clock, timers, scheduler, random } = platform;
    const { signal } = this.stopping;
    const { requests, reads } = this;
    const worker = new OffloadWorker(settings, {
      starts: parts.starts,
      turns: workTurns(scheduler),
      warn: (text) => logger.warn(text),
      onRequest: (result) => requests.set(result, (requests.get(result) ?? 0) + 1),
    });
    const onRead = (ms: number): void => {
      reads.count++;
      reads.ms += ms;
    };
    this.server = server;
    this.shared = sharedLimits(parts.cache);
    this.worker = worker;
    this.host = {
      bucket: worker,
      jobs: worker,
      rules: settings,
      server,
      clock,
      timers,
      random,
      onRead,
    };
    this.deleting = offloadChore(
      { host: this.host, owner: logger, signal },
      'Deleting the objects of former streams',
      () =>
        deleteMarked(
          {
            bucket: worker,
            clock,
            marks,
            rules: this.host.rules,
            logger,
            isGone,
            keptMs: parts.keptMs,
          },
          signal,
        ),
    );
    marks.onAdded = () => this.deleting.wake();
  }

  /** Call it when the streams are open. */
  start(): void {
    this.deleting.wake();
  }

  /** The bucket is the same. Afterwards, call `onReload` of each stream's offloading. */
  reload(settings: S3Settings & OffloadRules): void {
    this.host.rules = settings;
    this.worker.configure(settings);
    this.deleting.hurry();
  }

  attach(store: OffloadStore, owner: OffloadOwner): StreamOffload {
    return new StreamOffload(this.host, this.shared, store, owner);
  }

  get rules(): OffloadRules {
    return this.host.rules;
  }

  get cacheBytes(): number {
    return this.shared.cache.bytes;
  }

  async close(): Promise<void> {
    this.stopping.abort();
    await this.deleting.stop();
    this.worker.close();
  }
}
