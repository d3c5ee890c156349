import assert from 'node:assert/strict';
import { test } from 'node:test';
import { commandsMarkdown } from '../../src/cli/commands-reference.ts';
import { metricRows } from '../../src/monitor/metric-rows.ts';
import { buildMetrics } from '../../src/monitor/metrics.ts';
import { metricsMarkdown } from '../../src/monitor/metrics-reference.ts';
import { FakeContext } from '../../src/monitor/test-support/fake-context.ts';
import { manual, read } from './blocks.ts';

test('the references of commands and metrics agree with their tables', () => {
  const pages = { 'docs/COMMANDS.md': commandsMarkdown(), 'docs/METRICS.md': metricsMarkdown() };
  for (const [page, text] of Object.entries(pages))
    assert.ok(read(page) === text, `${page} is out of date: run node scripts/docs-references.mjs`);
});

test('the reference has every metric of the Grafana dashboard, the alert rules and the manual', () => {
  const users = ['deploy/grafana-dashboard.json', 'deploy/prometheus-alerts.yaml'];
  const names = [
    ...users.flatMap((file) => read(file).match(/\b(gnatsd|tnatsd|jetstream)_\w+/g) ?? []),
    // Fields of requests and options begin like metrics, but have fewer words.
    ...manual
      .filter((page) => page !== 'docs/METRICS.md')
      .flatMap((page) => read(page).match(/\b(gnatsd|tnatsd|jetstream)(_[a-z0-9]+){3,}\b/g) ?? []),
  ];
  assert.ok(new Set(names).size > 30, `${names.length} names`);
  for (const name of names) assert.ok(metricRows.has(name), name);
});

test('the fields of /varz that have a row are in /metrics, with the help of that row', () => {
  const text = [...buildMetrics(new FakeContext())].join('');
  const rows = [...metricRows].filter(([name]) => name.startsWith('gnatsd_varz_'));
  assert.ok(rows.length > 0);
  for (const [name, { help }] of rows) assert.ok(text.includes(`# HELP ${name} ${help}\n`), name);
});
