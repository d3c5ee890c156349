/**
 * A thread for small work on files while there is much of it: when streams and consumers are made, or opened at a start.
 * Node hands each call of the system to a thread by itself, which costs a turn of the loop and two wake-ups; to read a
 * small file takes four. Here the tasks of a turn are one message there and one back.
 *
 * The thread costs 10 MiB, so it begins after many tasks and ends after a rest. Without it callers use Node's way.
 */
import source from 'worker:./file-worker.ts';
import type { Clock, Scheduler, Timer, Timers } from '../clock.ts';
import type { WorkerLink, Workers } from '../worker.ts';
import type { FileTask, FileTasks, TaskOutcome } from './file-tasks.ts';

export const fileThreadPace = { tasks: 200, withinMs: 2000, restMs: 10_000 } as const;
/** Of one message, so that the first are answered soon. */
const tasksMax = 64;

export interface FileThreadParts {
  readonly workers: Workers;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  /** They need not keep the process alive. */
  readonly timers: Pick<Timers, 'after'>;
  readonly scheduler: Pick<Scheduler, 'endOfTurn'>;
}

interface Caller {
  resolve(value: unknown): void;
  reject(error: Error): void;
}

export class FileThread {
  private readonly parts: FileThreadParts;
  private state: 'off' | 'starting' | 'ready' | 'broken' = 'off';
  private link: WorkerLink | undefined;
  private recent = { sinceMs: 0, tasks: 0 };
  private unsent: FileTask[] = [];
  /** Of all tasks that are not answered, in order. */
  private readonly callers: Caller[] = [];
  private rest: Timer | undefined;
  private wasUsed = false;

  constructor(parts: FileThreadParts) {
    this.parts = parts;
  }

  /** Undefined: there is no thread now. Rejects with the error of the system. */
  run<Name extends keyof FileTasks>(
    name: Name,
    ...args: Parameters<FileTasks[Name]>
  ): Promise<ReturnType<FileTasks[Name]>> | undefined {
    const task = this.enqueue<Name>([name, ...args]);
    if (this.unsent.length === 1) this.parts.scheduler.endOfTurn(() => this.send());
    else if (this.unsent.length === tasksMax) this.send();
    return task;
  }

  /** Like `run`, for a task that must not wait: neither behind another one, nor for the end of the turn. */
  runIfFree<Name extends keyof FileTasks>(
    name: Name,
    ...args: Parameters<FileTasks[Name]>
  ): Promise<ReturnType<FileTasks[Name]>> | undefined {
    if (this.callers.length > 0) return undefined;
    const task = this.enqueue<Name>([name, ...args]);
    this.send();
    return task;
  }

  private enqueue<Name extends keyof FileTasks>(
    task: FileTask,
  ): Promise<ReturnType<FileTasks[Name]>> | undefined {
    if (this.state === 'off') this.count();
    if (this.state !== 'ready') return undefined;
    this.wasUsed = true;
    if (this.callers.length === 0) this.link?.keepAlive?.(true);
    this.unsent.push(task);
    return new Promise((resolve, reject) => this.callers.push({ resolve, reject } as Caller));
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
      this.link = this.parts.workers.start(source, {
        onMessage: (outcomes) => this.onAnswer(outcomes as TaskOutcome[]),
        youngHeapMegabytes: 2,
        onExit: (error) => this.onBroken(error),
      });
      // Its answer says that it is there.
      this.link.post([]);
    } catch (error) {
      this.onBroken(error);
    }
  }

  private send(): void {
    if (this.unsent.length > 0) this.link?.post(this.unsent);
    this.unsent = [];
  }

  private onAnswer(outcomes: readonly TaskOutcome[]): void {
    this.state = 'ready';
    this.callers.splice(0, outcomes.length).forEach((caller, i) => {
      const outcome = outcomes[i]!;
      if ('value' in outcome) caller.resolve(outcome.value);
      else caller.reject(Object.assign(new Error(outcome.error.message), outcome.error));
    });
    if (this.callers.length === 0) this.link?.keepAlive?.(false);
    this.rest ??= this.parts.timers.after(fileThreadPace.restMs, () => this.onRested());
  }

  private onRested(): void {
    this.rest = undefined;
    if (this.state !== 'ready') return;
    if (this.wasUsed || this.callers.length > 0) {
      this.wasUsed = false;
      this.rest = this.parts.timers.after(fileThreadPace.restMs, () => this.onRested());
      return;
    }
    this.link?.terminate();
    this.link = undefined;
    this.state = 'off';
  }

  /** Nobody knows which tasks were done: as after an error of the disk. */
  private onBroken(cause: unknown): void {
    const error = Object.assign(new Error('the file I/O thread has exited', { cause }), {
      code: 'EIO',
    });
    this.state = 'broken';
    this.link = undefined;
    for (const caller of this.callers.splice(0)) caller.reject(error);
  }
}
