/**
 * Repeats the disk operations that a member needs to apply an entry, until they succeed. A member that gave up would skip a
 * change that the others make.
 */
import { errorText } from '../../../base/error-text.ts';
import { backoffMs } from '../../../platform/backoff.ts';
import type { Timers } from '../../../platform/clock.ts';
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
  run<T>(work: () => Promise<T>, onWaiting?: (error: NodeJS.ErrnoException) => void): Promise<T> {
    return work().catch((error: unknown) => {
      if (!mayPass(error)) throw error;
      onWaiting?.(error as NodeJS.ErrnoException);
      return this.repeat(work, error);
    });
  }

  private async repeat<T>(work: () => Promise<T>, firstError: unknown): Promise<T> {
    if (this.failing++ === 0) this.setError(errorText(firstError));
    try {
      for (let tries = 0; await this.waits.wait(backoffMs(pauseMs, tries)); tries++) {
        try {
          return await work();
        } catch (error) {
          if (!mayPass(error)) throw error;
        }
      }
      throw firstError;
    } finally {
      if (--this.failing === 0) this.setError(undefined);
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
