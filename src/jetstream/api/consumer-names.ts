/** CONSUMER.NAMES.<stream>: `{"offset":n}` or nothing → names of consumers, sorted, 1024 at a time. */
import type { ApiHandler } from './api-handler.ts';
import { namesLimit, namesRequest, pageOf } from './paged.ts';
import { shapes } from './request-shapes.ts';

export const consumerNames: ApiHandler = {
  subjects: ['CONSUMER.NAMES.*'],
  type: 'consumer_names_response',
  reads: true,
  whenFailed: { total: 0, offset: 0, limit: 0, consumers: [] },
  async handle(call, catalog) {
    const { offset = 0 } = namesRequest(call, shapes.consumers);
    const all = await catalog.consumers(call, call.token(2), false);
    const { items, ...page } = pageOf(all, offset, namesLimit);
    return { ...page, consumers: items.map(({ name }) => name) };
  },
};
