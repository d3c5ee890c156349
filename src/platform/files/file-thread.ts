/**
 * A thread for small work on files while there is much of it: when streams and consumers are made, or opened at a start.
 * Node hands each call of the system to a thread by itself, which costs a turn of the loop and two wake-ups; to read a
 * small file takes four. Here the tasks of a turn are one message there and one back.
 */
import type { Scheduler } from '../clock.ts';
import { type FileTask, type FileTasks, fromPlainError, type TaskOutcome } from './file-tasks.ts';
import { OnDemandThread, type ThreadParts } from './on-demand-thread.ts';

/** Of one message, so that the first are answered soon. */
const tasksMax = 64;

export interface FileThreadParts extends ThreadParts {
  readonly scheduler: Pick<Scheduler, 'endOfTurn'>;
}

interface Caller {
  resolve(value: unknown): void;
  reject(error: Error): void;
}

export class FileThread {
  private readonly scheduler: FileThreadParts['scheduler'];
  private readonly thread: OnDemandThread;
  private unsent: FileTask[] = [];
  /** Of all tasks that are not answered, in order. */
  private readonly callers: Caller[] = [];

  constructor(parts: FileThreadParts) {
    this.scheduler = parts.scheduler;
    this.thread = new OnDemandThread(parts, {
      source: import.meta.resolve('./file-worker.ts'),
      greeting: () => [],
      onMessage: (outcomes) => this.onAnswer(outcomes as TaskOutcome[]),
      onBroken: (error) => {
        for (const caller of this.callers.splice(0)) caller.reject(error);
      },
    });
  }

  /** Undefined: there is no thread now. Rejects with the error of the system. */
  run<Name extends keyof FileTasks>(
    name: Name,
    ...args: Parameters<FileTasks[Name]>
  ): Promise<ReturnType<FileTasks[Name]>> | undefined {
    if (!this.thread.claim()) return undefined;
    if (this.unsent.length === 0) this.scheduler.endOfTurn(() => this.send());
    if (this.unsent.push([name, ...args]) === tasksMax) this.send();
    return new Promise((resolve, reject) => this.callers.push({ resolve, reject } as Caller));
  }

  private send(): void {
    if (this.unsent.length > 0) this.thread.post(this.unsent);
    this.unsent = [];
  }

  private onAnswer(outcomes: readonly TaskOutcome[]): void {
    this.callers.splice(0, outcomes.length).forEach((caller, i) => {
      const outcome = outcomes[i]!;
      if ('value' in outcome) caller.resolve(outcome.value);
      else caller.reject(fromPlainError(outcome.error));
    });
    if (this.callers.length === 0) this.thread.onIdle();
  }
}
