import { mapConcurrently } from '../../base/concurrently.ts';
import { isOutOfDescriptors } from './open-files.ts';

/** With more than `from` files, so many are worked on at once, because their calls then share the way to another thread. */
export const manyFiles = { from: 64, atOnce: 32 } as const;

/** Tries all, and resolves with the last error. Work that found no free descriptor beside the others is repeated alone. */
export async function eachFile<Item>(
  all: readonly Item[],
  atOnce: number,
  work: (one: Item) => Promise<unknown>,
): Promise<Error | undefined> {
  const crowdedOut: Item[] = [];
  let failed: Error | undefined;
  await mapConcurrently(all, atOnce, (one) =>
    work(one).catch((error: Error) => {
      if (atOnce > 1 && isOutOfDescriptors(error)) crowdedOut.push(one);
      else failed = error;
    }),
  );
  return crowdedOut.length === 0 ? failed : ((await eachFile(crowdedOut, 1, work)) ?? failed);
}

/** Works on one at a time, or on several if they are many. When it rejects, no work is under way any more. */
export async function allFiles<Item>(
  all: readonly Item[],
  work: (one: Item) => Promise<unknown>,
): Promise<void> {
  const failed = await eachFile(all, all.length > manyFiles.from ? manyFiles.atOnce : 1, work);
  if (failed !== undefined) throw failed;
}
