/**
 * The main thread's side of the worker, which sends all requests to the bucket and runs all jobs. It starts with the first call. If it
 * ends, its calls fail as in an outage, and the next call starts another. That loses nothing, because it has only copies.
 */
import { setMaxListeners } from 'node:events';
import { errorText } from '../../../base/error-text.ts';
import { asBuffer } from '../../../base/free-memory.ts';
import type { Turns } from '../../../platform/work-turns.ts';
import type { WorkerHandler, WorkerLink } from '../../../platform/worker.ts';
import type { Bucket, ByteRange, ListedObject, WholeObject } from '../../../s3/bucket.ts';
import { BucketError, cancelledCall } from '../../../s3/bucket-error.ts';
import type { S3Settings } from '../../../s3/s3-settings.ts';
import type { BlockFeed, OffloadJobs } from './jobs.ts';
import {
  decodeError,
  type FromWorker,
  largeBuffersIn,
  type ToWorker,
  type WorkerCalls,
} from './messages.ts';

export type StartWorker = (handler: WorkerHandler) => WorkerLink;

export interface OffloadWorkerParts {
  /** The ways to start it. If one never gets ready, the next is used from then on. */
  readonly starts: readonly StartWorker[];
  readonly turns: Turns;
  warn(text: string): void;
  onRequest(result: string): void;
}

interface Caller {
  readonly feed: BlockFeed | undefined;
  /** A call does not end while it reads a block, because its store may be closed afterwards. */
  feeding: Promise<void> | undefined;
  resolve(value: unknown): void;
  reject(error: unknown): void;
}

type ResultOf<Name extends keyof WorkerCalls> = Awaited<ReturnType<WorkerCalls[Name]>>;

export class OffloadWorker implements Bucket, OffloadJobs {
  /** A private field of JavaScript, so that printing this does not show the credentials. */
  #settings: S3Settings;
  private readonly parts: OffloadWorkerParts;
  private readonly callers = new Map<number, Caller>();
  private link: WorkerLink | undefined;
  private way = 0;
  private wasReady = false;
  private isClosed = false;
  private lastId = 0;

  constructor(settings: S3Settings, parts: OffloadWorkerParts) {
    this.#settings = settings;
    this.parts = parts;
  }

  /** Calls that are under way keep the old settings. */
  configure(settings: S3Settings): void {
    this.#settings = settings;
    this.post({ type: 'configure', settings });
  }

  close(): void {
    this.isClosed = true;
    this.link?.terminate();
    this.failAll(cancelledCall());
  }

  // ---- the jobs ----

  readonly upload: OffloadJobs['upload'] = (...args) => this.call('upload', ...args);
  readonly makeStubs: OffloadJobs['makeStubs'] = (...args) => this.call('makeStubs', ...args);
  readonly download: OffloadJobs['download'] = (...args) => this.call('download', ...args);

  // ---- the bucket ----

  put(key: string, body: Buffer, signal?: AbortSignal): Promise<void> {
    return this.call('put', { key, body }, signal);
  }

  async get(key: string, part: ByteRange | WholeObject, signal?: AbortSignal): Promise<Buffer> {
    return asBuffer(await this.call('get', { key, part }, signal));
  }

  delete(key: string, signal?: AbortSignal): Promise<void> {
    return this.call('delete', key, signal);
  }

  async list(prefix: string, signal?: AbortSignal, after?: string): Promise<ListedObject[]> {
    const listed: ListedObject[] = [];
    for (const piece of await this.call('list', { prefix, after }, signal)) {
      if (listed.length > 0) await this.parts.turns.next();
      listed.push(...(JSON.parse(piece) as ListedObject[]));
    }
    return listed;
  }

  // ---- the calls ----

  private async call<Name extends keyof WorkerCalls>(
    name: Name,
    job: Parameters<WorkerCalls[Name]>[0],
    signal: AbortSignal | undefined,
    feed?: BlockFeed,
  ): Promise<ResultOf<Name>> {
    if (signal?.aborted || this.isClosed) throw cancelledCall();
    this.link ??= this.start();
    const id = ++this.lastId;
    const cancel = (): void => this.cancel(id, cancelledCall());
    // Many calls share one signal, and Node would warn of a leak from the eleventh on.
    if (signal !== undefined) setMaxListeners(0, signal);
    signal?.addEventListener('abort', cancel);
    let caller!: Caller;
    try {
      return (await new Promise((resolve, reject) => {
        caller = { feed, feeding: undefined, resolve, reject };
        if (this.callers.set(id, caller).size === 1) this.link?.keepAlive?.(true);
        this.post({ type: 'call', id, name, job });
      })) as ResultOf<Name>;
    } finally {
      signal?.removeEventListener('abort', cancel);
      this.callers.delete(id);
      if (this.callers.size === 0) this.link?.keepAlive?.(false);
      await caller.feeding;
    }
  }

  private cancel(id: number, error: unknown): void {
    this.post({ type: 'cancel', id });
    this.callers.get(id)?.reject(error);
  }

  private post(message: ToWorker, transfer?: ArrayBuffer[]): void {
    this.link?.post(message, transfer);
  }

  private onMessage(message: FromWorker): void {
    if (message.type === 'ready') this.wasReady = true;
    else if (message.type === 'request') this.parts.onRequest(message.result);
    else if (message.type === 'feed') this.feed(message.id, message.again);
    else if (message.type === 'result') this.callers.get(message.id)?.resolve(message.value);
    else this.callers.get(message.id)?.reject(decodeError(message.error));
  }

  private feed(id: number, again: boolean): void {
    const caller = this.callers.get(id);
    if (caller?.feed === undefined) return;
    caller.feeding = caller.feed(again).then(
      (copy) => this.post({ type: 'block', id, copy }, largeBuffersIn(copy)),
      (error: unknown) => this.cancel(id, error),
    );
  }

  // ---- the thread ----

  private start(): WorkerLink {
    try {
      const link = this.parts.starts[this.way]!({
        // The trusted authorities of the system can be named there.
        inheritsEnvironment: true,
        youngHeapMegabytes: 1,
        onMessage: (message) => this.onMessage(message as FromWorker),
        onExit: (error) => this.onExit(error),
      });
      link.post({ type: 'configure', settings: this.#settings } satisfies ToWorker);
      return link;
    } catch (error) {
      if (!this.takeNextWay(error)) throw error;
      return this.start();
    }
  }

  private onExit(cause: Error | undefined): void {
    const text = `the worker thread has ended${cause ? `: ${errorText(cause)}` : ''}`;
    if (!this.takeNextWay(cause)) this.parts.warn(`Offloading starts again, because ${text}`);
    this.failAll(new BucketError('broken', text, { isTransient: true }));
  }

  private takeNextWay(cause: unknown): boolean {
    if (this.wasReady || this.way + 1 === this.parts.starts.length) return false;
    this.way++;
    this.parts.warn(
      `Offloading runs in the main thread, because no worker thread starts: ${errorText(cause)}`,
    );
    return true;
  }

  private failAll(error: Error): void {
    this.link = undefined;
    for (const caller of this.callers.values()) caller.reject(error);
  }
}
