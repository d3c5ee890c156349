/** STREAM.LIST: as STREAM.NAMES, with the info of each stream, 256 at a time. */
import { streamInfo } from '../local/stream-info.ts';
import type { ApiHandler } from './api-call.ts';
import { listLimit, namesRequest, pageOf } from './paged.ts';
import { shapes } from './request-shapes.ts';
import { streamsOf } from './stream-names.ts';

export const streamList: ApiHandler = {
  subjects: ['STREAM.LIST'],
  type: 'stream_list_response',
  reads: true,
  whenFailed: { total: 0, offset: 0, limit: 0, streams: [] },
  handle(call) {
    const { offset = 0, subject = '' } = namesRequest(call, shapes.list);
    const { items, ...page } = pageOf(streamsOf(call.account, subject), offset, listLimit);
    const streams = items.map((stream) => streamInfo(stream, stream.config));
    const { total, limit } = page;
    return { total, offset: page.offset, limit, streams };
  },
};
