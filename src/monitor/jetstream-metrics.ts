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

type Add = (name: string, help: string, value: number | bigint, labels?: Labels) => void;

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
  const add: Add = (name, help, value, own = labels) =>
    text.add(`jetstream_${name}`, 'gauge', help, value, own);
  add('server_jetstream_disabled', 'JetStream disabled or not', js === undefined ? 1 : 0);
  if (js === undefined) return;
  addServer(add, js);
  addHolds(text, js.host.deliverer.holds?.counts, labels);
  addDeclared(text, js.declared, labels);
  if (js.offload !== undefined) addOffload(text, js.offload, labels);
  if (cluster !== undefined) {
    const { checks, differences } = cluster.checks.counts;
    addGroup(add, 'meta', cluster.meta.group, labels);
    text.add(
      'jetstream_replica_checks_total',
      'counter',
      'Comparisons of a replica on this server with its peers',
      checks,
      labels,
    );
    text.add(
      'jetstream_replica_differences_total',
      'counter',
      'Times that a replica on this server differed from its peers',
      differences,
      labels,
    );
    text.add(
      'jetstream_sync_fallbacks_total',
      'counter',
      'Times that a group which this server leads went back to syncing, with durability: replicated',
      cluster.groups.early?.fallbacks ?? 0,
      labels,
    );
  }
  const room = { streams: streamsMax, consumers: consumersMax };
  for (const [i, account] of [...js.accounts.values()].entries()) {
    if (i > 0 && i % perPiece === 0) yield '';
    yield* addAccount(text, add, account, labels, room);
  }
}

function addServer(add: Add, js: JetStream): void {
  const totals = jetStreamTotals(js);
  add('server_total_streams', 'Total number of streams in JetStream', totals.streams);
  add('server_total_consumers', 'Total number of consumers in JetStream', totals.consumers);
  add('server_total_messages', 'Total number of stored messages in JetStream', totals.messages);
  add('server_total_message_bytes', 'Total number of bytes stored in JetStream', totals.bytes);
  add('server_max_memory', 'JetStream Max Memory', js.maxMemory);
  add('server_max_storage', 'JetStream Max Storage', js.maxStore);
}

