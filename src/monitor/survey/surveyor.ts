/**
 * Makes a survey with its findings when somebody asks and the last one is due: one at a time, however many ask, and with a
 * rest in between that grows with the time it took.
 */
import { mapConcurrently } from '../../base/concurrently.ts';
import { errorText } from '../../base/error-text.ts';
import type { MonitorContext } from '../context.ts';
import { examine } from '../findings/examine.ts';
import type { Finding } from '../findings/finding.ts';
import { Lasting } from '../findings/lasting.ts';
import { fetchReport } from './fetch-report.ts';
import { reporterOf } from './reporter.ts';
import type { Member, RollCall } from './roll-call.ts';
import { Survey } from './survey.ts';

/** `metrics`: this server, and only what findings need. */
export type Scope = 'metrics' | 'server' | 'cluster';

export interface Examination {
  readonly survey: Survey;
  readonly findings: readonly Finding[];
  readonly suspectedSinceMs: number | undefined;
  /** By the wall clock. */
  readonly beganMs: number;
}

const everyMsMin = 1000;
const restMsMax = 10_000;
const restFactor = 9;
/** Others are shown as missing. */
export const askedServersMax = 64;
const askedAtOnce = 8;

export class Surveyor {
  /** The last one that was completed. */
  last: Examination | undefined;
  private readonly context: MonitorContext;
  private readonly roll: RollCall;
  private readonly scope: Scope;
  private readonly lasting = new Lasting();
  private running: Promise<Examination> | undefined;
  private dueMs = 0;
  /** Who was there for the last one. */
  private attendance = '';

  constructor(context: MonitorContext, roll: RollCall, scope: Scope) {
    this.context = context;
    this.roll = roll;
    this.scope = scope;
  }

  /** The last one, or the next if that is due. */
  current(): Promise<Examination> {
    const isDue =
      this.context.clock.monotonicMs() >= this.dueMs ||
      attendanceOf(this.roll.members()) !== this.attendance;
    if (this.last !== undefined && !isDue) return Promise.resolve(this.last);
    return (this.running ??= this.examine().finally(() => (this.running = undefined)));
  }

  /** The same, but after `waitMs` the last one will do. */
  within(waitMs: number): Promise<Examination | undefined> {
    const { timers, logger } = this.context;
    return new Promise((resolve) => {
      const finish = (): void => {
        timer.clear();
        resolve(this.last);
      };
      const timer = timers.after(waitMs, finish);
      void this.current()
        .catch((error) => logger.error(`monitoring: the survey failed: ${errorText(error)}`))
        .then(finish);
    });
  }

  /** Nobody looks any more. What has lasted so far is kept. */
  forget(): void {
    this.last = undefined;
  }

  private async examine(): Promise<Examination> {
    const { context, lasting } = this;
    if (this.scope === 'cluster') await this.roll.settle();
    const startMs = context.clock.monotonicMs();
    const beganMs = context.clock.nowMs();
    const members = this.roll.members();
    const survey = await this.gather(members);
    const findings = await examine(context, survey, lasting);
    const endMs = context.clock.monotonicMs();
    const restMs = Math.min(restMsMax, (endMs - startMs) * restFactor);
    this.dueMs = Math.max(startMs + everyMsMin, endMs + restMs);
    this.attendance = attendanceOf(members);
    return (this.last = { survey, findings, suspectedSinceMs: lasting.suspectedSinceMs, beganMs });
  }

  private async gather(members: readonly Member[]): Promise<Survey> {
    const { context, scope } = this;
    const survey = new Survey(context, members);
    const depth = ({ metrics: 'findings', server: 'all', cluster: 'leaders' } as const)[scope];
    await survey.addReport(context.info().server_name, await reporterOf(context).build(depth));
    if (scope === 'cluster') {
      await this.addOthers(survey, members);
      await survey.addAssigned();
    }
    await survey.complete(this.last?.survey);
    return survey;
  }

  private async addOthers(survey: Survey, members: readonly Member[]): Promise<void> {
    const there = members.filter(({ loss }) => loss === undefined);
    for (const { name } of there.slice(askedServersMax))
      survey.addMissing(name, `only ${askedServersMax} servers are queried`);
    await mapConcurrently(there.slice(0, askedServersMax), askedAtOnce, async (member) => {
      const report = await fetchReport(this.context, member);
      if (typeof report !== 'string') return survey.addReport(member.name, report);
      const loss = await this.roll.lossOf(member);
      if (loss === undefined) survey.addMissing(member.name, report);
      else survey.addLost(member.name, loss);
    });
  }
}

const attendanceOf = (members: readonly Member[]): string =>
  JSON.stringify(members.map(({ name, loss }) => [name, loss === undefined]));
