/** CONSUMER.LIST.<stream>: as CONSUMER.NAMES, with the info of each consumer, 256 at a time; those that are offline by name. */
import type { ApiHandler } from './api-handler.ts';
import { describePage, listLimit, namesRequest, pageOf } from './paged.ts';
import { shapes } from './request-shapes.ts';

export const consumerList: ApiHandler = {
  subjects: ['CONSUMER.LIST.*'],
  type: 'consumer_list_response',
  reads: true,
  whenFailed: { total: 0, offset: 0, limit: 0, consumers: [] },
  async handle(call, catalog) {
    const { offset = 0 } = namesRequest(call, shapes.consumers);
    const all = await catalog.consumers(call, call.token(2), true);
    return describePage(catalog, 'consumers', pageOf(all, offset, listLimit));
  },
};
