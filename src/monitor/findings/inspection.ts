/**
 * The findings of a server for all who ask: /findings, /metrics and the dashboard. Nothing of it runs by itself, and the
 * surveys are dropped when nobody has asked for a while.
 */

import type { Timer } from '../../platform/clock.ts';
import type { MonitorContext } from '../context.ts';
import { isStarting } from '../survey/own-server.ts';
import { RollCall } from '../survey/roll-call.ts';
import { type Examination, type Scope, Surveyor } from '../survey/surveyor.ts';
import type { Finding } from './finding.ts';
import { serverOffline } from './server-findings.ts';

const idleMs = 30_000;

export class Inspection {
  readonly context: MonitorContext;
  readonly roll: RollCall;
  private readonly surveyors = new Map<Scope, { surveyor: Surveyor; idle: Timer }>();

  constructor(context: MonitorContext) {
    this.context = context;
    this.roll = new RollCall(context);
  }

  /** What everybody may see who reaches the monitoring port. */
  get openScope(): 'server' | 'cluster' {
    return this.context.options.monitorCluster ? 'cluster' : 'server';
  }

  surveyor(scope: Scope): Surveyor {
    const known = this.surveyors.get(scope);
    const surveyor = known?.surveyor ?? new Surveyor(this.context, this.roll, scope);
    known?.idle.clear();
    const idle = this.context.timers.after(idleMs, () => surveyor.forget());
    this.surveyors.set(scope, { surveyor, idle });
    return surveyor;
  }

  /** The servers that are lost now, and then the findings of the survey. */
  findingsOf(examination: Examination | undefined): Finding[] {
    const members = isStarting(this.context) ? [] : this.roll.members();
    const lost = members.flatMap(({ name, loss }) => {
      return loss === undefined
        ? []
        : serverOffline(name, loss, examination?.survey.servers.get(name));
    });
    return lost.concat(examination?.findings ?? []);
  }

  close(): void {
    for (const { idle } of this.surveyors.values()) idle.clear();
    this.surveyors.clear();
  }
}
