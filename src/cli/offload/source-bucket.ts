/** Reads the objects of streams that no store has. It has no way to write or delete one. */

import { errorText } from '../../base/error-text.ts';
import type { OffloadOptions } from '../../options/types.ts';
import type { Bucket, ByteRange, ListedObject } from '../../s3/bucket.ts';
import { BucketError } from '../../s3/bucket-error.ts';
import { S3Bucket } from '../../s3/s3-bucket.ts';
import { describeFault } from '../../store/offload/bad-object.ts';
import type { Folder } from '../../store/offload/bucket-keys.ts';
import { endOf, ObjectTable } from '../../store/offload/object-format.ts';
import { readLeases } from '../../store/offload/old-leases.ts';
import { type HistoryOwner, readOwner } from '../../store/offload/owner-object.ts';
import { downloadRecord, type HistoryRecord } from '../../store/offload/record-format.ts';
import type { CommandHost } from './command-host.ts';
import { explainFailure } from './explain-failure.ts';
import type { SourceObject } from './source-objects.ts';

/** The listing of a whole bucket has the objects of many streams. This many take about 500 MB. */
const limits = { attemptsMax: 3, listedObjectsMax: 2_000_000, listedPagesMax: 20_000 };

/** An object cannot be used, although the bucket works. The text names the object, and says why. */
export class Fault {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/** Turns the error of a damaged or missing object into a `Fault`. An outage still rejects. */
export async function orFault<Result>(
  { key }: ListedObject,
  read: () => Promise<Result>,
): Promise<Result | Fault> {
  try {
    return await read();
  } catch (error) {
    const text = describeFault(key, error);
    if (text === undefined) throw error;
    return new Fault(text);
  }
}

export class SourceBucket {
  private readonly settings: OffloadOptions;
  private readonly host: CommandHost;
  private readonly timeoutMs: number;
  private readonly bucket: Pick<Bucket, 'get' | 'list'>;

  /** A request is repeated for `timeoutMs` while its failure may pass. */
  constructor(settings: OffloadOptions, host: CommandHost, timeoutMs: number) {
    this.settings = settings;
    this.host = host;
    this.timeoutMs = timeoutMs;
    this.bucket = new S3Bucket(settings, host, limits);
  }

  /** All keys, by their folder. */
  async listAll(): Promise<Map<string, ListedObject[]>> {
    const folders = new Map<string, ListedObject[]>();
    for (const one of await this.request('list', (signal) => this.bucket.list('', signal))) {
      const [name = ''] = one.key.split('/', 1);
      if (!folders.has(name)) folders.set(name, []);
      folders.get(name)!.push(one);
    }
    return folders;
  }

  list(id: string): Promise<ListedObject[]> {
    return this.request('list', (signal) => this.bucket.list(`${id}/`, signal));
  }

  recordOf(listed: ListedObject): Promise<HistoryRecord> {
    return this.request('get', (signal) =>
      downloadRecord(this.bucket, listed, this.settings, signal),
    );
  }

  /** The server that has used a history last. */
  ownerOf(id: string, { leases }: Folder): Promise<HistoryOwner | undefined> {
    return this.request('get', async (signal) => {
      const users = [
        await readOwner(this.bucket, id, signal),
        ...(await readLeases(this.bucket, leases, signal)),
      ];
      return users.filter((one) => one !== undefined).sort((a, b) => b.renewedMs - a.renewedMs)[0];
    });
  }

  get({ key }: SourceObject, range: ByteRange): Promise<Buffer> {
    return this.request('get', (signal) => this.bucket.get(key, range, signal));
  }

  async tableOf(object: SourceObject): Promise<ObjectTable> {
    const { key, oldKeys } = this.settings;
    const end = await this.get(object, endOf(object.size));
    return ObjectTable.decode(object.key, end, [key, ...oldKeys]);
  }

  private async request<Result>(
    operation: 'list' | 'get',
    send: (signal: AbortSignal) => Promise<Result>,
  ): Promise<Result> {
    const { clock, signal } = this.host;
    const endMs = clock.monotonicMs() + this.timeoutMs;
    for (;;) {
      try {
        return await send(signal);
      } catch (error) {
        if (!(error instanceof BucketError) || signal.aborted) throw error;
        if (operation === 'get' && describeFault('', error) !== undefined) throw error;
        if (error.isTransient && clock.monotonicMs() < endMs) continue;
        const advice = explainFailure(error, operation, this.settings);
        throw new Error(`the bucket cannot be read: ${errorText(error)}\n${advice}`);
      }
    }
  }
}
