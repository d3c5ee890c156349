/** /findings. Unlike the documents below /ui/ it is for programs, and keeps its fields. */

import type { ServerRow } from '../survey/rows.ts';
import { timeText } from '../time-text.ts';
import type { Finding, Severity } from './finding.ts';
import type { Inspection } from './inspection.ts';

export const listedFindingsMax = 1000;

export interface FindingsDocument {
  server_id: string;
  server_name: string;
  now: string;
  status: 'ok' | Severity;
  scope: 'server' | 'cluster';
  servers: { name: string; state: ServerRow['state']; reason: string | undefined }[];
  /** Something was seen then that is a finding if it is still so in a few seconds. */
  suspected_since: string | undefined;
  /** When the check began, if that was before this request. */
  reused_from: string | undefined;
  total: number;
  findings: Finding[];
}

export function statusOf(findings: readonly Finding[]): 'ok' | Severity {
  if (findings.some(({ severity }) => severity === 'critical')) return 'critical';
  return findings.length > 0 ? 'warning' : 'ok';
}

export async function buildFindings(inspection: Inspection): Promise<FindingsDocument> {
  const { context, openScope: scope } = inspection;
  const askedMs = context.clock.nowMs();
  await inspection.roll.settle();
  const examination = await inspection.surveyor(scope).current();
  const { survey, suspectedSinceMs, beganMs } = examination;
  const findings = inspection.findingsOf(examination);
  const { server_id, server_name } = context.info();
  return {
    server_id,
    server_name,
    now: timeText(context.clock.nowMs()),
    status: statusOf(findings),
    scope,
    servers: [...survey.servers.values()].map(({ name, state, reason }) => ({
      name,
      state,
      reason: reason || undefined,
    })),
    suspected_since: suspectedSinceMs === undefined ? undefined : timeText(suspectedSinceMs),
    reused_from: beganMs < askedMs ? timeText(beganMs) : undefined,
    total: findings.length,
    findings: findings.slice(0, listedFindingsMax),
  };
}
