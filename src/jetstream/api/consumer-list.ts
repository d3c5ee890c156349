/** CONSUMER.LIST.<stream>: as CONSUMER.NAMES, with the info of each consumer, 256 at a time; those that are offline by name. */
import { omitEmpty } from '../../base/omit-empty.ts';
import type { ConsumerInfo } from '../consumer/consumer-info.ts';
import { listedInfo } from '../consumer/told-info.ts';
import type { ApiHandler } from './api-call.ts';
import { caughtUpStream } from './caught-up.ts';
import { consumerPage } from './consumer-names.ts';
import { listLimit, namesRequest } from './paged.ts';
import { shapes } from './request-shapes.ts';

export const consumerList: ApiHandler = {
  subjects: ['CONSUMER.LIST.*'],
  type: 'consumer_list_response',
  reads: true,
  whenFailed: { total: 0, offset: 0, limit: 0, consumers: [] },
  async handle(call) {
    namesRequest(call, shapes.consumers);
    await caughtUpStream(call, call.token(2));
    const { items, ...page } = consumerPage(call, listLimit);
    const infos: ConsumerInfo[] = [];
    const offline = new Map<string, string>();
    for (const item of items) {
      if ('offline' in item) offline.set(item.name, item.offline);
      else infos.push(listedInfo(item));
    }
    const missing = [...offline.keys()];
    return {
      ...page,
      consumers: infos,
      missing: omitEmpty(missing),
      offline: omitEmpty(offline),
    };
  },
};
