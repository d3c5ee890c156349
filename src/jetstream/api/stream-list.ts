/** STREAM.LIST: as STREAM.NAMES, with the info of each stream, 256 at a time. */
import type { ApiHandler } from './api-handler.ts';
import { describePage, listLimit } from './paged.ts';
import { shapes } from './request-shapes.ts';
import { streamPage } from './stream-names.ts';

export const streamList: ApiHandler = {
  subjects: ['STREAM.LIST'],
  type: 'stream_list_response',
  reads: true,
  whenFailed: { total: 0, offset: 0, limit: 0, streams: [] },
  handle: (call, catalog) =>
    describePage(catalog, 'streams', streamPage(call, catalog, shapes.list, listLimit)),
};
