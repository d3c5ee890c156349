/**
 * A burst of API requests is spread over turns of the event loop, and accounts take turns. No request is dropped here. A client
 * whose account has many requests waiting is not read until its own have begun. A link to another server cannot be paused,
 * so beyond a second limit each new request makes the oldest one begin at once.
 */
import type { Logger } from '../../platform/logger.ts';
import type { PacedJobs } from '../../platform/paced-jobs.ts';
import type { ApiRequest } from '../local/api-listener.ts';

/** Counts are of one account, and bytes are of all. */
export const requestPace = {
  pausesClient: { count: 256, bytes: 4 << 20 },
  waitingMax: { count: 10_000, bytes: 32 << 20 },
} as const;

export class RequestPace {
  private readonly jobs: PacedJobs;
  private readonly logger: Pick<Logger, 'error'>;
  private waitingBytes = 0;
  /** The accounts that may have waiting requests. */
  private readonly accounts = new Set<string>();

  constructor(jobs: PacedJobs, logger: Pick<Logger, 'error'>) {
    this.jobs = jobs;
    this.logger = logger;
  }

  /** `begin` is called now, or in a later turn. */
  admit(account: string, request: ApiRequest, begin: () => void): void {
    const { from, payload, header } = request;
    const bytes = payload.length + (header?.length ?? 0);
    const paused =
      !from?.link && this.exceeds(account, requestPace.pausesClient) ? from : undefined;
    paused?.pause();
    this.waitingBytes += bytes;
    this.jobs.run(account, () => {
      this.waitingBytes -= bytes;
      if (this.jobs.waitingOf(account) === 0) this.accounts.delete(account);
      paused?.resume();
      try {
        begin();
      } catch (error) {
        this.logger.error(
          `JetStream API request on "${request.subject}" failed: ${(error as Error).stack}`,
        );
      }
    });
    while (this.exceeds(account, requestPace.waitingMax)) this.jobs.runOldest(account);
    if (this.jobs.waitingOf(account) > 0) this.accounts.add(account);
  }

  /** Resolves when the requests that wait now have begun. */
  async whenBegun(): Promise<void> {
    const turnOf = (account: string): Promise<void> =>
      new Promise((resolve) => this.jobs.run(account, resolve));
    await Promise.all([...this.accounts].map(turnOf));
  }

  private exceeds(account: string, most: { count: number; bytes: number }): boolean {
    const waiting = this.jobs.waitingOf(account);
    return waiting > most.count || (waiting > 0 && this.waitingBytes > most.bytes);
  }
}
