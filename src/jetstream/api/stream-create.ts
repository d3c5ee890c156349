/**
 * STREAM.CREATE.<stream>: a StreamConfig (with `"pedantic":true`: nothing may be changed on the way) → the info of
 * the stream and `"did_create":true`, also when a stream of this configuration is there already.
 */

import type { GoStructValue } from '../../base/go-struct-decode.ts';
import { setStreamLevel } from '../config/asset-metadata.ts';
import { invalidConfig } from '../config/check-stream-config.ts';
import { streamConfigRequestShape } from '../config/config-shapes.ts';
import { streamConfigOf } from '../config/decode-config.ts';
import type { Placement } from '../config/stream-config.ts';
import { apiError } from '../errors/error-table.ts';
import type { ApiCall } from './api-call.ts';
import type { ApiHandler } from './api-handler.ts';
import type { StreamRequest } from './catalog.ts';

export const streamCreate: ApiHandler = {
  subjects: ['STREAM.CREATE.*'],
  type: 'stream_create_response',
  alongside: (tokens) => tokens[2],
  handle: (call, catalog) => catalog.createStream(call, decodeStreamRequest(call)),
};

/** Throws ApiError for what is wrong with the request itself. */
function decodeStreamRequest(call: ApiCall): StreamRequest {
  const request = decodeConfigRequest(call.decode(streamConfigRequestShape));
  const { config } = request;
  setStreamLevel(config);
  const name = call.token(2);
  if (name !== config.name) throw apiError('JSStreamMismatch');
  if (/[\\/]/.test(name)) throw apiError('JSStreamNameContainsPathSeparators');
  if (config.sealed) throw invalidConfig('stream configuration for create can not be sealed');
  if (config.mirror_direct && config.mirror === undefined) {
    throw invalidConfig('stream has no mirror but does have mirror direct');
  }
  return request;
}

/** An empty placement is none; one with an empty list is told as `{}`. */
export function decodeConfigRequest(value: GoStructValue): StreamRequest {
  const placement = value.placement as Placement | undefined;
  if (placement !== undefined && isNone(placement)) value.placement = undefined;
  return {
    config: streamConfigOf(value),
    pedantic: value.pedantic === true,
    namesStorage: value.storage !== undefined,
  };
}

function isNone({ cluster, tags, preferred }: Placement): boolean {
  return !cluster && tags === undefined && !preferred;
}
