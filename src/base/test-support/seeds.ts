/**
 * What everything random in tests begins with: the same in every run. SEED=n plays others (`npm run hunt` looks for
 * one that fails), TIMES=k tries k times as much.
 */
export const firstSeed = Number(process.env['SEED'] ?? 1);
export const times = Number(process.env['TIMES'] ?? 1);

/** Plays so many seeds, one after the other; an error says which one it was. */
export async function eachSeed<T>(
  count: number,
  play: (seed: number) => T | Promise<T>,
): Promise<T[]> {
  const results: T[] = [];
  for (let seed = firstSeed; seed < firstSeed + count * times; seed++) {
    try {
      results.push(await play(seed));
    } catch (error) {
      (error as Error).message += ` (SEED=${seed})`;
      throw error;
    }
  }
  return results;
}
