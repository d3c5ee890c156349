/** STREAM.UPDATE.<stream>: a StreamConfig → the info of the changed stream. */

import { setStreamLevel, told } from '../config/asset-metadata.ts';
import { checkStreamConfig } from '../config/check-stream-config.ts';
import { streamConfigRequestShape } from '../config/config-shapes.ts';
import type { StreamConfig } from '../config/stream-config.ts';
import { Advisories } from '../context/advisories.ts';
import { apiError } from '../errors/error-table.ts';
import { checkStreamUpdate } from '../local/stream-changes.ts';
import { streamInfo } from '../local/stream-info.ts';
import { updateStream } from '../local/stream-life.ts';
import type { ApiCall, ApiHandler } from './api-call.ts';
import { askedConfig } from './stream-create.ts';

export const streamUpdate: ApiHandler = {
  subjects: ['STREAM.UPDATE.*'],
  type: 'stream_update_response',
  async handle(call) {
    const { account } = call;
    const { config, pedantic } = askedUpdate(call);
    const stream = call.stream(config.name);
    await updateStream(stream, checkStreamUpdate(stream, config, pedantic));
    new Advisories(account.js, account.account).stream('UPDATED', config.name);
    return { ...streamInfo(stream, told(stream.config)) };
  },
};

/** Checked by itself, not against what the stream is. Throws ApiError. */
export function askedUpdate(call: ApiCall): { config: StreamConfig; pedantic: boolean } {
  const { config: given, pedantic } = askedConfig(call.decode(streamConfigRequestShape));
  const config = checkStreamConfig(given, call.account.checkContext(), pedantic);
  if (call.token(2) !== config.name) throw apiError('JSStreamMismatch');
  setStreamLevel(config);
  return { config, pedantic };
}
