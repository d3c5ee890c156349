/**
 * Many short jobs are long work too, such as a thousand requests that arrive in one read. A job runs at once while the
 * current turn has time for it. Otherwise it waits in the line of its owner, and the lines go on as pieces of long work
 * (work-turns.ts). The jobs of one owner begin in their order.
 */
import { perOwner } from '../base/per-owner.ts';
import type { Scheduler } from './clock.ts';
import { turnBudgetsMs } from './turn-budgets.ts';
import { workTurns } from './work-turns.ts';

const budgetMs = turnBudgetsMs.shortJobs;
/** The most jobs in one turn. A job's work after its first `await` is not timed, and the simulator has no clock. */
export const jobsInTurnMax = 64;

/** Must not throw. */
type Job = () => void;

interface Line {
  jobs: (Job | undefined)[];
  next: number;
}

export class PacedJobs {
  private readonly scheduler: Scheduler;
  private readonly lines = new Map<string, Line>();
  private begun = 0;
  private untilMs = 0;

  constructor(scheduler: Scheduler) {
    this.scheduler = scheduler;
  }

  waitingOf(owner: string): number {
    const line = this.lines.get(owner);
    return line === undefined ? 0 : line.jobs.length - line.next;
  }

  run(owner: string, job: Job): void {
    const line = this.lines.get(owner);
    if (line !== undefined) line.jobs.push(job);
    else if (this.takeTime()) job();
    else void this.drain(owner, { jobs: [job], next: 0 });
  }

  /** Runs the owner's oldest job now, whatever the turn has done already. */
  runOldest(owner: string): void {
    const line = this.lines.get(owner);
    const job = line?.jobs[line.next];
    if (line === undefined || job === undefined) return;
    line.jobs[line.next++] = undefined;
    if (line.next * 2 > line.jobs.length) {
      line.jobs = line.jobs.slice(line.next);
      line.next = 0;
    }
    job();
  }

  private async drain(owner: string, line: Line): Promise<void> {
    this.lines.set(owner, line);
    while (this.waitingOf(owner) > 0) {
      await workTurns(this.scheduler).nextOf(owner);
      // One job runs in any case, or requests that arrive all the time could starve the line.
      this.takeTime();
      do this.runOldest(owner);
      while (this.waitingOf(owner) > 0 && this.takeTime());
    }
    this.lines.delete(owner);
  }

  private takeTime(): boolean {
    const nowMs = this.scheduler.fineMs?.() ?? 0;
    if (this.begun++ === 0) {
      this.untilMs = nowMs + budgetMs;
      this.scheduler.endOfTurn(this.onTurnEnd);
    }
    return this.begun <= jobsInTurnMax && nowMs < this.untilMs;
  }

  private readonly onTurnEnd = (): void => {
    this.begun = 0;
  };
}

/** All users of one event loop share its time. */
export const pacedJobs = perOwner((scheduler: Scheduler) => new PacedJobs(scheduler));
