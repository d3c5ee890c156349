/**
 * The one budget that all caches, pools and write buffers share. Each has a full size, which it gets where memory is plentiful. Under
 * a memory limit they all get the same fraction of that. platform/memory/memory-keeper.ts sets the fraction while the program runs.
 */
export const memoryBudget = { fraction: 1 };

/** Hot. The bytes that a cache or pool of this full size may use now. */
export function budgeted(fullBytes: number): number {
  return Math.ceil(fullBytes * memoryBudget.fraction);
}
