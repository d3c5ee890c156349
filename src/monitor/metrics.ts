/**
 * /metrics: the documents as Prometheus text, under the names that prometheus-nats-exporter gives
 * them (`gnatsd_<document>_<field>`, label `server_id`), so that existing dashboards and alerts work
 * without it. /varz, /subsz and /routez are flattened field by field by the exporter's rules: numbers
 * are gauges, some texts are gauges of 1 with the label `value`, some times are milliseconds since
 * 1970. Sums over connections cover all of them, not only a page of 1024.
 *
 * Beside them stand the numbers of this process, `tnatsd_process_…`. What is long is made in pieces.
 */

import { accountsPerPiece } from '../account/accounts.ts';
import { shortOrPieces } from '../base/json-pieces.ts';
import { buildAccountStat } from '../events/account-stat.ts';
import { addConfiguration } from './configuration-metrics.ts';
import type { MonitorContext } from './context.ts';
import { healthzPieces, wholeHealth } from './healthz.ts';
import { addHttpApi } from './http-api-metrics.ts';
import { addJetStream } from './jetstream-metrics.ts';
import { addLinks } from './link-metrics.ts';
import { addMemory } from './memory-metrics.ts';
import { type Labels, MetricsText } from './metrics-text.ts';
import { addMqtt } from './mqtt-metrics.ts';
import { addOidc } from './oidc-metrics.ts';
import { buildRoutez } from './routez.ts';
import { buildSubsz } from './subsz.ts';
import { addThreads } from './thread-loads.ts';
import { buildVarz } from './varz.ts';

const skippedFields = new Set([
  'leaf',
  'trusted_operators_claim',
  'cluster_tls_timeout',
  'cluster_cluster_port',
  'cluster_auth_timeout',
  'gateway_port',
  'gateway_auth_timeout',
  'gateway_tls_timeout',
  'gateway_connect_retries',
]);
const textFields = new Set(['server_id', 'server_name', 'version', 'domain', 'leader', 'name']);
const timeFields = new Set(['start', 'config_load_time']);

export function buildMetrics(context: MonitorContext): string | Iterable<string> {
  return shortOrPieces(metricsPieces(context));
}

function* metricsPieces(context: MonitorContext): Generator<string> {
  const text = new MetricsText(context.options.metricsPrefix);
  const labels: Labels = [['server_id', context.info().server_id]];
  addDocument(text, 'varz', buildVarz(context), labels);
  addConnections(text, context, labels);
  const subsz = { subs: false, offset: 0n, limit: 0n, test: '', account: '' };
  addDocument(text, 'subsz', buildSubsz(context, subsz), labels);
  addDocument(text, 'routez', buildRoutez(context), labels);
  yield* addHealth(text, context, labels);
  yield* addAccounts(text, context, labels);
  yield* addJetStream(text, context);
  addLinks(text, context, labels);
  addHttpApi(text, context.httpApiNumbers?.(), labels);
  addMemory(text, context, labels);
  addMqtt(text, context.mqttNumbers?.(), labels);
  addOidc(text, context.oidcStatus?.() ?? [], labels);
  addConfiguration(text, context, labels);
  addProcess(text, context, labels);
  addThreads(text, context, labels);
  yield* text.pieces();
}

/** Every field of a document that is a number or a known text, nested names joined by `_`. */
function addDocument(
  text: MetricsText,
  endpoint: string,
  document: object,
  labels: Labels,
  prefix: readonly string[] = [],
): void {
  const entries = document instanceof Map ? [...document] : Object.entries(document);
  for (const [key, value] of entries as [string, unknown][]) {
    const path = [...prefix, key];
    const field = fieldName(path);
    if (skippedFields.has(field)) continue;
    const name = `gnatsd_${endpoint}_${field}`;
    if (typeof value === 'number' || typeof value === 'bigint') {
      text.addField(name, value, labels);
    } else if (typeof value === 'string' && timeFields.has(key)) {
      text.addField(name, Date.parse(value), labels);
    } else if (typeof value === 'string' && textFields.has(key)) {
      text.addField(name, 1, [...labels, ['value', value]]);
    } else if (typeof value === 'object' && value !== null && !Array.isArray(value)) {
      addDocument(text, endpoint, value, labels, path);
    }
  }
}

