export type BucketErrorKind =
  /** The service says that the bucket has no such object. No other failure has this kind, not even another status 404. */
  | 'missing'
  /** The service responded with any other error, or with a redirection. */
  | 'refused'
  /** The response claims success, but is not what was asked for. */
  | 'invalid'
  /** An object or a listing exceeds its limit. */
  | 'too_large'
  /** The token could not be exchanged for credentials, so the service was not asked. The code is that of STS. */
  | 'no_credentials'
  /** No connection was made. */
  | 'unreachable'
  /** The TLS handshake failed, or the certificate is not trusted. */
  | 'tls'
  | 'timeout'
  /** The connection ended before the response was complete. */
  | 'broken'
  | 'cancelled';

export interface BucketErrorDetails {
  readonly code?: string | undefined;
  readonly status?: number;
  readonly isTransient?: boolean;
  readonly region?: string | undefined;
  readonly clockAheadMs?: number | undefined;
  readonly needsKms?: boolean;
  readonly cause?: unknown;
}

/** Why a call of a bucket failed. It may be logged: it has no credentials, and none of the free text of a response. */
export class BucketError extends Error {
  readonly kind: BucketErrorKind;
  /** The error code of S3, such as `AccessDenied`, or of the network, such as `ECONNREFUSED`. Empty if there is none. */
  readonly code: string;
  /** The HTTP status, or 0 without a response. */
  readonly status: number;
  /** The failure may pass without anybody changing a setting. */
  readonly isTransient: boolean;
  /** The region of the bucket, if the service named it. */
  readonly region: string | undefined;
  /** How far our clock is ahead of the service's, if the response has a date. */
  readonly clockAheadMs: number | undefined;
  /** The text of the service speaks of its key management. */
  readonly needsKms: boolean;

  constructor(kind: BucketErrorKind, message: string, details: BucketErrorDetails = {}) {
    super(message, details.cause === undefined ? undefined : { cause: details.cause });
    this.name = 'BucketError';
    this.kind = kind;
    this.code = details.code ?? '';
    this.status = details.status ?? 0;
    this.isTransient = details.isTransient ?? false;
    this.region = details.region;
    this.clockAheadMs = details.clockAheadMs;
    this.needsKms = details.needsKms ?? false;
  }
}

/** A response may have been damaged on its way, so it is worth another attempt. */
export function invalidResponse(status: number, message: string): BucketError {
  return new BucketError('invalid', message, { status, isTransient: true });
}

export function cancelledCall(): BucketError {
  return new BucketError('cancelled', 'the request was cancelled');
}
