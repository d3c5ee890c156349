import { mapConcurrently } from '../../base/concurrently.ts';

/**
 * Works on so many at a time. After an error nothing more begins, and it rejects when what had begun has ended: whoever
 * hears of the error may give up the store's lock, or try again.
 */
export async function eachConcurrently<Item>(
  items: readonly Item[],
  concurrency: number,
  work: (item: Item) => Promise<void>,
): Promise<void> {
  const errors: unknown[] = [];
  await mapConcurrently(items, concurrency, async (item) => {
    if (errors.length === 0) await work(item).catch((error: unknown) => errors.push(error));
  });
  if (errors.length > 0) throw errors[0];
}
