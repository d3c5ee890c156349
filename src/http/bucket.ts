/** The subjects of a key-value bucket, as the official clients form them. */
import { type Call, usualApi } from './call.ts';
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

/** The bucket of the request, if it is not a mirror. */
export const plainBucket = (call: Call): Bucket => bucketWith(call, call.args.bucket!, call.api);

/**
 * A mirror has the subjects of its origin, and its writes go there. Only its configuration tells, so this is asked when the plain
 * subjects have found nothing. Undefined: the bucket is no mirror, or the user may not ask.
 */
export async function mirrorBucket(call: Call): Promise<Bucket | undefined> {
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
