/** docs/METRICS.md as Markdown, for scripts/docs-references.mjs. */
import { type MetricRow, metricGroups } from './metric-rows.ts';

const head = `# Metrics

\`node scripts/docs-references.mjs\` writes this page from the table of metrics; do not edit it.

\`/metrics\` has these metrics. [Monitoring](MONITORING.md#prometheus) shows how to scrape them, and what to alert on. Every series has the label
\`server_id\`. Those of accounts, streams and consumers also have \`account\`, \`stream_name\` and \`consumer_name\`. A feature that is off has no
metrics, and some counters appear only with their first event. Points in time are seconds since 1970.

As with prometheus-nats-exporter, every other number of \`/varz\`, \`/subsz\` and \`/routez\` is a gauge too, such as \`gnatsd_varz_max_payload\`.
The gauges under \`gnatsd_leafz_\` and \`gnatsd_gatewayz_\` have the traffic, subscriptions and round trip time of each connection.
`;

const notes: Partial<Record<keyof typeof metricGroups, string>> = {
  Streams: 'A server lists at most 10,000 streams. Only the leader reports mirrors and sources.',
  Consumers:
    'A server lists at most 10,000 consumers. Only the leader has the metrics that begin with `tnatsd_`.',
};

function section([title, group]: [string, Record<string, MetricRow>]): string {
  const note = notes[title as keyof typeof notes];
  const rows = Object.entries(group).map(
    ([name, { type, help }]) => `| \`${name}\` | ${type} | ${help} |\n`,
  );
  const table = `| Metric | Type | Meaning |\n| --- | --- | --- |\n${rows.join('')}`;
  return `## ${title}\n\n${note === undefined ? '' : `${note}\n\n`}${table}`;
}

export function metricsMarkdown(): string {
  const contents = Object.keys(metricGroups).map(
    (title) => `[${title}](#${title.toLowerCase().replaceAll(',', '').replaceAll(' ', '-')})`,
  );
  return [head, `${contents.join(' · ')}\n`, ...Object.entries(metricGroups).map(section)].join(
    '\n',
  );
}
