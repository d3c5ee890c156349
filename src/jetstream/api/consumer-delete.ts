/** CONSUMER.DELETE.<stream>.<consumer>: nothing → `{"success":true}`, once its files are gone for good. */
import { apiError } from '../errors/error-table.ts';
import type { ApiHandler } from './api-call.ts';
import { askedConsumer, besideOthers } from './consumer-info.ts';

export const consumerDelete: ApiHandler = {
  subjects: ['CONSUMER.DELETE.*.*'],
  type: 'consumer_delete_response',
  alongside: besideOthers,
  async handle(call) {
    if (!call.isEmpty) throw apiError('JSNotEmptyRequest');
    const consumer = askedConsumer(call);
    await call.stream(call.token(2)).consumers.delete(consumer);
    return { success: true };
  },
};
