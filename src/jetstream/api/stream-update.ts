/** STREAM.UPDATE.<stream>: a StreamConfig → the info of the changed stream. */

import { setStreamLevel } from '../config/asset-metadata.ts';
import { checkStreamConfig } from '../config/check-stream-config.ts';
import { streamConfigRequestShape } from '../config/config-shapes.ts';
import { apiError } from '../errors/error-table.ts';
import type { ApiCall } from './api-call.ts';
import type { ApiHandler } from './api-handler.ts';
import type { StreamRequest } from './catalog.ts';
import { decodeConfigRequest } from './stream-create.ts';

export const streamUpdate: ApiHandler = {
  subjects: ['STREAM.UPDATE.*'],
  type: 'stream_update_response',
  handle: (call, catalog) => catalog.updateStream(call, decodeUpdateRequest(call)),
};

/** Checked by itself, not against what the stream is. Throws ApiError. */
function decodeUpdateRequest(call: ApiCall): StreamRequest {
  const request = decodeConfigRequest(call.decode(streamConfigRequestShape));
  const config = checkStreamConfig(request.config, call.account.checkContext(), request.pedantic);
  if (call.token(2) !== config.name) throw apiError('JSStreamMismatch');
  setStreamLevel(config);
  return { ...request, config };
}
