import type { Consumer } from './consumer.ts';

interface Consumers {
  delete(consumer: Consumer): Promise<void>;
}

/**
 * Deletes a consumer of a single server. Its files go first, so that it keeps working if the disk refuses, and so that no crash
 * brings it back without its messages. Call this in the account's queue of changes.
 */
export function deleteConsumer(consumers: Consumers, consumer: Consumer): Promise<void> {
  return consumer.retention.endInterest(async () => {
    if (!consumer.closed) await consumer.store?.tryDestroy?.();
    await consumers.delete(consumer);
  });
}

/** The same for an idle consumer. A server that stops waits for it, and after a failure the consumer asks again. */
export function deleteUnused(consumers: Consumers, consumer: Consumer): void {
  const { account, stream, name } = consumer;
  const remove = async (): Promise<void> => {
    if (!consumer.closed) await deleteConsumer(consumers, consumer);
  };
  account.life.change(`${stream.name} ${name}`, remove).catch(() => {});
}
