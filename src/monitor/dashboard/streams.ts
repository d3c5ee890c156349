/** /ui/streams and /ui/consumers: those on this server, or with `account` and `stream` those of one stream. */

import { millisOf } from '../../base/nanos.ts';
import type { Consumer } from '../../jetstream/consumer/consumer.ts';
import type { Stream } from '../../jetstream/local/stream.ts';
import { clusterOf } from '../../jetstream/meta/cluster-of.ts';
import type { Query } from '../query.ts';
import type { Dashboard } from './dashboard.ts';
import type { ConsumerRow, Rate, StreamRow } from './documents.ts';
import { type ListRules, listPage } from './list-page.ts';

/** Of the subjects and sources of a stream. */
const listedMax = 32;

export function buildStreams(from: Dashboard, query: Query) {
  const rules: ListRules<Stream, StreamRow> = {
    keys: {
      name: ({ name }) => name,
      msgs: ({ store }) => store.state().msgs,
      bytes: ({ store }) => store.state().bytes,
      rate: (stream) => storeRate(from, stream),
      consumers: ({ consumers }) => [...consumers.listed()].length,
      lag: (stream) => largestLag(from, stream),
    },
    textOf: ({ account, name, config }) =>
      [account.name, name, ...(config.subjects ?? [])].join('\n'),
    rowOf: (stream) => streamRow(from, stream),
  };
  return listPage(streamsOf(from, query), rules, query);
}

export function buildConsumers(from: Dashboard, query: Query) {
  const { backlogs, context } = from;
  const nowMs = context.clock.nowMs();
  const rules: ListRules<Consumer, ConsumerRow> = {
    keys: {
      name: ({ name }) => name,
      stream: ({ stream }) => stream.name,
      lag: (consumer) => backlogs.lagOf(consumer),
      behind: (consumer) => nowMs - (backlogs.sinceMsOf(consumer) ?? nowMs),
      unacked: ({ state }) => state.sentCount,
      redelivered: ({ state }) => state.redeliveries.size,
      rate: (consumer) => deliveryRate(from, consumer),
    },
    textOf: ({ account, stream, name }) => `${account.name}\n${stream.name}\n${name}`,
    rowOf: (consumer) => consumerRow(from, consumer),
  };
  return listPage(consumersOf(streamsOf(from, query)), rules, query);
}

function* streamsOf({ context }: Dashboard, query: Query): Generator<Stream> {
  const js = context.jetstream?.();
  const name = query.text('stream');
  if (name === '')
    for (const account of js?.accounts.values() ?? []) yield* account.streams.values();
  const named = js?.account(query.text('account'))?.streams.get(name);
  if (named !== undefined) yield named;
}

function* consumersOf(streams: Iterable<Stream>): Generator<Consumer> {
  for (const { consumers } of streams) yield* consumers.listed();
}

const storeRate = ({ rates }: Dashboard, stream: Stream): Rate =>
  rates.in.of(stream, stream.store.state().lastSequence);

const deliveryRate = ({ rates }: Dashboard, consumer: Consumer): Rate =>
  rates.out.of(consumer, consumer.state.deliveredConsumer);

function largestLag({ backlogs }: Dashboard, { consumers }: Stream): number {
  return [...consumers.listed()].reduce((most, one) => Math.max(most, backlogs.lagOf(one) ?? 0), 0);
}

function streamRow(from: Dashboard, stream: Stream): StreamRow {
  const { account, name, config, mirror } = stream;
  const cluster = clusterOf(account.js);
  const assignment = cluster?.meta.applied.stream(account.name, name);
  const { msgs, bytes, firstSequence, lastSequence, lastTimeHi, lastTimeLo } = stream.store.state();
  const upstreams = mirror ? [mirror.info()] : stream.sources.infos().slice(0, listedMax);
  return {
    account: account.name,
    name,
    msgs,
    bytes,
    firstSequence,
    lastSequence,
    subjects: config.subjects?.slice(0, listedMax) ?? [],
    storage: config.storage,
    retention: config.retention,
    maxBytes: Number(config.max_bytes),
    lastMs: msgs > 0 ? millisOf(lastTimeHi, lastTimeLo) : undefined,
    rate: storeRate(from, stream),
    consumers: [...stream.consumers.listed()].length,
    lag: largestLag(from, stream),
    upstreams: upstreams.map((one) => ({
      name: one.name,
      lag: one.lag,
      error: one.error?.description,
    })),
    group: assignment && cluster?.peers.clusterInfo(assignment),
  };
}

function consumerRow(from: Dashboard, consumer: Consumer): ConsumerRow {
  const info = consumer.info();
  const rate = deliveryRate(from, consumer);
  return {
    account: consumer.account.name,
    stream: info.stream_name,
    name: info.name,
    state: stateOf(consumer, Boolean(info.push_bound || info.num_waiting || rate)),
    lag: from.backlogs.lagOf(consumer),
    unacked: info.num_ack_pending,
    redelivered: info.num_redelivered,
    rate,
    behindSinceMs: from.backlogs.sinceMsOf(consumer),
    group: info.cluster,
  };
}

function stateOf({ isPaused, isLeader }: Consumer, isUsed: boolean): ConsumerRow['state'] {
  if (isPaused) return 'paused';
  if (!isLeader) return 'follower';
  return isUsed ? 'active' : 'idle';
}
