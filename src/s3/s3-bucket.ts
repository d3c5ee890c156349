/** A bucket of an S3 service. It uses only the credentials of its settings, and sends requests only to their endpoint and their STS. */
import { setMaxListeners } from 'node:events';
import { HttpFailure, type HttpResponseWithHeaders } from '../platform/http-client.ts';
import type { Turns } from '../platform/work-turns.ts';
import type { StsHost } from './assume-role.ts';
import type { Bucket, ByteRange, ListedObject, WholeObject } from './bucket.ts';
import { BucketError, cancelledCall } from './bucket-error.ts';
import { type CredentialSource, fixedCredentials } from './credentials.ts';
import { keyBytesMax, Listing, type ListingLimits } from './listing.ts';
import { readConfirmation, readRange, readWhole } from './read-object.ts';
import { type RetryHost, withRetries } from './retry.ts';
import { RoleCredentials } from './role-credentials.ts';
import {
  errorBytesMax,
  errorOfFailure,
  errorOfResponse,
  expiredCodes,
  isSuccess,
} from './s3-errors.ts';
import { isPlainPath, type S3Settings, s3SettingsError } from './s3-settings.ts';
import { SecondRequests } from './second-request.ts';
import { type HashedBody, hashBody, type S3Request, signRequest } from './sign-request.ts';

export interface S3Host extends RetryHost, StsHost {
  readonly turns: Pick<Turns, 'next'>;
}

export interface S3Limits extends ListingLimits {
  /** For each request. */
  readonly attemptsMax: number;
  /** The time limit of an attempt is this, and the time that its data takes at `slowestBytesPerSecond`. */
  readonly attemptMs: number;
  readonly slowestBytesPerSecond: number;
  /** A small read without a response is sent a second time after this time, and a large one later. Undefined: never. */
  readonly repeatAfterMs?: number;
  /** A page is parsed in one turn, so this is less than the 1,000 that S3 allows. */
  readonly pageKeys: number;
}

export const defaultS3Limits: S3Limits = {
  attemptsMax: 10,
  attemptMs: 10_000,
  slowestBytesPerSecond: 256 * 1024,
  pageKeys: 500,
  listedObjectsMax: 500_000,
  listedPagesMax: 5_000,
};

/** Enough for 1,000 entries with the longest keys. */
const pageBytesMax = 2 * 1024 * 1024;

/** A read that is slower than this counts as one without a response. */
const usualBytesPerMs = 8192;
/** From this size on, an upload asks whether the service will take it. Otherwise an early refusal looks like a broken connection. */
const askFirstBytes = 1 << 20;

/** What a request does with a successful response. */
interface Reading<Result> {
  /** The most bytes of an object that the request or its response carries. */
  readonly objectBytes: number;
  readonly responseBytesMax: number;
  read(response: HttpResponseWithHeaders): Result;
}

export class S3Bucket implements Bucket {
  /** A private field of JavaScript, so that printing the bucket does not show the credentials. */
  readonly #settings: S3Settings;
  readonly #credentials: CredentialSource;
  private readonly host: S3Host;
  private readonly limits: S3Limits;
  private readonly secondRequests: SecondRequests;
  /** A proxy has refused the header `Expect`. */
  private mayAskFirst = true;
  /** What precedes every key. */
  private readonly base: string;

  /** Throws if the settings cannot be used. `host.http` must trust their `caFile`. */
  constructor(settings: S3Settings, host: S3Host, limits: Partial<S3Limits> = {}) {
    const error = s3SettingsError(settings);
    if (error !== undefined) throw new Error(error.join(' '));
    this.#settings = { ...settings };
    const { webIdentity } = settings;
    this.#credentials = webIdentity
      ? new RoleCredentials(webIdentity, host)
      : fixedCredentials(settings);
    this.host = host;
    this.secondRequests = new SecondRequests(host.timers);
    this.limits = { ...defaultS3Limits, ...limits };
    this.base = settings.prefix === '' ? '' : `${settings.prefix}/`;
  }

  async put(key: string, body: Buffer, signal?: AbortSignal): Promise<void> {
    const fullKey = this.fullKey(key);
    const hashed = await this.hash(body, signal);
    const reading = { objectBytes: body.length, responseBytesMax: 0, read: readConfirmation };
    await this.call({ method: 'PUT', key: fullKey, body: hashed }, reading, signal);
  }

