/** A thread costs 10 MiB, so this one begins after many tasks and ends after a rest. Without it, callers use Node's way. */
import type { Clock, Timer, Timers } from '../clock.ts';
import type { WorkerLink, Workers } from '../worker.ts';

export const fileThreadPace = { tasks: 200, withinMs: 2000, restMs: 10_000 } as const;

export interface ThreadParts {
  readonly workers: Workers;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  /** They need not keep the process alive. */
  readonly timers: Pick<Timers, 'after'>;
}

export interface ThreadUser {
  readonly source: string;
  /** The thread's response to this message says that it is ready. */
  greeting(): unknown;
  onMessage?(message: unknown): void;
  /** Nobody knows which tasks were done, as after an error of the disk. */
  onBroken(error: Error): void;
}

export class OnDemandThread {
  private readonly parts: ThreadParts;
  private readonly user: ThreadUser;
  private state: 'off' | 'starting' | 'ready' | 'broken' = 'off';
  private link: WorkerLink | undefined;
  private recent = { sinceMs: 0, tasks: 0 };
  private rest: Timer | undefined;
  private wasUsed = false;
  private isBusy = false;

  constructor(parts: ThreadParts, user: ThreadUser) {
    this.parts = parts;
    this.user = user;
  }

  /** Call it for each task. If it returns true, the thread stays, and keeps the process alive, until `onIdle` is called. */
  claim(): boolean {
    if (this.state === 'off') this.count();
    if (this.state !== 'ready') return false;
    if (!this.isBusy) this.link?.keepAlive?.(true);
    this.wasUsed = this.isBusy = true;
    return true;
  }

  post(message: unknown): void {
    this.link?.post(message);
  }

  onIdle(): void {
    this.isBusy = false;
    this.link?.keepAlive?.(false);
  }

  private count(): void {
    const nowMs = this.parts.clock.monotonicMs();
    if (nowMs - this.recent.sinceMs > fileThreadPace.withinMs)
      this.recent = { sinceMs: nowMs, tasks: 0 };
    if (++this.recent.tasks >= fileThreadPace.tasks) this.start();
  }

  private start(): void {
    this.state = 'starting';
    try {
      this.link = this.parts.workers.start(this.user.source, {
        onMessage: (message) => this.onMessage(message),
        youngHeapMegabytes: 2,
        onExit: (error) => this.onBroken(error),
      });
      this.link.post(this.user.greeting());
    } catch (error) {
      this.onBroken(error);
    }
  }

  private onMessage(message: unknown): void {
    if (this.state === 'ready') this.user.onMessage?.(message);
    else {
      this.state = 'ready';
      this.restLater();
    }
  }

  private restLater(): void {
    this.rest = this.parts.timers.after(fileThreadPace.restMs, () => {
      if (this.wasUsed || this.isBusy) {
        this.wasUsed = false;
        this.restLater();
        return;
      }
      this.link?.terminate();
      this.link = undefined;
      this.state = 'off';
    });
  }

  private onBroken(cause: unknown): void {
    this.state = 'broken';
    this.link = undefined;
    this.rest?.clear();
    const error = new Error('the file I/O thread has exited', { cause });
    this.user.onBroken(Object.assign(error, { code: 'EIO' }));
  }
}
