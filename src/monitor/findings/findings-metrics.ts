/** Findings in /metrics: those of this server alone, because Prometheus scrapes each. */
import { type Labels, MetricsText } from '../metrics-text.ts';
import { type Finding, findingKinds } from './finding.ts';
import type { Inspection } from './inspection.ts';

/** The others of that kind are only counted. */
export const seriesPerKindMax = 100;
/** The other metrics do not wait longer for a survey, and do not fail with it. */
const waitMsMax = 3000;

export async function buildFindingsMetrics(inspection: Inspection): Promise<string> {
  const examination = await inspection.surveyor('metrics').within(waitMsMax);
  if (examination === undefined) return '';
  const findings = inspection.findingsOf(examination);
  const text = new MetricsText();
  const server: Labels = [['server_id', inspection.context.info().server_id]];
  for (const [kind, { severity }] of Object.entries(findingKinds)) {
    const own = findings.filter((one) => countsAs(one, kind));
    const labels: Labels = [...server, ['kind', kind], ['severity', severity]];
    text.add('tnatsd_findings', own.length, labels);
    for (const { place, count } of byPlace(own.slice(0, seriesPerKindMax))) {
      text.add('tnatsd_finding', count, [...labels, ...place]);
    }
  }
  return [...text.pieces()].join('');
}

/** An alert on `certificate_ends` must not end at the moment when the certificate expires. */
function countsAs(one: Finding, kind: string): boolean {
  return one.kind === kind || (one.kind === 'certificate_expired' && kind === 'certificate_ends');
}

/** Two series with the same labels would spoil the scrape. */
function byPlace(findings: readonly Finding[]): Iterable<{ place: Labels; count: number }> {
  const places = new Map<string, { place: Labels; count: number }>();
  for (const { server = '', account = '', stream = '', consumer = '' } of findings) {
    const place: Labels = [
      ['server_name', server],
      ['account', account],
      ['stream_name', stream],
      ['consumer_name', consumer],
    ];
    const key = JSON.stringify(place);
    places.set(key, { place, count: (places.get(key)?.count ?? 0) + 1 });
  }
  return places.values();
}