  async get(key: string, part: ByteRange | WholeObject, signal?: AbortSignal): Promise<Buffer> {
    const isRange = 'offset' in part;
    const range = isRange ? rangeHeader(part) : undefined;
    const bytes = isRange ? part.length : part.bytesMax;
    const reading: Reading<Buffer> = {
      objectBytes: bytes,
      responseBytesMax: bytes,
      read: (response) => (isRange ? readRange(response, part) : readWhole(response, part)),
    };
    return this.call({ method: 'GET', key: this.fullKey(key), range }, reading, signal);
  }

  async delete(key: string, signal?: AbortSignal): Promise<void> {
    const reading = { objectBytes: 0, responseBytesMax: 0, read: readConfirmation };
    try {
      await this.call({ method: 'DELETE', key: this.fullKey(key) }, reading, signal);
    } catch (error) {
      if (!(error instanceof BucketError) || error.kind !== 'missing') throw error;
    }
  }

  async list(prefix: string, signal?: AbortSignal, after?: string): Promise<ListedObject[]> {
    const listing = new Listing(this.base, prefix, this.limits);
    const reading: Reading<void> = {
      objectBytes: 0,
      responseBytesMax: pageBytesMax,
      read: (response) => listing.addPage(response),
    };
    do {
      const query = {
        'continuation-token': listing.token,
        'list-type': '2',
        'max-keys': String(this.limits.pageKeys),
        prefix: listing.prefix,
        // Some services refuse it together with a token.
        'start-after': listing.token === undefined && after ? this.base + after : undefined,
      };
      await this.call({ method: 'GET', query }, reading, signal);
    } while (listing.token !== undefined);
    return listing.objects;
  }

  /** An empty key would address the bucket itself, and `..` could leave the prefix. */
  private fullKey(key: string): string {
    const full = this.base + key;
    if (isPlainPath(full) && Buffer.byteLength(full) <= keyBytesMax) return full;
    throw new RangeError(`${JSON.stringify(key)} cannot be the key of an object`);
  }

  private async hash(body: Buffer, signal: AbortSignal | undefined): Promise<HashedBody> {
    for (const pieces = hashBody(body); !signal?.aborted; await this.host.turns.next()) {
      const step = pieces.next();
      if (step.done) return step.value;
    }
    throw cancelledCall();
  }

  private call<Result>(
    request: S3Request,
    reading: Reading<Result>,
    signal: AbortSignal | undefined,
  ): Promise<Result> {
    // Many calls may share one signal, and Node would warn of a leak from the eleventh on.
    if (signal !== undefined) setMaxListeners(0, signal);
    return withRetries(this.host, this.limits.attemptsMax, signal, () =>
      this.attempt(request, reading, signal),
    );
  }

  private async attempt<Result>(
    request: S3Request,
    reading: Reading<Result>,
    signal: AbortSignal | undefined,
    mayRenew = true,
  ): Promise<Result> {
    const { http, clock } = this.host;
    const { attemptMs, slowestBytesPerSecond, repeatAfterMs } = this.limits;
    const limits = {
      timeoutMs: attemptMs + Math.floor((reading.objectBytes * 1000) / slowestBytesPerSecond),
      bytesMax: Math.max(reading.responseBytesMax, errorBytesMax),
    };
    const credentials = await this.#credentials.get(signal);
    const signed = signRequest(this.#settings, request, clock.nowMs(), signal, credentials);
    const asksFirst = this.mayAskFirst && (request.body?.bytes.length ?? 0) >= askFirstBytes;
    const send = (own: AbortSignal | undefined): Promise<HttpResponseWithHeaders> =>
      http.send({ ...signed, signal: own, asksFirst }, limits).catch((error: unknown) => {
        throw error instanceof HttpFailure ? errorOfFailure(error) : error;
      });
    const response = await (request.method === 'GET' && repeatAfterMs !== undefined
      ? this.secondRequests.race(
          repeatAfterMs + Math.floor(reading.objectBytes / usualBytesPerMs),
          signal,
          send,
        )
      : send(signal));
    if (isSuccess(response.status)) return reading.read(response);
    if (asksFirst && response.status === 417) {
      this.mayAskFirst = false;
      return this.attempt(request, reading, signal, mayRenew);
    }
    const error = errorOfResponse(response, credentials, clock.nowMs(), request.key !== undefined);
    if (mayRenew && expiredCodes.has(error.code) && this.#credentials.discard(credentials))
      return this.attempt(request, reading, signal, false);
    throw error;
  }
}

function rangeHeader({ offset, length }: ByteRange): string {
  if (!Number.isSafeInteger(offset) || !Number.isSafeInteger(length) || offset < 0 || length < 1)
    throw new RangeError(`${length} bytes at ${offset} are not a range`);
  return `bytes=${offset}-${offset + length - 1}`;
}
