/** The page imports this file, so it imports only types. */
import type { Sample } from './documents.ts';

/** As for stalls, the first seconds of a server do not count. */
const warmUpMs = 10_000;

/** The longest delay of the event loop that began after the start of the server; 0: there is none. */
export function longestDelayMs(
  samples: readonly Pick<Sample, 'timeMs' | 'loopDelayMs'>[],
  startMs: number,
): number {
  const later = samples.filter((one) => one.timeMs - one.loopDelayMs >= startMs + warmUpMs);
  return Math.max(0, ...later.map((one) => one.loopDelayMs));
}
