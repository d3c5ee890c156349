/** The result of `can-stop` for a terminal. */
import { digits } from '../../monitor/findings/wording.ts';
import type { GroupAtRisk, GroupName } from '../../monitor/stop/stop-verdict.ts';
import type { ReportedVerdict } from './fetch-verdict.ts';

const shownMax = 20;

export function verdictLines(verdict: ReportedVerdict): string[] {
  const { servers, safe, restart_errors = [], unavailable, unavailable_count } = verdict;
  const server = servers ? `the machine of ${servers.join(', ')}` : verdict.server;
  const lines = safe ? [`It is safe to stop ${server}.`] : [];
  if (restart_errors.length > 0) {
    lines.push(
      `Do not stop ${server} now. It could not join the other servers again:`,
      ...listLines(restart_errors, restart_errors.length),
    );
  }
  if (!safe && (verdict.at_risk_count > 0 || lines.length === 0))
    lines.push(...riskLines(server, verdict));
  if (unavailable_count > 0) {
    lines.push(
      `These have fewer than three replicas, so they are unavailable while ${server} is down:`,
      ...listLines(unavailable.map(groupText), unavailable_count),
    );
  }
  if (verdict.limited) {
    lines.push(
      `${server} has no /stopz, so this check cannot see servers that are catching up or shutting down. Check /healthz of the other servers too.`,
    );
  }
  return lines;
}

function riskLines(server: string, { servers, at_risk, at_risk_count }: ReportedVerdict): string[] {
  const hasPermit = at_risk.some(({ not_ready }) =>
    not_ready.some(({ error }) => error?.includes('permit to stop')),
  );
  return [
    `Do not stop ${server} now. These would be left without a majority:`,
    ...listLines(at_risk.map(riskText), at_risk_count),
    'Start or repair the other servers, and wait until their /healthz is ok.',
    ...(hasPermit
      ? ['A server with a permit has passed this check. Restart that one first, or use --wait.']
      : []),
    ...(servers
      ? ['If a majority is on this machine, move replicas or add servers elsewhere.']
      : []),
  ];
}

function listLines(texts: readonly string[], count: number): string[] {
  const more = count > shownMax ? [`and ${digits(count - shownMax)} more`] : [];
  return [...texts.slice(0, shownMax), ...more].map((text) => `  ${text}`);
}

function groupText({ kind, account, stream, consumer }: GroupName): string {
  if (kind === 'meta') return 'the meta group, which creates and deletes streams and consumers';
  return `${kind} ${account} > ${stream}${kind === 'consumer' ? ` > ${consumer}` : ''}`;
}

function riskText(group: GroupAtRisk): string {
  const causes = group.not_ready.map(({ server, error }) => `${server}: ${error}`);
  return `${groupText(group)} (${causes.join('; ')})`;
}
