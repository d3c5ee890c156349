/**
 * CONSUMER.UNPIN.<stream>.<consumer>: `{"group":name}` → nothing but the type. Whoever is pinned loses the pin; the
 * next request of the group gets it.
 */

import { GoDecodeError } from '../../base/go-json-decode.ts';
import { decodeLeniently } from '../../base/go-struct-decode.ts';
import { isGroupName } from '../config/check-consumer-config.ts';
import { apiError } from '../errors/error-table.ts';
import type { ApiHandler } from './api-handler.ts';
import { besideOthers, requestedConsumer } from './consumer-info.ts';
import { shapes } from './request-shapes.ts';

export const consumerUnpin: ApiHandler = {
  subjects: ['CONSUMER.UNPIN.*.*'],
  type: 'consumer_unpin_response',
  responder: 'consumer',
  alongside: besideOthers,
  handle(call) {
    const group = decodeUnpinRequest(call.request.payload);
    if (group === '') throw apiError('JSInvalidJSON', 'consumer group not specified');
    if (!isGroupName(group)) throw apiError('JSConsumerInvalidGroupName');
    const consumer = requestedConsumer(call);
    if (!(consumer.config.priority_groups ?? []).includes(group)) {
      throw apiError('JSConsumerInvalidPriorityGroup');
    }
    consumer.leader?.pull?.pin.unpin(group, 'admin');
    return {};
  },
};

/** Never strictly, whatever the configuration says. */
function decodeUnpinRequest(payload: Buffer): string {
  try {
    const body: { group?: string } = decodeLeniently(payload, shapes.consumerUnpin);
    return body.group ?? '';
  } catch (error) {
    if (!(error instanceof GoDecodeError)) throw error;
    throw apiError('JSInvalidJSON', error.message);
  }
}
