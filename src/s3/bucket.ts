/**
 * A place for objects. A key is a path such as `a/b`, relative to the configured prefix. Every call rejects with a `BucketError`, and
 * ends within a limited time. Aborting `signal` ends it at once. An impossible key or range is a fault of the caller, and a `RangeError`.
 */
export interface Bucket {
  /**
   * `body` must not change until the call has ended. After a rejection the object may exist all the same, but never in part. An
   * attempt that was given up may also arrive later, even after the call has succeeded and the object was deleted.
   */
  put(key: string, body: Buffer, signal?: AbortSignal): Promise<void>;
  /**
   * Resolves with exactly the bytes of the range, or with the whole object. If there is no such object, the error has the kind
   * `missing`. The content is not verified: S3 has no checksum for a range, so objects need their own.
   */
  get(key: string, part: ByteRange | WholeObject, signal?: AbortSignal): Promise<Buffer>;
  /** An object that does not exist counts as deleted. */
  delete(key: string, signal?: AbortSignal): Promise<void>;
  /**
   * Resolves with all objects whose keys begin with `prefix`, in any order. It never resolves with only some of them,
   * except that it may leave out the keys up to `after`.
   */
  list(prefix: string, signal?: AbortSignal, after?: string): Promise<ListedObject[]>;
}

export interface ByteRange {
  readonly offset: number;
  /** At least 1. */
  readonly length: number;
}

export interface WholeObject {
  /** A longer object is an error. */
  readonly bytesMax: number;
}

export interface ListedObject {
  readonly key: string;
  readonly size: number;
}
