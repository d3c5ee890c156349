/** The subjects of a key-value bucket, as the official clients form them. */

import { type Call, usualApi } from './call.ts';
import { HttpError } from './http-error.ts';
import { asObject, asText, mayRequestApi, requestApi } from './jetstream-api.ts';
import { parameters } from './parameters.ts';

export interface Bucket {
  readonly stream: string;
  /** The keys follow these, in the stream and in the subject of a write. */
  readonly storedPrefix: string;
  readonly writePrefix: string;
}

function bucketWith(call: Call, origin: string, api: string): Bucket {
  const storedPrefix = `$KV.${origin}.`;
  const writePrefix = api === usualApi ? storedPrefix : `${api}.${storedPrefix}`;
  return { stream: `KV_${call.args.bucket}`, storedPrefix, writePrefix };
}

/**
 * Runs `use` with the subjects of the request's bucket. A mirror has the subjects of its origin, and its writes go there. Only its
 * configuration tells, so that is read only when the bucket's own subjects have found nothing, are forbidden, or get no response.
 */
export async function inBucket<Result>(
  call: Call,
  use: (bucket: Bucket) => Promise<Result>,
  isEmpty?: (result: Result) => boolean,
): Promise<Result> {
  let result: Result;
  try {
    result = await use(bucketWith(call, call.args.bucket!, call.api));
  } catch (error) {
    const mirror = mayBeMirror(error) ? await mirrorBucket(call).catch(() => {}) : undefined;
    if (mirror === undefined) throw error;
    return use(mirror);
  }
  const mirror = isEmpty?.(result) === true ? await mirrorBucket(call) : undefined;
  return mirror === undefined ? result : use(mirror);
}

const mayBeMirror = (error: unknown): boolean =>
  error instanceof HttpError &&
  error.errCode === undefined &&
  [403, 503, 504].includes(error.status);

/** Undefined: the bucket is no mirror, or the user may not ask. */
async function mirrorBucket(call: Call): Promise<Bucket | undefined> {
  const subject = `STREAM.INFO.KV_${call.args.bucket}`;
  if (!mayRequestApi(call, subject)) return undefined;
  const { mirror } = asObject((await requestApi(call, subject))['config']);
  if (mirror === undefined) return undefined;
  const { name, external = {} } = asObject(mirror);
  const origin = asText(name).replace(/^KV_/, '');
  const api = Buffer.from(asText(asObject(external)['api'])).latin1Slice() || call.api;
  const isUsable = parameters.bucket.accepts(origin) && parameters.apiPrefix.accepts(api);
  return isUsable ? bucketWith(call, origin, api) : undefined;
}
