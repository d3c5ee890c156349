/** What a server reports to the dashboards of others is loaded when the first one asks. */
import type { MonitorContext } from '../monitor/context.ts';

export async function sendReportLate(context: MonitorContext, reply: string): Promise<void> {
  const module = await import('../monitor/survey/reporter.ts');
  await module.reporterOf(context).send(reply);
}
