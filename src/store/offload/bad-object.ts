import { BucketError } from '../../s3/bucket-error.ts';

/** An object is not what it should be. The message continues a sentence that begins with its name. */
export class BadObjectError extends Error {}

/** An encrypted object does not open, which can be a fault of the configuration. */
export class UnknownKeyError extends BadObjectError {}

/** Says what is wrong with the object. Undefined: the error tells nothing about the object, as in an outage. */
export function describeFault(key: string, error: unknown): string | undefined {
  if (error instanceof BadObjectError) return `the object ${key} ${error.message}`;
  if (!(error instanceof BucketError)) return undefined;
  if (error.kind === 'missing') return `the object ${key} is missing`;
  const isShort = error.status === 416 || (error.kind === 'invalid' && !error.isTransient);
  return isShort ? `the object ${key} is truncated` : undefined;
}

/** No key of this server opens the object, or its content is missing, damaged or different. */
export type Rejection = 'key' | 'content';

export const rejectionFor = (error: unknown): Rejection =>
  error instanceof UnknownKeyError ? 'key' : 'content';