function* addAccount(
  text: MetricsText,
  add: Add,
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
  add('account_max_memory', 'JetStream Account Max Memory', stats.reserved_memory, labels);
  add('account_max_storage', 'JetStream Account Max Storage', stats.reserved_storage, labels);
  add(
    'account_storage_used',
    'Total number of bytes used by JetStream storage',
    stats.storage,
    labels,
  );
  add(
    'account_memory_used',
    'Total number of bytes used by JetStream memory',
    stats.memory,
    labels,
  );
  addBackup(text, account.backupCompletedMs, labels);
  for (const stream of account.streams.values()) {
    if (--room.streams < 0) return;
    const named: Labels = [
      ...labels,
      ['stream_name', stream.name],
      ['stream_leader', leaderOf(account.js, stream.replica)],
      ['is_stream_leader', String(stream.leads)],
    ];
    addStream(add, stream, named);
    addStrongReads(text, stream.strongReads, named);
    if (stream.offload !== undefined) addOffloadedStream(text, stream.offload.status(), named);
    if (stream.replica !== undefined) {
      addGroup(add, 'stream', stream.replica.group, named);
      addDiffers(add, 'stream', stream.replica, named);
      add(
        'stream_missing_messages',
        'Messages that this replica has yet to fetch',
        stream.replica.lag,
        named,
      );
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
      addConsumer(add, consumer.info(), own);
      addConsumerFeatures(text, consumer, own);
      addConsumerLosses(text, consumer, own);
      if (consumer.replica !== undefined) addDiffers(add, 'consumer', consumer.replica, own);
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
function addGroup(add: Add, kind: 'meta' | 'stream', group: GroupView, labels: Labels): void {
  const { core, isCurrent, applied } = group;
  add(
    `${kind}_raft_current`,
    'Whether this member is the leader, or is up to date with the leader',
    Number(isCurrent),
    labels,
  );
  add(`${kind}_raft_members`, 'Number of members of the Raft group', core.members.size, labels);
  add(`${kind}_raft_term`, 'Raft term, which rises with each election', core.term, labels);
  add(
    `${kind}_raft_unapplied`,
    'Entries of the Raft log that this server has not applied yet',
    Math.max(0, core.lastIndex - applied),
    labels,
  );
}

function addDiffers(add: Add, kind: string, { differs }: GroupMembership, labels: Labels): void {
  add(
    `${kind}_replica_differs`,
    'Whether this replica differs from its peers',
    Number(differs),
    labels,
  );
}

function addStream(add: Add, stream: Stream, labels: Labels): void {
  const { store, consumers, config } = stream;
  const state = store.state();
  const count = [...consumers.listed()].length;
  add('stream_total_messages', 'Total number of messages from a stream', state.msgs, labels);
  add('stream_total_bytes', 'Total stored bytes from a stream', state.bytes, labels);
  add('stream_first_seq', 'First sequence from a stream', state.firstSequence, labels);
  add('stream_last_seq', 'Last sequence from a stream', state.lastSequence, labels);
  add('stream_consumer_count', 'Total number of consumers from a stream', count, labels);
  add('stream_subject_count', 'Total number of subjects in a stream', state.numSubjects, labels);
  add('stream_limit_messages', 'max_msgs of a stream; -1 means no limit', config.max_msgs, labels);
  add('stream_limit_bytes', 'max_bytes of a stream; -1 means no limit', config.max_bytes, labels);
  // Only the leader reads from them.
  if (!stream.leads) return;
  if (stream.mirror !== undefined) addUpstream(add, 'mirror', [stream.mirror.info()], labels);
  addUpstream(add, 'source', stream.sources.infos(), labels);
}

/** Sources that differ only in their filters have the same labels: the worst values stand for them. */
function addUpstream(
  add: Add,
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
    add(`stream_${kind}_lag`, `Messages that a ${kind} has not received yet`, lag, labels);
    add(
      `stream_${kind}_active_duration_ns`,
      `Nanoseconds since the last contact with the origin of a ${kind}; -1 means never`,
      active,
      labels,
    );
  }
}

function addConsumer(add: Add, info: ConsumerInfo, labels: Labels): void {
  const values: [string, string, number | undefined][] = [
    [
      'delivered_consumer_seq',
      'Latest sequence number of a consumer',
      info.delivered?.consumer_seq,
    ],
    [
      'delivered_stream_seq',
      'Latest sequence number of a stream consumer',
      Number(info.delivered?.stream_seq ?? 0),
    ],
    ['num_ack_pending', 'Number of pending acks from a consumer', info.num_ack_pending],
    ['num_redelivered', 'Number of redelivered messages from a consumer', info.num_redelivered],
    ['num_waiting', 'Number of inflight fetch requests from a pull consumer', info.num_waiting],
    ['num_pending', 'Number of pending messages from a consumer', info.num_pending],
    [
      'ack_floor_stream_seq',
      'Number of ack floor stream seq from a consumer',
      Number(info.ack_floor?.stream_seq ?? 0),
    ],
    [
      'ack_floor_consumer_seq',
      'Number of ack floor consumer seq from a consumer',
      info.ack_floor?.consumer_seq,
    ],
  ];
  for (const [name, help, value] of values) add(`consumer_${name}`, help, value ?? 0, labels);
  for (const [what, { last_active }] of [
    ['delivery', info.delivered],
    ['ack', info.ack_floor],
  ] as const) {
    if (last_active === undefined) continue;
    const seconds = Math.max(0, Date.parse(info.ts) - Date.parse(last_active)) / 1000;
    add(`consumer_last_${what}_seconds`, `Seconds since the last ${what}`, seconds, labels);
  }
}
