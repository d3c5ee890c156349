/** Repeats an attempt while its failure may pass. */
import { type Backoff, backoffMs } from '../platform/backoff.ts';
import type { Random, Timers } from '../platform/clock.ts';
import { BucketError, cancelledCall } from './bucket-error.ts';

/** Each pause is between half of this and all of it, so from 0.1 to 30 seconds. */
const longestPausesMs: Backoff = { first: 200, most: 30_000 };

export interface RetryHost {
  readonly timers: Pick<Timers, 'after'>;
  readonly random: Pick<Random, 'below'>;
}

/** Rejects with the error of the last attempt. */
export async function withRetries<Result>(
  { timers, random }: RetryHost,
  attemptsMax: number,
  signal: AbortSignal | undefined,
  attempt: () => Promise<Result>,
): Promise<Result> {
  for (let failures = 0; ; failures++) {
    if (signal?.aborted) throw cancelledCall();
    try {
      return await attempt();
    } catch (error) {
      const mayPass = error instanceof BucketError && error.isTransient;
      if (!mayPass || failures + 1 >= attemptsMax) throw error;
    }
    const halfMs = backoffMs(longestPausesMs, failures) / 2;
    await pause(timers, halfMs + random.below(halfMs + 1), signal);
  }
}

/** Ends early when the signal is aborted. */
function pause(
  timers: RetryHost['timers'],
  ms: number,
  signal: AbortSignal | undefined,
): Promise<void> {
  return new Promise((resolve) => {
    if (signal?.aborted) return resolve();
    const end = (): void => {
      timer.clear();
      signal?.removeEventListener('abort', end);
      resolve();
    };
    const timer = timers.after(ms, end);
    signal?.addEventListener('abort', end);
  });
}
