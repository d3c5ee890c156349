/** CONSUMER.DELETE.<stream>.<consumer>: nothing → `{"success":true}`, once its files are gone for good. */

import { apiError } from '../errors/error-table.ts';
import type { ApiHandler } from './api-handler.ts';
import { besideOthers } from './consumer-info.ts';

export const consumerDelete: ApiHandler = {
  subjects: ['CONSUMER.DELETE.*.*'],
  type: 'consumer_delete_response',
  alongside: besideOthers,
  handle(call, catalog) {
    if (!call.isEmpty) throw apiError('JSNotEmptyRequest');
    return catalog.deleteConsumer(call, call.token(2), call.token(3));
  },
};
