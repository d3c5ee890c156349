/** Delays between attempts, which double up to a limit. */

/** In milliseconds. */
export interface Backoff {
  readonly first: number;
  readonly most: number;
}

/** The delay when `doublings` delays have gone before it. */
export function backoffMs({ first, most }: Backoff, doublings: number): number {
  return Math.min(first * 2 ** doublings, most);
}

/** The delay that follows `lastMs`, which is 0 before the first. */
export function nextBackoffMs({ first, most }: Backoff, lastMs: number): number {
  return Math.min(Math.max(first, 2 * lastMs), most);
}

/** Delays that double from `firstMs` on, and add up to `totalMs`. */
export function* backoffsWithin(firstMs: number, totalMs: number): Generator<number, void, void> {
  for (let leftMs = totalMs, doublings = 0; leftMs > 0; doublings++) {
    const delayMs = backoffMs({ first: firstMs, most: leftMs }, doublings);
    yield delayMs;
    leftMs -= delayMs;
  }
}
