/**
 * STREAM.CREATE.<stream>: a StreamConfig (with `"pedantic":true`: nothing may be changed on the way) → the info of
 * the stream and `"did_create":true`, also when a stream of this configuration is there already.
 */
import type { GoStructValue } from '../../base/go-struct-decode.ts';
import { setStreamLevel, told } from '../config/asset-metadata.ts';
import { invalidConfig } from '../config/check-stream-config.ts';
import { streamConfigRequestShape } from '../config/config-shapes.ts';
import { streamConfigOf } from '../config/decode-config.ts';
import type { Placement, StreamConfig } from '../config/stream-config.ts';
import { Advisories } from '../context/advisories.ts';
import { apiError } from '../errors/error-table.ts';
import { checkNewStreamLimits } from '../local/account-limits.ts';
import type { JsAccount } from '../local/js-account.ts';
import { Stream } from '../local/stream.ts';
import { checkStreamCreate } from '../local/stream-changes.ts';
import { streamInfo } from '../local/stream-info.ts';
import { createStream } from '../local/stream-life.ts';
import type { ApiAnswer, ApiCall, ApiHandler } from './api-call.ts';

export const streamCreate: ApiHandler = {
  subjects: ['STREAM.CREATE.*'],
  type: 'stream_create_response',
  alongside: (tokens) => tokens[2],
  async handle(call) {
    const asked = call.decode(streamConfigRequestShape);
    const { config, pedantic } = askedStream(call);
    const { account } = call;
    checkNewStreamLimits(account, config, asked.storage !== undefined);
    const stream = await addStream(account, config, pedantic);
    return createdAnswer(stream);
  },
};

/** Throws ApiError for what is wrong with the request itself. */
export function askedStream(call: ApiCall): { config: StreamConfig; pedantic: boolean } {
  const { config, pedantic } = askedConfig(call.decode(streamConfigRequestShape));
  setStreamLevel(config);
  const name = call.token(2);
  if (name !== config.name) throw apiError('JSStreamMismatch');
  if (/[\\/]/.test(name)) throw apiError('JSStreamNameContainsPathSeparators');
  if (config.sealed) throw invalidConfig('stream configuration for create can not be sealed');
  if (config.mirror_direct && config.mirror === undefined) {
    throw invalidConfig('stream has no mirror but does have mirror direct');
  }
  return { config, pedantic };
}

export function createdAnswer(stream: Stream): ApiAnswer {
  const info = streamInfo(stream, told(stream.config));
  return { ...info, domain: undefined, did_create: true };
}

/** An empty placement is none; one with an empty list is told as `{}`. */
export function askedConfig(value: GoStructValue): { config: StreamConfig; pedantic: boolean } {
  const placement = value.placement as Placement | undefined;
  if (placement !== undefined && isNone(placement)) value.placement = undefined;
  return { config: streamConfigOf(value), pedantic: value.pedantic === true };
}

function isNone({ cluster, tags, preferred }: Placement): boolean {
  return !cluster && tags === undefined && !preferred;
}

/** The stream of this configuration: a new one, or the one that is the same. Throws ApiError. */
export async function addStream(
  account: JsAccount,
  given: StreamConfig,
  pedantic: boolean,
): Promise<Stream> {
  const config = checkStreamCreate(account, given, pedantic);
  if (config instanceof Stream) return config;
  const stream = await createStream(account, config);
  new Advisories(account.js, account.account).stream('CREATED', stream.name);
  return stream;
}
