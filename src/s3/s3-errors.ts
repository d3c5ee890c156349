/**
 * Turns failed requests into `BucketError`s. Services and proxies echo the signed request in their errors, so only the code and the
 * region are taken from a response, and only if they look like a code and a region.
 */
import type { HttpFailure, HttpResponseWithHeaders } from '../platform/http-client.ts';
import { BucketError } from './bucket-error.ts';
import type { Credentials } from './credentials.ts';
import { rootOf, textOf } from './xml.ts';

/** The longest body of an error that is read. */
export const errorBytesMax = 64 * 1024;
/** A shorter credential can be part of a real code by chance. */
const distinctLength = 8;
export const codeForm = /^[A-Z][A-Za-z\d.]{1,62}$/;
const regionForm = /^[a-z][a-z\d-]{1,31}$/;

/** Errors with a status below 500 that come from a slow or damaged transfer, or from a concurrent request. */
const transientCodes: ReadonlySet<string | undefined> = new Set([
  'BadDigest',
  'IncompleteBody',
  'OperationAborted',
  'RequestTimeout',
  'SlowDown',
  'XAmzContentSHA256Mismatch',
]);

/** Status 501 means that the service does not have the operation. */
export function isTransientStatus(status: number): boolean {
  return status === 408 || status === 429 || (status >= 500 && status !== 501);
}

/** S3 says these of temporary credentials that have expired or were revoked. */
export const expiredCodes: ReadonlySet<string> = new Set([
  'ExpiredToken',
  'InvalidToken',
  'TokenRefreshRequired',
]);

export const isSuccess = (status: number): boolean => status >= 200 && status < 300;

export function errorOfResponse(
  { status, headers, body }: HttpResponseWithHeaders,
  { accessKey, secretKey, sessionToken = '' }: Credentials,
  nowMs: number,
  isForObject: boolean,
): BucketError {
  const root = body.length <= errorBytesMax ? rootOf(body) : undefined;
  const field = (name: string) => (root?.name === 'Error' ? textOf(root, name) : undefined);
  const secrets = [accessKey, secretKey, sessionToken];
  const code = ifHarmless(field('Code'), codeForm, secrets);
  const dateMs = Date.parse(headers.date ?? '');
  const kind = isForObject && status === 404 && code === 'NoSuchKey' ? 'missing' : 'refused';
  return new BucketError(kind, `status ${status}${code === undefined ? '' : ` ${code}`}`, {
    code,
    status,
    isTransient: isTransientStatus(status) || transientCodes.has(code),
    region: ifHarmless(headers['x-amz-bucket-region'] ?? field('Region'), regionForm, secrets),
    needsKms: /^kms/i.test(field('Code') ?? '') || /\bkms:/i.test(field('Message') ?? ''),
    clockAheadMs: Number.isNaN(dateMs) ? undefined : nowMs - dateMs,
  });
}

export function ifHarmless(
  text: string | undefined,
  form: RegExp,
  secrets: readonly string[],
): string | undefined {
  if (text === undefined || !form.test(text)) return undefined;
  const isShown = (secret: string): boolean =>
    secret.length < distinctLength
      ? text === secret
      : text.toLowerCase().includes(secret.toLowerCase());
  return secrets.some(isShown) ? undefined : text;
}

export function errorOfFailure(cause: HttpFailure): BucketError {
  const { kind, code, status, message } = cause;
  if (kind !== 'too_long') {
    const isTransient = kind !== 'tls' && kind !== 'cancelled';
    const text = kind === 'timeout' ? 'no complete response within the time limit' : message;
    return new BucketError(kind, text, { code, isTransient, cause });
  }
  if (isSuccess(status)) return new BucketError('too_large', message, { status, cause });
  const isTransient = isTransientStatus(status);
  return new BucketError('refused', `status ${status}`, { status, isTransient, cause });
}
