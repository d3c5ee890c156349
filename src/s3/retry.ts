/** When, and how often, a request to the bucket is repeated. */
import { type Backoff, backoffMs } from '../platform/backoff.ts';
import type { Random, Timers } from '../platform/clock.ts';
import { retry } from '../platform/retry.ts';
import { startWait } from '../platform/waits.ts';
import { BucketError, cancelledCall } from './bucket-error.ts';

/** Each pause is between half of this and all of it, so from 0.1 to 30 seconds. */
const longestPausesMs: Backoff = { first: 200, most: 30_000 };

export interface RetryHost {
  readonly timers: Pick<Timers, 'after'>;
  readonly random: Pick<Random, 'below'>;
}

/** Rejects with the error of the last attempt. */
export function withRetries<Result>(
  { timers, random }: RetryHost,
  attemptsMax: number,
  signal: AbortSignal | undefined,
  attempt: () => Promise<Result>,
): Promise<Result> {
  return retry(
    () => (signal?.aborted ? Promise.reject(cancelledCall()) : attempt()),
    (error, failures) => {
      const mayPass = error instanceof BucketError && error.isTransient;
      if (!mayPass || failures + 1 >= attemptsMax) return false;
      const halfMs = backoffMs(longestPausesMs, failures) / 2;
      return pause(timers, halfMs + random.below(halfMs + 1), signal);
    },
  );
}

/** Ends early when the signal is aborted. */
function pause(timers: RetryHost['timers'], ms: number, signal?: AbortSignal): Promise<void> {
  const abort = (): void => wait.end();
  const wait = startWait<void>(
    timers,
    ms,
    () => {},
    () => signal?.removeEventListener('abort', abort),
  );
  if (signal?.aborted) abort();
  else signal?.addEventListener('abort', abort);
  return wait.result;
}
