/** What a server reports to other servers is loaded when the first one asks. */
import type { DocumentName } from '../events/events-host.ts';
import type { MonitorContext } from '../monitor/context.ts';

export async function sendReportLate(
  context: MonitorContext,
  reply: string,
  name: DocumentName,
): Promise<void> {
  const module = await import('../monitor/send-report.ts');
  await module.sendReport(context, reply, name);
}
