/** The worker's side: it has the S3 client, and runs the calls of the main thread. */
import { asBuffer } from '../../../base/free-memory.ts';
import { HttpFailure, type HttpSender } from '../../../platform/http-client.ts';
import type { Platform } from '../../../platform/platform.ts';
import { type Turns, workTurns } from '../../../platform/work-turns.ts';
import type { Bucket } from '../../../s3/bucket.ts';
import { cancelledCall } from '../../../s3/bucket-error.ts';
import { S3Bucket } from '../../../s3/s3-bucket.ts';
import type { S3Settings } from '../../../s3/s3-settings.ts';
import type { FedBlock } from './jobs.ts';
import { LocalJobs } from './local-jobs.ts';
import {
  type AnyCall,
  encodeError,
  type FromWorker,
  largeBuffersIn,
  type ToWorker,
  type WorkerCalls,
} from './messages.ts';

export interface JobServerHost extends Pick<Platform, 'clock' | 'timers' | 'scheduler' | 'random'> {
  /** For the token of `web_identity`. */
  readonly disk: Pick<Platform['disk'], 'readFile'>;
  /** `caFile` is empty for the authorities of the system. */
  openHttp(caFile: string): Promise<HttpSender & { close(): void }>;
  post(message: FromWorker, transfer?: ArrayBuffer[]): void;
}

/** What belongs to one version of the settings. */
interface Client {
  readonly calls: WorkerCalls;
  close(): void;
}

interface RunningCall {
  readonly stopping: AbortController;
  readonly ended: Promise<void>;
  onBlock?: (copy: FedBlock | undefined) => void;
}

/** Every caller tries again by itself, and reports the failure in between. */
const attemptsMax = 3;
/** A reader waits for three seconds. */
const repeatAfterMs = 2000;
const keysPerPiece = 1000;

export class JobServer {
  private readonly host: JobServerHost;
  private readonly running = new Map<number, RunningCall>();
  private client: Promise<Client> | undefined;

  constructor(host: JobServerHost) {
    this.host = host;
    host.post({ type: 'ready' });
  }

  onMessage(message: ToWorker): void {
    if (message.type === 'configure') this.configure(message.settings);
    else if (message.type === 'call') this.begin(message.id, message.name, message.job);
    else if (message.type === 'block') this.running.get(message.id)?.onBlock?.(message.copy);
    else this.running.get(message.id)?.stopping.abort();
  }

  close(): void {
    for (const { stopping } of this.running.values()) stopping.abort();
    this.closeClient();
  }

  private configure(settings: S3Settings): void {
    this.closeClient();
    this.client = this.openClient(settings);
    // Each call reports it.
    this.client.catch(() => {});
  }

  /** The calls that use it may end first. */
  private closeClient(): void {
    const ended = [...this.running.values()].map((call) => call.ended);
    void Promise.all([this.client, ...ended]).then(
      ([client]) => client?.close(),
      () => {},
    );
  }

  private async openClient(settings: S3Settings): Promise<Client> {
    const { clock, timers, random, disk, scheduler } = this.host;
    const http = await this.host.openHttp(settings.caFile);
    const turns = workTurns(scheduler);
    const s3Host = { clock, timers, random, disk, turns, http: this.counting(http) };
    const bucket = new S3Bucket(settings, s3Host, { attemptsMax, repeatAfterMs });
    return { calls: callsOn(bucket, turns), close: () => http.close() };
  }

  private counting(http: HttpSender): HttpSender {
    return {
      send: async (request, limits) => {
        const count = (result: string | number): void =>
          this.host.post({ type: 'request', result: `${request.method} ${result}` });
        try {
          const response = await http.send(request, limits);
          count(response.status);
          return response;
        } catch (error) {
          count(error instanceof HttpFailure ? error.kind : 'broken');
          throw error;
        }
      },
    };
  }

  private begin(id: number, name: keyof WorkerCalls, job: unknown): void {
    const stopping = new AbortController();
    const feed = (again: boolean): Promise<FedBlock | undefined> => this.askForBlock(id, again);
    const ended = this.client!.then(({ calls }) =>
      (calls[name] as AnyCall)(job, stopping.signal, feed),
    )
      .then((value) => this.host.post({ type: 'result', id, value }, largeBuffersIn(value)))
      .catch((error: unknown) => this.host.post({ type: 'error', id, error: encodeError(error) }))
      .finally(() => this.running.delete(id));
    this.running.set(id, { stopping, ended });
  }

  private askForBlock(id: number, again: boolean): Promise<FedBlock | undefined> {
    const call = this.running.get(id)!;
    const { signal } = call.stopping;
    return new Promise((resolve, reject) => {
      signal.onabort = () => reject(cancelledCall());
      if (signal.aborted) return reject(cancelledCall());
      call.onBlock = resolve;
      this.host.post({ type: 'feed', id, again });
    });
  }
}

function callsOn(bucket: Bucket, turns: Turns): WorkerCalls {
  const jobs = new LocalJobs({ bucket, turns });
  return {
    upload: (job, signal, feed) => jobs.upload(job, signal, feed),
    makeStubs: (job, signal, feed) => jobs.makeStubs(job, signal, feed),
    download: (job, signal) => jobs.download(job, signal),
    put: ({ key, body }, signal) => bucket.put(key, asBuffer(body), signal),
    get: ({ key, part }, signal) => bucket.get(key, part, signal),
    delete: (key, signal) => bucket.delete(key, signal),
    async list({ prefix, after }, signal) {
      const listed = await bucket.list(prefix, signal, after);
      return Array.from({ length: Math.ceil(listed.length / keysPerPiece) }, (_, i) =>
        JSON.stringify(listed.slice(i * keysPerPiece, (i + 1) * keysPerPiece)),
      );
    },
  };
}
