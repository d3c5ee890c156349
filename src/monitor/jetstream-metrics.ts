/**
 * JetStream in /metrics, under the names and labels that prometheus-nats-exporter gives /jsz with everything asked
 * for (`jetstream_server_…`, `jetstream_account_…`, `jetstream_stream_…`, `jetstream_consumer_…`). Without JetStream
 * there is only `jetstream_server_jetstream_disabled`. At most so many streams and consumers are told, by account and
 * in the order in which they were made: a scrape must stay small.
 */

import type { ConsumerInfo } from '../jetstream/consumer/consumer-info.ts';
import type { GroupMembership, GroupView } from '../jetstream/context/membership.ts';
import type { JetStream } from '../jetstream/local/jetstream.ts';
import type { JsAccount } from '../jetstream/local/js-account.ts';
import type { Stream } from '../jetstream/local/stream.ts';
import { clusterOf } from '../jetstream/meta/cluster-of.ts';
import type { StreamSourceInfo } from '../jetstream/sourcing/source-info.ts';
import type { MonitorContext } from './context.ts';
import {
  addBackup,
  addConsumerFeatures,
  addConsumerLosses,
  addDeclared,
  addHolds,
  addStrongReads,
} from './feature-metrics.ts';
import { accountStats, jetStreamTotals } from './jetstream-numbers.ts';
import type { Labels, MetricsText } from './metrics-text.ts';
import { addOffload, addOffloadedStream } from './offload-metrics.ts';

/** It is a label of each series of its consumer. */
const descriptionLengthMax = 200;

/** The number of accounts, streams and consumers that are reported without yielding. */
const perPiece = 128;
const streamsMax = 10_000;
const consumersMax = 10_000;

/** Yields an empty string now and then, so that other work gets a turn. */
export function* addJetStream(text: MetricsText, context: MonitorContext): Generator<string> {
  const js = context.jetstream?.();
  const cluster = clusterOf(js);
  const info = context.info();
  const labels: Labels = [
    ['server_id', info.server_id],
    ['server_name', info.server_name],
    ['cluster', cluster?.name ?? ''],
    ['domain', info.domain ?? ''],
    ['meta_leader', cluster?.peers.table.nameOf(cluster.peers.status.metaLeader) ?? ''],
    ['is_meta_leader', String(cluster?.meta.leads ?? true)],
  ];
  text.add('jetstream_server_jetstream_disabled', js === undefined ? 1 : 0, labels);
  if (js === undefined) return;
  addServer(text, js, labels);
  addHolds(text, js.host.deliverer.holds?.counts, labels);
  addDeclared(text, js.declared, labels);
  if (js.offload !== undefined) addOffload(text, js.offload, labels);
  if (cluster !== undefined) {
    const { checks, differences } = cluster.checks.counts;
    addGroup(text, 'meta', cluster.meta.group, labels);
    text.add('jetstream_replica_checks_total', checks, labels);
    text.add('jetstream_replica_differences_total', differences, labels);
    text.add('jetstream_sync_fallbacks_total', cluster.groups.early?.fallbacks ?? 0, labels);
  }
  const room = { streams: streamsMax, consumers: consumersMax };
  for (const [i, account] of [...js.accounts.values()].entries()) {
    if (i > 0 && i % perPiece === 0) yield '';
    yield* addAccount(text, account, labels, room);
  }
}

function addServer(text: MetricsText, js: JetStream, labels: Labels): void {
  const totals = jetStreamTotals(js);
  text.add('jetstream_server_total_streams', totals.streams, labels);
  text.add('jetstream_server_total_consumers', totals.consumers, labels);
  text.add('jetstream_server_total_messages', totals.messages, labels);
  text.add('jetstream_server_total_message_bytes', totals.bytes, labels);
  text.add('jetstream_server_max_memory', js.maxMemory, labels);
  text.add('jetstream_server_max_storage', js.maxStore, labels);
}

function* addAccount(
  text: MetricsText,
  account: JsAccount,
  server: Labels,
  room: { streams: number; consumers: number },
): Generator<string> {
  const name = account.account.spec?.nameTag || account.name;
  const labels: Labels = [
    ...server,
    ['account', account.name],
    ['account_name', name],
    ['account_id', account.name],
  ];
  const stats = accountStats(account);
  text.add('jetstream_account_max_memory', stats.reserved_memory, labels);
  text.add('jetstream_account_max_storage', stats.reserved_storage, labels);
  text.add('jetstream_account_storage_used', stats.storage, labels);
  text.add('jetstream_account_memory_used', stats.memory, labels);
  addBackup(text, account.js.backupTimes.ms.get(account.name), labels);
  for (const stream of account.streams.values()) {
    if (--room.streams < 0) return;
    const named: Labels = [
      ...labels,
      ['stream_name', stream.name],
      ['stream_leader', leaderOf(account.js, stream.replica)],
      ['is_stream_leader', String(stream.leads)],
    ];
    addStream(text, stream, named);
    addStrongReads(text, stream.strongReads, named);
    if (stream.offload !== undefined) addOffloadedStream(text, stream.offload.status(), named);
    if (stream.replica !== undefined) {
      addGroup(text, 'stream', stream.replica.group, named);
      addDiffers(text, 'stream', stream.replica, named);
      text.add('jetstream_stream_missing_messages', stream.replica.lag, named);
    }
    if (room.streams % perPiece === 0) yield '';
    for (const consumer of stream.consumers.listed()) {
      if (--room.consumers < 0) break;
      const own: Labels = [
        ...named,
        ['consumer_name', consumer.name],
        ['consumer_leader', leaderOf(account.js, consumer.replica)],
        ['is_consumer_leader', String(consumer.leads)],
        ['consumer_desc', (consumer.config.description ?? '').slice(0, descriptionLengthMax)],
      ];
      addConsumer(text, consumer.info(), own);
      addConsumerFeatures(text, consumer, own);
      addConsumerLosses(text, consumer, own);
      if (consumer.replica !== undefined) addDiffers(text, 'consumer', consumer.replica, own);
      if (room.consumers % perPiece === 0) yield '';
    }
  }
}

