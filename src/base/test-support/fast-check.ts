/** fast-check, whose properties begin with the seed of all other random tests, and try as much (seeds.ts). */
import { assert as assertAtRandom } from 'fast-check';
import { firstSeed, times } from './seeds.ts';

export * from 'fast-check';

export const assert: typeof assertAtRandom = (property, rules = {}) =>
  assertAtRandom(property, { seed: firstSeed, ...rules, numRuns: (rules.numRuns ?? 100) * times });
