/**
 * Repeats the disk operations that a member needs to apply an entry, until they succeed. A member that gave up would skip a
 * change that the others make.
 */
import { errorText } from '../../../base/error-text.ts';
import { backoffMs } from '../../../platform/backoff.ts';
import type { Timers } from '../../../platform/clock.ts';
import { retry } from '../../../platform/retry.ts';
import { Waits } from '../../../platform/waits.ts';

const pauseMs = { first: 20, most: 1000 } as const;

/** Whether the operating system has refused a call on a file that exists. Other errors would only come again. */
function mayPass(error: unknown): boolean {
  const { code, syscall } = error as NodeJS.ErrnoException;
  return (syscall !== undefined || code === 'EIO') && code !== 'ENOENT';
}

export class DiskRetries {
  /** The error of an operation that is being repeated. */
  error: string | undefined;
  private readonly waits: Waits;
  private readonly onChange: (error: string | undefined) => void;
  private failing = 0;

  /** `onChange` is called when the first operation fails, and without an error when none is failing any more. */
  constructor(timers: Timers, onChange: (error: string | undefined) => void) {
    this.waits = new Waits(timers);
    this.onChange = onChange;
  }

  /** Rejects only with an error that cannot pass, or after `stop`. `onWaiting` gets the first error of work that is repeated. */
  async run<T>(
    work: () => Promise<T>,
    onWaiting?: (error: NodeJS.ErrnoException) => void,
  ): Promise<T> {
    let isFailing = false;
    try {
      return await retry(work, (error, failures) => {
        if (!mayPass(error)) return false;
        if (!isFailing) {
          onWaiting?.(error as NodeJS.ErrnoException);
          isFailing = true;
          if (this.failing++ === 0) this.setError(errorText(error));
        }
        return this.waits.wait(backoffMs(pauseMs, failures));
      });
    } finally {
      if (isFailing && --this.failing === 0) this.setError(undefined);
    }
  }

  private setError(error: string | undefined): void {
    this.error = error;
    this.onChange(error);
  }

  stop(): void {
    this.waits.stop();
  }
}
