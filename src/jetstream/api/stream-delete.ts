/** STREAM.DELETE.<stream>: nothing → `{"success":true}`. */
import { Advisories } from '../context/advisories.ts';
import { apiError } from '../errors/error-table.ts';
import { deleteStream } from '../local/delete-stream.ts';
import type { ApiHandler } from './api-call.ts';

export const streamDelete: ApiHandler = {
  subjects: ['STREAM.DELETE.*'],
  type: 'stream_delete_response',
  async handle(call) {
    if (!call.isEmpty) throw apiError('JSNotEmptyRequest');
    const stream = call.stream(call.token(2));
    await deleteStream(stream);
    new Advisories(call.js, call.account.account).stream('DELETED', stream.name);
    return { success: true };
  },
};