/** Slashes and anything else that a metric name cannot have become `_`, never twice in a row. */
function fieldName(path: readonly string[]): string {
  return path
    .join('_')
    .replaceAll(/[^A-Za-z0-9_]+/g, '_')
    .replaceAll(/_+/g, '_')
    .replaceAll(/^_|_$/g, '');
}

function addConnections(text: MetricsText, context: MonitorContext, labels: Labels): void {
  const sums = {
    pending_bytes: 0,
    subscriptions: 0,
    in_bytes: 0,
    out_bytes: 0,
    in_msgs: 0,
    out_msgs: 0,
  };
  let count = 0;
  for (const connection of context.connections()) {
    count++;
    sums.pending_bytes += connection.outbound.pendingBytes;
    sums.subscriptions += connection.subs.size;
    sums.in_bytes += connection.inBytes;
    sums.out_bytes += connection.outBytes;
    sums.in_msgs += connection.inMsgs;
    sums.out_msgs += connection.outMsgs;
  }
  const fields = { num_connections: count, total: count, offset: 0, limit: 1024, ...sums };
  for (const field of Object.keys(fields) as (keyof typeof fields)[])
    text.add(`gnatsd_connz_${field}`, fields[field], labels);
}

function* addHealth(text: MetricsText, context: MonitorContext, labels: Labels): Generator<string> {
  const pieces = healthzPieces(context, { ...wholeHealth, details: false });
  let step = pieces.next();
  for (; !step.done; step = pieces.next()) yield '';
  const { status } = step.value;
  const good = status === 'ok';
  // The exporter's `status` is 0 when all is well.
  text.add('gnatsd_healthz_status', good ? 0 : 1, labels);
  const valued: Labels = [...labels, ['value', status]];
  text.add('gnatsd_healthz_status_value', good ? 1 : 0, valued);
}

function* addAccounts(
  text: MetricsText,
  context: MonitorContext,
  labels: Labels,
): Generator<string> {
  for (const [i, account] of [...context.accounts()].entries()) {
    if (i > 0 && i % accountsPerPiece === 0) yield '';
    const stat = buildAccountStat(account);
    const named: Labels = [
      ...labels,
      ['account', stat.acc],
      ['account_id', stat.acc],
      ['account_name', stat.name],
    ];
    text.add('gnatsd_accstatz_current_connections', stat.conns, named);
    text.add('gnatsd_accstatz_total_connections', stat.total_conns, named);
    text.add('gnatsd_accstatz_subscriptions', stat.num_subscriptions, named);
    text.add('gnatsd_accstatz_leaf_nodes', stat.leafnodes, named);
    text.add('gnatsd_accstatz_sent_messages', stat.sent.msgs, named);
    text.add('gnatsd_accstatz_sent_bytes', stat.sent.bytes, named);
    text.add('gnatsd_accstatz_received_messages', stat.received.msgs, named);
    text.add('gnatsd_accstatz_received_bytes', stat.received.bytes, named);
    text.add('gnatsd_accstatz_slow_consumers', stat.slow_consumers, named);
    if (account.rateLimitedMs === 0) continue;
    const ofAccount: Labels = [...labels, ['account', stat.acc]];
    text.add('tnatsd_rate_limited_seconds_total', account.rateLimitedMs / 1000, ofAccount);
  }
}

function addProcess(text: MetricsText, context: MonitorContext, labels: Labels): void {
  const { process } = context;
  const memory = process.memory();
  const { user, system } = process.cpuSeconds();
  const built: Labels = [...labels, ['version', context.tnatsdVersion]];
  text.add('tnatsd_build_info', 1, built);
  text.add('tnatsd_process_cpu_seconds_total', user + system, labels);
  text.add('tnatsd_process_resident_memory_bytes', memory.rss, labels);
  text.add('tnatsd_process_heap_bytes', memory.heapTotal, labels);
  text.add('tnatsd_process_heap_used_bytes', memory.heapUsed, labels);
  text.add('tnatsd_process_external_memory_bytes', memory.external, labels);
  text.add('tnatsd_process_start_time_seconds', process.startMs / 1000, labels);
  const stalls = process.stalls?.();
  if (stalls === undefined) return;
  text.add('tnatsd_process_stalls_total', stalls.count, labels);
  text.add('tnatsd_process_stall_seconds_total', stalls.totalMs / 1000, labels);
}
