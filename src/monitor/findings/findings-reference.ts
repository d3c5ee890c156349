/** Makes the alert rules and the manual's tables from the table of kinds, for scripts/docs-findings.mjs. */
import { findingKinds, type KindRow } from './finding-kinds.ts';

const rows = Object.entries<KindRow>(findingKinds);

const headings: Record<KindRow['about'], string> = {
  servers: '### Findings about servers',
  streams:
    '### Findings about streams\n\nThose about leaders, replicas, declarations and power failures also apply to consumers.',
  consumers: '### Findings about consumers',
};

/** For the path of each file, a function that takes its text and renews the generated part. */
export const generatedFiles: Record<string, (text: string) => string> = {
  'deploy/prometheus-alerts.yaml': (text) =>
    replacePart(text, '  - name: tnatsd-scrapes', rows.flatMap(ruleLines)),
  'docs/MONITORING.md': (text) =>
    replacePart(text, '<!-- End of the generated tables. -->', [
      '',
      ...Object.entries(headings).flatMap(tableLines),
    ]),
};

/** The part begins behind the line that names the script. */
function replacePart(text: string, endLine: string, part: readonly string[]): string {
  const lines = text.split('\n');
  const start = lines.findIndex((line) => line.includes('docs-findings.mjs')) + 1;
  const end = lines.indexOf(endLine, start);
  if (start === 0 || end < 0)
    throw new Error(`restore the line that names docs-findings.mjs, and "${endLine}" behind it`);
  return [...lines.slice(0, start), ...part, ...lines.slice(end)].join('\n');
}

function ruleLines([kind, { severity, alert }]: [string, KindRow]): string[] {
  if (alert === undefined) return [];
  const { minutes = 1, summary, description } = alert;
  const name = kind.replace(/(?:^|_)(.)/g, (_, letter: string) => letter.toUpperCase());
  return [
    `- alert: Nats${name}`,
    `  expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="${kind}"})`,
    ...(minutes > 0 ? [`  for: ${minutes}m`] : []),
    `  labels: { severity: ${severity} }`,
    '  annotations:',
    `    summary: ${JSON.stringify(summary)}`,
    `    description: ${JSON.stringify(description)}`,
  ].map((line) => `      ${line}`);
}

function tableLines([about, heading]: [string, string]): string[] {
  const lines = rows
    .filter(([, row]) => row.about === about)
    .map(([kind, { severity, when }]) => `| \`${kind}\` | ${severity} | ${when} |`);
  return [heading, '', '| Kind | Severity | When |', '| --- | --- | --- |', ...lines, ''];
}
