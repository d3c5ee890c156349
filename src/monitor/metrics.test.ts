import assert from 'node:assert/strict';
import test from 'node:test';
import { buildMetrics } from './metrics.ts';
import { MetricsText } from './metrics-text.ts';
import { FakeContext } from './test-support/fake-context.ts';

const textOf = (body: string | Iterable<string>): string =>
  typeof body === 'string' ? body : [...body].join('');

test('names, labels and values are those of the exporter', () => {
  const context = new FakeContext();
  const connection = context.connect(['foo', 'bar']);
  connection.inMsgs = 7;
  context.httpRequests.set('/varz', 2);
  context.httpRequests.set('/', 1);
  context.options.cluster.name = 'C1';
  const lines = textOf(buildMetrics(context)).split('\n');
  const id = 'server_id="NFAKE"';
  const expected = [
    `gnatsd_varz_connections{${id}} 1`,
    `gnatsd_varz_ping_interval{${id}} 120000000000`,
    `gnatsd_varz_version{${id},value="2.15.2"} 1`,
    `gnatsd_varz_cluster_name{${id},value="C1"} 1`,
    `gnatsd_varz_start{${id}} ${context.startMs}`,
    `gnatsd_varz_http_req_stats_varz{${id}} 2`,
    `gnatsd_varz_http_req_stats{${id}} 1`,
    `gnatsd_varz_slow_consumer_stats_clients{${id}} 0`,
    `gnatsd_connz_num_connections{${id}} 1`,
    `gnatsd_connz_in_msgs{${id}} 7`,
    `gnatsd_connz_subscriptions{${id}} 2`,
    `gnatsd_subsz_num_subscriptions{${id}} 2`,
    `gnatsd_routez_num_routes{${id}} 0`,
    `gnatsd_healthz_status{${id}} 0`,
    `gnatsd_healthz_status_value{${id},value="ok"} 1`,
    `gnatsd_accstatz_current_connections{${id},account="$G",account_id="$G",account_name="$G"} 1`,
    `tnatsd_process_cpu_seconds_total{${id}} 1.5`,
    `tnatsd_build_info{${id},version="0.1.0"} 1`,
  ];
  for (const line of expected) assert.ok(lines.includes(line), line);
});

test('every line is well-formed and every metric is declared once', () => {
  const text = textOf(buildMetrics(new FakeContext()));
  const declared = [...text.matchAll(/^# TYPE (\S+) (?:gauge|counter)$/gm)].map((m) => m[1]);
  assert.equal(new Set(declared).size, declared.length);
  for (const line of text.trimEnd().split('\n')) {
    assert.match(line, /^(#|[a-z][a-z0-9_]*\{([a-z_]+="[^"]*",?)+\} -?[0-9.e+-]+$)/);
  }
});

test('connections to other servers have a sample each', () => {
  const context = new FakeContext();
  const [leaf, out, ...into] = [1, 2, 3, 4].map(() => context.connect(['x']));
  Object.assign(leaf!, { rttMs: 2, inMsgs: 7, link: { remoteName: 'L' } });
  context.options.gateway.name = 'G';
  const cluster = { name: 'H', implicit: true };
  const links = {
    leafNodes: () => [{ connection: leaf }],
    gateways: () => ({
      outbound: [{ cluster, connection: out }],
      inbound: into.map((connection) => ({ clusterName: 'H', connection })),
      clusters: new Map([['H', cluster]]),
    }),
  };
  const lines = textOf(buildMetrics(Object.assign(context, links) as unknown as FakeContext)).split(
    '\n',
  );
  const id = 'server_id="NFAKE"';
  const of = `${id},account="$G",account_id="$G",ip="127.0.0.1",port="50001",name="L"`;
  const to = `remote_gateway_name="H",${id}`;
  for (const line of [
    `gnatsd_leafz_conn_nodes_total{${id}} 1`,
    `gnatsd_leafz_conn_rtt{${of}} 0.002`,
    `gnatsd_leafz_conn_in_msgs{${of}} 7`,
    `gnatsd_gatewayz_outbound_gateway_configured{gateway_name="G",${to}} 0`,
    `gnatsd_gatewayz_outbound_gateway_conn_subscriptions{gateway_name="G",cid="2",${to}} 1`,
    `gnatsd_gatewayz_inbound_gateway_conn_out_msgs{gateway_name="G",cid="4",${to}} 0`,
  ]) {
    assert.ok(lines.includes(line), line);
  }
  const series = lines
    .filter((line) => line.startsWith('gnatsd'))
    .map((line) => line.split(' ')[0]);
  assert.equal(new Set(series).size, series.length, 'no series twice');
});

test('labels are escaped', () => {
  const text = new MetricsText();
  text.addField('m', 1, [['l', '"\\\n']]);
  assert.equal(textOf(text.pieces()), '# HELP m m\n# TYPE m gauge\nm{l="\\"\\\\\\n"} 1\n');
});
