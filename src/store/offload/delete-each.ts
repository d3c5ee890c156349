import { BucketError } from '../../s3/bucket-error.ts';

/** After so many refusals in a row, the access key probably may not delete at all. */
const refusalsMax = 1000;

/** An object that the bucket protects must not keep the later ones. So this goes on after a refusal, and rejects with it in the end. */
export async function deleteEach<Item>(
  items: Iterable<Item> | AsyncIterable<Item>,
  remove: (item: Item) => Promise<void>,
): Promise<void> {
  let refusal: BucketError | undefined;
  let refusals = 0;
  for await (const item of items) {
    try {
      await remove(item);
      refusals = 0;
    } catch (error) {
      const isRefused =
        error instanceof BucketError && error.kind === 'refused' && !error.isTransient;
      if (!isRefused || ++refusals === refusalsMax) throw error;
      refusal ??= error;
    }
  }
  if (refusal !== undefined) throw refusal;
}
