/**
 * Finds I/O workers that are stuck. Each worker gets a call through its rings, like the data of its connections, so a missing response
 * shows a blocked thread as well as a ring that nobody reads.
 *
 * The wait is counted in ticks of a timer, not by the clock. A suspended process or a long turn of the main thread is one tick.
 */
import type { Timer, Timers } from '../platform/clock.ts';
import type { Logger } from '../platform/logger.ts';
import type { WorkerLink } from './worker-link.ts';

const tickMs = 1000;
const stuckAfterTicks = 10;

interface Watched {
  readonly link: WorkerLink;
  /** For how many ticks a call has had no response. Undefined: no call is open. */
  ticks: number | undefined;
}

const isSilent = ({ ticks = 0 }: Watched): boolean => ticks >= stuckAfterTicks;

export class WorkerWatch {
  /** Names the workers that are stuck. Undefined: there are none. */
  error: string | undefined = undefined;
  /** Is called at every tick while a worker is stuck. */
  onStuck: (() => void) | undefined = undefined;
  private readonly watched: readonly Watched[];
  private readonly logger: Pick<Logger, 'error' | 'notice'>;
  private readonly timer: Timer;

  constructor(links: readonly WorkerLink[], timers: Timers, logger: WorkerWatch['logger']) {
    this.watched = links.map((link) => ({ link, ticks: undefined }));
    this.logger = logger;
    this.timer = timers.every(tickMs, () => this.tick());
  }

  stop(): void {
    this.timer.clear();
  }

  private tick(): void {
    for (const one of this.watched) {
      if (one.ticks === undefined) void this.ping(one);
      else one.ticks++;
    }
    const error = this.findError();
    if (error !== this.error) this.log(error);
    this.error = error;
    if (error !== undefined) this.onStuck?.();
  }

  private async ping(one: Watched): Promise<void> {
    one.ticks = 0;
    await one.link.calls.call('ping');
    one.ticks = undefined;
  }

  private findError(): string | undefined {
    const silent = this.watched.filter(isSilent);
    if (silent.length === 0) return undefined;
    // While the ring to one worker is full, the responses of the others are not read either.
    const full = silent.filter(({ link }) => link.channel.isFull);
    const names = (full.length > 0 ? full : silent).map((one) => this.nameOf(one)).join(', ');
    return `I/O worker ${names} has not responded for ${(stuckAfterTicks * tickMs) / 1000} seconds`;
  }

  private nameOf(one: Watched): string {
    return `io-${this.watched.indexOf(one) + 1}`;
  }

  private log(error: string | undefined): void {
    if (error === undefined) this.logger.notice('All I/O workers respond again');
    else
      this.logger.error(`${error}, so clients are not served. If this lasts, restart the server`);
  }
}
