/** What the main thread (offload-worker.ts) and the worker (job-server.ts) send to each other. */
import { errorText } from '../../../base/error-text.ts';
import { ownsMemory } from '../../../base/free-memory.ts';
import type { ByteRange, WholeObject } from '../../../s3/bucket.ts';
import {
  BucketError,
  type BucketErrorDetails,
  type BucketErrorKind,
} from '../../../s3/bucket-error.ts';
import type { S3Settings } from '../../../s3/s3-settings.ts';
import type { BlockFeed, FedBlock, OffloadJobs } from './jobs.ts';

/** The jobs, and the calls of a bucket in the same form. */
export interface WorkerCalls extends OffloadJobs {
  put(job: { key: string; body: Uint8Array }, signal: AbortSignal): Promise<void>;
  get(
    job: { key: string; part: ByteRange | WholeObject },
    signal: AbortSignal,
  ): Promise<Uint8Array>;
  delete(key: string, signal: AbortSignal): Promise<void>;
  /** Resolves with pieces of JSON, so that a long listing need not be decoded in one turn. */
  list(job: { prefix: string; after: string | undefined }, signal: AbortSignal): Promise<string[]>;
}

export type AnyCall = (job: unknown, signal: AbortSignal, feed: BlockFeed) => Promise<unknown>;

export type ToWorker =
  | { readonly type: 'configure'; readonly settings: S3Settings }
  | {
      readonly type: 'call';
      readonly id: number;
      readonly name: keyof WorkerCalls;
      readonly job: unknown;
    }
  | { readonly type: 'block'; readonly id: number; readonly copy: FedBlock | undefined }
  | { readonly type: 'cancel'; readonly id: number };

export type FromWorker =
  | { readonly type: 'ready' }
  /** A request to the bucket has ended, as in `GET 206` or `PUT timeout`. */
  | { readonly type: 'request'; readonly result: string }
  | { readonly type: 'feed'; readonly id: number; readonly again: boolean }
  | { readonly type: 'result'; readonly id: number; readonly value: unknown }
  | { readonly type: 'error'; readonly id: number; readonly error: SentError };

/** The structured clone of an error loses its class and its fields. */
export interface SentError {
  readonly message: string;
  readonly bucket?: BucketErrorDetails & { readonly kind: BucketErrorKind };
}

export function encodeError(error: unknown): SentError {
  if (!(error instanceof BucketError)) return { message: errorText(error) };
  const { message, kind, code, status, isTransient, region, clockAheadMs, needsKms } = error;
  return { message, bucket: { kind, code, status, isTransient, region, clockAheadMs, needsKms } };
}

export function decodeError({ message, bucket }: SentError): Error {
  return bucket ? new BucketError(bucket.kind, message, bucket) : new Error(message);
}

/** The memory of the large buffers in a value. It moves to the other thread instead of being copied. */
export function largeBuffersIn(value: unknown): ArrayBuffer[] {
  if (ArrayBuffer.isView(value)) return ownsMemory(value) ? [value.buffer as ArrayBuffer] : [];
  return typeof value === 'object' && value !== null
    ? Object.values(value).flatMap(largeBuffersIn)
    : [];
}
