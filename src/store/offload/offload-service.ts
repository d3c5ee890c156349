/** The offloading of one server: its bucket, what its streams share, and the counters for the metrics. */
import { HttpFailure, type HttpSender } from '../../platform/http-client.ts';
import type { Platform } from '../../platform/platform.ts';
import { workTurns } from '../../platform/work-turns.ts';
import { S3Bucket } from '../../s3/s3-bucket.ts';
import type { S3Settings } from '../../s3/s3-settings.ts';
import type { OffloadParts } from '../file/assemble-store.ts';
import { Chore } from './chore.ts';
import { type DeletionsHost, deleteMarked } from './deletions.ts';
import type { OffloadHost, OffloadOwner, OffloadRules, ServerIdentity } from './offload-context.ts';
import { StreamOffload, sharedLimits } from './stream-offload.ts';

export interface OffloadServiceParts extends Pick<DeletionsHost, 'marks' | 'isGone' | 'logger'> {
  readonly server: ServerIdentity;
  readonly platform: Pick<Platform, 'clock' | 'timers' | 'scheduler' | 'random' | 'disk'>;
  readonly settings: S3Settings & OffloadRules;
  readonly http: HttpSender & { close(): void };
}

/** Every caller tries again by itself, and reports the failure in between. */
const attemptsMax = 3;

export class OffloadService {
  /** The number of requests by method and result, such as `GET 206` or `PUT timeout`. */
  readonly requests = new Map<string, number>();
  /** How often readers have waited for the bucket, and for how long in all. */
  readonly reads = { count: 0, ms: 0 };
  readonly server: ServerIdentity;
  private readonly shared = sharedLimits();
  private readonly stopping = new AbortController();
  private readonly http: OffloadServiceParts['http'];
  private readonly host: OffloadHost;
  private readonly deleting: Chore;

  constructor({
    platform,
    settings: rules,
    http,
    logger,
    marks,
    isGone,
    server,
  }: OffloadServiceParts) {
    const { clock, timers, scheduler, random } = platform;
    const { signal } = this.stopping;
    const s3Host = {
      clock,
      timers,
      random,
      disk: platform.disk,
      turns: workTurns(scheduler),
      http: { send: this.send },
    };
    const bucket = new S3Bucket(rules, s3Host, { attemptsMax });
    const onRead = (ms: number): void => {
      this.reads.count++;
      this.reads.ms += ms;
    };
    this.http = http;
    this.server = server;
    this.host = { bucket, rules, server, clock, timers, random, onRead };
    this.deleting = new Chore(
      { host: this.host, owner: logger, signal },
      'Deleting the objects of former streams',
      () => deleteMarked({ bucket, clock, marks, rules, logger, isGone }, signal),
    );
    marks.onAdded = () => this.deleting.wake();
  }

  private readonly send: HttpSender['send'] = async (request, limits) => {
    const count = (result: string | number): void => {
      const key = `${request.method} ${result}`;
      this.requests.set(key, (this.requests.get(key) ?? 0) + 1);
    };
    try {
      const response = await this.http.send(request, limits);
      count(response.status);
      return response;
    } catch (error) {
      count(error instanceof HttpFailure ? error.kind : 'broken');
      throw error;
    }
  };

  /** Call it when the streams are open. */
  start(): void {
    this.deleting.wake();
  }

  attach(store: OffloadParts, owner: OffloadOwner): StreamOffload {
    return new StreamOffload(this.host, this.shared, store, owner);
  }

  get cacheBytes(): number {
    return this.shared.cache.bytes;
  }

  /** Drops what was not read since the last call, and returns its size. */
  sweepCache(): number {
    const before = this.cacheBytes;
    this.shared.cache.sweep();
    return before - this.cacheBytes;
  }

  async close(): Promise<void> {
    this.stopping.abort();
    await this.deleting.stop();
    this.http.close();
  }
}
