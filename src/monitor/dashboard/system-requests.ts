/**
 * The documents of the whole cluster for a page that has logged in to the system account. It sends `name?arguments` to
 * `$SYS.REQ.SERVER.<id>.DASHBOARD`, and gets `{"data":…}` or `{"error":"…"}`. The subject is served while a page is open.
 */
import { errorText } from '../../base/error-text.ts';
import { workTurns } from '../../platform/work-turns.ts';
import type { Inspection } from '../findings/inspection.ts';
import { BadArgumentError, Query } from '../query.ts';
import { dashboardSubject, type SurveyedName } from './documents.ts';
import { surveyed } from './surveyed.ts';

export const openRequestsMax = 64;
const requestBytesMax = 8192;

export class SystemRequests {
  private readonly inspection: Inspection;
  private readonly subject: string;
  private open = 0;

  constructor(inspection: Inspection) {
    const { context } = inspection;
    this.inspection = inspection;
    this.subject = dashboardSubject(context.info().server_id);
    context
      .systemLine?.()
      ?.serve(this.subject, (reply, payload) => void this.answer(reply, payload));
  }

  close(): void {
    this.inspection.context.systemLine?.()?.stopServing(this.subject);
  }

  private async answer(reply: string, payload: Buffer): Promise<void> {
    this.open++;
    const response = await this.build(payload).then(
      (data) => ({ data }),
      (error) => ({ error: errorText(error) }),
    );
    this.open--;
    this.inspection.context.systemLine?.()?.respond(reply, JSON.stringify(response));
  }

  private async build(payload: Buffer): Promise<object> {
    const { inspection } = this;
    if (this.open > openRequestsMax) throw new Error('too many requests');
    const [name = '', rawQuery = ''] = payload
      .latin1Slice(0, Math.min(payload.length, requestBytesMax))
      .split('?');
    if (!Object.hasOwn(surveyed, name))
      throw new BadArgumentError(`ask for one of ${Object.keys(surveyed).join(', ')}`);
    const steps = await surveyed[name as SurveyedName](
      { inspection, scope: 'cluster' },
      new Query(rawQuery),
    );
    for (let step = steps.next(); ; step = steps.next()) {
      if (step.done) return step.value;
      await workTurns(inspection.context.scheduler).next();
    }
  }
}
