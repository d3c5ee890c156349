/** Responds to the requests of other servers that have the header `Tnatsd-Report`. The first of them loads this file. */
import type { DocumentName } from '../events/events-host.ts';
import type { MonitorContext } from './context.ts';
import { sendCheckedHealth } from './stop/checked-health.ts';
import { reporterOf } from './survey/reporter.ts';

export function sendReport(
  context: MonitorContext,
  reply: string,
  name: DocumentName,
): Promise<void> {
  return name === 'HEALTHZ' ? sendCheckedHealth(context, reply) : reporterOf(context).send(reply);
}
