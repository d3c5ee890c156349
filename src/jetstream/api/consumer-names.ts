/** CONSUMER.NAMES.<stream>: `{"offset":n}` or nothing → names of consumers, sorted, 1024 at a time. */
import type { Consumer } from '../consumer/consumer.ts';
import type { Stream } from '../local/stream.ts';
import type { ApiCall, ApiHandler } from './api-call.ts';
import { byName, namesLimit, namesRequest, type Page, pageOf } from './paged.ts';
import { shapes } from './request-shapes.ts';

export const consumerNames: ApiHandler = {
  subjects: ['CONSUMER.NAMES.*'],
  type: 'consumer_names_response',
  reads: true,
  whenFailed: { total: 0, offset: 0, limit: 0, consumers: [] },
  handle(call) {
    const { items, ...page } = consumerPage(call, namesLimit);
    return { ...page, consumers: items.map(({ name }) => name) };
  },
};

/** One that is there, or one that is offline. */
export type Listed = Consumer | { readonly name: string; readonly offline: string };

export function consumerPage(call: ApiCall, limit: number): Page<Listed> {
  const { offset = 0 } = namesRequest(call, shapes.consumers);
  return pageOf(consumersOf(call.stream(call.token(2))), offset, limit);
}

function consumersOf({ consumers }: Stream): Listed[] {
  const offline = [...consumers.offline].map(([name, reason]) => ({ name, offline: reason }));
  return [...consumers.listed(), ...offline].sort(byName);
}