/** Empty: there is none. */
function leaderOf(js: JetStream, replica: GroupMembership | undefined): string {
  const cluster = clusterOf(js);
  return cluster && replica
    ? cluster.peers.table.nameOf(replica.group.core.leader)
    : js.host.serverName;
}

/** These metrics are tnatsd's own. The exporter has none about Raft. */
function addGroup(
  text: MetricsText,
  kind: 'meta' | 'stream',
  group: GroupView,
  labels: Labels,
): void {
  const { core, isCurrent, applied } = group;
  text.add(`jetstream_${kind}_raft_current`, Number(isCurrent), labels);
  text.add(`jetstream_${kind}_raft_members`, core.members.size, labels);
  text.add(`jetstream_${kind}_raft_term`, core.term, labels);
  text.add(`jetstream_${kind}_raft_unapplied`, Math.max(0, core.lastIndex - applied), labels);
}

function addDiffers(
  text: MetricsText,
  kind: 'stream' | 'consumer',
  { differs }: GroupMembership,
  labels: Labels,
): void {
  text.add(`jetstream_${kind}_replica_differs`, Number(differs), labels);
}

function addStream(text: MetricsText, stream: Stream, labels: Labels): void {
  const { store, consumers, config } = stream;
  const state = store.state();
  const count = [...consumers.listed()].length;
  text.add('jetstream_stream_total_messages', state.msgs, labels);
  text.add('jetstream_stream_total_bytes', state.bytes, labels);
  text.add('jetstream_stream_first_seq', state.firstSequence, labels);
  text.add('jetstream_stream_last_seq', state.lastSequence, labels);
  text.add('jetstream_stream_consumer_count', count, labels);
  text.add('jetstream_stream_subject_count', state.numSubjects, labels);
  text.add('jetstream_stream_limit_messages', config.max_msgs, labels);
  text.add('jetstream_stream_limit_bytes', config.max_bytes, labels);
  // Only the leader reads from them.
  if (!stream.leads) return;
  if (stream.mirror !== undefined) addUpstream(text, 'mirror', [stream.mirror.info()], labels);
  addUpstream(text, 'source', stream.sources.infos(), labels);
}

/** Sources that differ only in their filters have the same labels: the worst values stand for them. */
function addUpstream(
  text: MetricsText,
  kind: 'mirror' | 'source',
  infos: readonly StreamSourceInfo[],
  stream: Labels,
): void {
  const worst = new Map<string, { labels: Labels; lag: number; active: bigint }>();
  for (const { name, external, lag, active } of infos) {
    const own: Labels = [
      [`${kind}_name`, name],
      [`${kind}_api`, external?.api ?? ''],
      [`${kind}_deliver`, external?.deliver ?? ''],
    ];
    const key = JSON.stringify(own);
    const known = worst.get(key) ?? { labels: [...stream, ...own], lag, active };
    known.lag = Math.max(known.lag, lag);
    if (known.active >= 0n && (active < 0n || active > known.active)) known.active = active;
    worst.set(key, known);
  }
  for (const { labels, lag, active } of worst.values()) {
    text.add(`jetstream_stream_${kind}_lag`, lag, labels);
    text.add(`jetstream_stream_${kind}_active_duration_ns`, active, labels);
  }
}

function addConsumer(text: MetricsText, info: ConsumerInfo, labels: Labels): void {
  const values = [
    ['delivered_consumer_seq', info.delivered?.consumer_seq],
    ['delivered_stream_seq', Number(info.delivered?.stream_seq ?? 0)],
    ['num_ack_pending', info.num_ack_pending],
    ['num_redelivered', info.num_redelivered],
    ['num_waiting', info.num_waiting],
    ['num_pending', info.num_pending],
    ['ack_floor_stream_seq', Number(info.ack_floor?.stream_seq ?? 0)],
    ['ack_floor_consumer_seq', info.ack_floor?.consumer_seq],
  ] as const;
  for (const [name, value] of values) text.add(`jetstream_consumer_${name}`, value ?? 0, labels);
  for (const [what, { last_active }] of [
    ['delivery', info.delivered],
    ['ack', info.ack_floor],
  ] as const) {
    if (last_active === undefined) continue;
    const seconds = Math.max(0, Date.parse(info.ts) - Date.parse(last_active)) / 1000;
    text.add(`jetstream_consumer_last_${what}_seconds`, seconds, labels);
  }
}
