import type { Consumer } from './consumer.ts';

/**
 * Deletes a consumer of a single server. Its files go first, so that it keeps working if the disk refuses, and so that no crash
 * brings it back without its messages. Call this in the account's queue of changes.
 */
export function deleteConsumer(
  consumers: { delete(consumer: Consumer): Promise<void> },
  consumer: Consumer,
): Promise<void> {
  return consumer.retention.endInterest(async () => {
    if (!consumer.closed) await consumer.store?.tryDestroy?.();
    await consumers.delete(consumer);
  });
}
