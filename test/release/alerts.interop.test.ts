/** The alert rules of deploy/, put to promtool with the series that a server has. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { parse } from 'yaml';
import { findingKinds } from '../../src/monitor/findings/finding.ts';
import { startTestServer } from '../../src/testing.ts';
import { temporaryFolder } from '../conformance/spawned-server.ts';
import { eventually } from '../patience.ts';
import { inProject, run } from './programs.ts';

const rulesFile = inProject('deploy/prometheus-alerts.yaml');

test('each finding that metrics can have has its rule, with its severity', () => {
  const rules: { expr: string; labels: { severity: string } }[] = parse(
    readFileSync(rulesFile, 'utf8'),
  ).groups[0].rules;
  const ofSurveysOfTheCluster = ['stream_offline', 'consumer_offline', 'report_missing'];
  assert.deepEqual(
    rules.map(({ expr, labels }) => [/kind="(\w+)"/.exec(expr)?.[1], labels.severity]),
    Object.entries(findingKinds)
      .filter(([kind]) => !ofSurveysOfTheCluster.includes(kind))
      .map(([kind, { severity }]) => [kind, severity]),
  );
  assert.match(
    run(['promtool', 'check', 'rules', rulesFile]),
    new RegExp(`SUCCESS: ${rules.length + 2} rules`),
  );
});

test('a finding of a server fires its alert after a minute, and ends it when it goes', async (t) => {
  const { url, server, close } = await startTestServer({
    jetstream: true,
    http: -1,
    stalledAfter: '1s',
  });
  const client = await connect({ servers: url });
  t.after(() => client.close().then(close));
  const jsm = await jetstreamManager(client);
  await jsm.streams.add({ name: 'S' });
  await jsm.consumers.add('S', { durable_name: 'say"hi', ack_policy: 'explicit' });
  await jsm.jetstream().publish('S');
  const series = await eventually('the finding', async () => {
    const metrics = await (await fetch(`${server.monitoringUrl}/metrics`)).text();
    return /^tnatsd_finding\{.*\}/m.exec(metrics)?.[0];
  });
  const alert = {
    exp_labels: { severity: 'warning', account: '$G', stream_name: 'S', consumer_name: 'say"hi' },
    exp_annotations: {
      summary: '$G > S > say"hi has messages waiting, and no client',
      description: 'Start its client and check its permissions, or delete the consumer.',
    },
  };
  const alert_rule_test = Object.entries({ '0m': [], '2m': [alert], '4m': [] }).map(
    ([eval_time, exp_alerts]) => ({ eval_time, alertname: 'NatsConsumerNotPulled', exp_alerts }),
  );
  // A scrape leaves out empty labels.
  const input_series = [{ series: series.replace('server_name="",', ''), values: '1 1 1 stale' }];
  const file = join(temporaryFolder(t), 'test.yaml');
  const labels = 'job="nats",instance="a:8222"';
  const down = {
    exp_labels: { severity: 'critical', job: 'nats', instance: 'a:8222' },
    exp_annotations: {
      summary: 'a:8222 does not answer on its monitoring port',
      description: 'Start the server, or check the network between Prometheus and it.',
    },
  };
  const tests = [
    { interval: '1m', input_series, alert_rule_test },
    {
      interval: '1m',
      input_series: [
        { series: `up{${labels}}`, values: '1 1 0x10' },
        { series: 'up{job="other",instance="b:80"}', values: '0x12' },
        { series: `tnatsd_findings{${labels},kind="server_offline"}`, values: '0 0 stale' },
      ],
      alert_rule_test: Object.entries({ '1m': [], '10m': [down] }).map(
        ([eval_time, exp_alerts]) => ({
          eval_time,
          alertname: 'NatsServerDown',
          exp_alerts,
        }),
      ),
    },
    {
      // A pod is deleted, and its successor appears ten minutes later at another address.
      interval: '1m',
      input_series: [
        { series: `up{${labels}}`, values: '1 1 stale' },
        { series: `tnatsd_findings{${labels},kind="server_offline"}`, values: '0 0 stale' },
        {
          series: 'tnatsd_findings{job="nats",instance="c:8222",kind="server_offline"}',
          values: '_x12 0x5',
        },
      ],
      alert_rule_test: Object.entries({ '1m': [], '10m': [down], '14m': [] }).map(
        ([eval_time, exp_alerts]) => ({ eval_time, alertname: 'NatsServerDown', exp_alerts }),
      ),
    },
  ];
  writeFileSync(file, JSON.stringify({ rule_files: [rulesFile], tests }));
  assert.match(run(['promtool', 'test', 'rules', file]), /SUCCESS/);
});

test('a backup that is too old fires its alert, also after the server has forgotten it', async (t) => {
  const { url, server, close } = await startTestServer({ jetstream: true, http: -1 });
  const client = await connect({ servers: url });
  t.after(() => client.close().then(close));
  await (await jetstreamManager(client)).streams.add({ name: 'S' });
  await client.request('$JS.API.STREAM.SNAPSHOT.S', '{"tnatsd_backup_complete":true}');
  const metrics = await (await fetch(`${server.monitoringUrl}/metrics`)).text();
  const [series = ''] = /^tnatsd_backup_\w+\{.*\}/m.exec(metrics) ?? [];
  const alert = {
    exp_labels: { severity: 'warning', account: '$G' },
    exp_annotations: {
      summary: 'The last complete backup of the account $G is more than 26 hours old',
      description: 'Read the log of the scheduled backup, fix the cause, and start it again.',
    },
  };
  const alert_rule_test = Object.entries({ '25h': [], '28h': [alert], '31h': [] }).map(
    ([eval_time, exp_alerts]) => ({ eval_time, alertname: 'NatsBackupTooOld', exp_alerts }),
  );
  // The server restarts after two hours, and the next complete backup comes after thirty.
  const input_series = [{ series, values: `0 0 stale _x27 ${30 * 3600}` }];
  const tests = [{ interval: '1h', input_series, alert_rule_test }];
  const file = join(temporaryFolder(t), 'test.yaml');
  writeFileSync(file, JSON.stringify({ rule_files: [rulesFile], tests }));
  assert.match(run(['promtool', 'test', 'rules', file]), /SUCCESS/);
});
