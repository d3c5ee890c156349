/** CONSUMER.INFO.<stream>.<consumer>: nothing → what the consumer is and where it stands. */

import type { Consumer } from '../consumer/consumer.ts';
import { reportedInfo } from '../consumer/reported-info.ts';
import { apiError } from '../errors/error-table.ts';
import type { ApiCall } from './api-call.ts';
import type { ApiHandler } from './api-handler.ts';

export const consumerInfoApi: ApiHandler = {
  subjects: ['CONSUMER.INFO.*.*'],
  type: 'consumer_info_response',
  responder: 'consumer',
  reads: true,
  before(call) {
    if (!call.isEmpty) throw apiError('JSNotEmptyRequest');
  },
  async handle(call) {
    requestedConsumer(call);
    await call.caughtUpStream(call.token(2));
    return { ...reportedInfo(requestedConsumer(call)) };
  },
};

/** By default that of `CONSUMER.<what>.<stream>.<consumer>`. Throws ApiError. */
export function requestedConsumer(
  call: ApiCall,
  streamName = call.token(2),
  name = call.token(3),
): Consumer {
  refuseOffline(call.account.offlineConsumers.get(streamName), name);
  const { consumers } = call.stream(streamName);
  refuseOffline(consumers.offline, name);
  const consumer = consumers.get(name);
  if (consumer === undefined || consumer.closed) throw apiError('JSConsumerNotFound');
  return consumer;
}

/** Changes of different consumers may be under way at a time; without a name in the subject it may be any. */
export function besideOthers(tokens: readonly string[]): string | undefined {
  const [stream, consumer] = tokens.slice(tokens[1] === 'DURABLE' ? 3 : 2);
  return consumer === undefined ? undefined : `${stream} ${consumer}`;
}

/** Throws JSConsumerOfflineReason. */
export function refuseOffline(
  offline: ReadonlyMap<string, string> | undefined,
  name: string,
): void {
  const reason = offline?.get(name);
  if (reason !== undefined) throw apiError('JSConsumerOfflineReason', reason);
}
