/** STREAM.DELETE.<stream>: nothing → `{"success":true}`. */

import { apiError } from '../errors/error-table.ts';
import type { ApiHandler } from './api-handler.ts';

export const streamDelete: ApiHandler = {
  subjects: ['STREAM.DELETE.*'],
  type: 'stream_delete_response',
  handle(call, catalog) {
    if (!call.isEmpty) throw apiError('JSNotEmptyRequest');
    return catalog.deleteStream(call, call.token(2));
  },
};
