/** /jsz: JetStream with its accounts, streams and consumers, as much of it as is asked for. */

import type { JsonList } from '../base/go-json.ts';
import { goQuote } from '../base/go-quote.ts';
import { jsonList } from '../base/json-pieces.ts';
import { omitEmpty } from '../base/omit-empty.ts';
import { rfc3339 } from '../base/rfc3339.ts';
import type { StreamConfig } from '../jetstream/config/stream-config.ts';
import type { Consumer } from '../jetstream/consumer/consumer.ts';
import type { ConsumerInfo } from '../jetstream/consumer/consumer-info.ts';
import type { JetStream } from '../jetstream/local/jetstream.ts';
import type { JsAccount } from '../jetstream/local/js-account.ts';
import type { Stream } from '../jetstream/local/stream.ts';
import { type StreamStateInfo, streamState } from '../jetstream/local/stream-info.ts';
import { clusterOf } from '../jetstream/meta/cluster-of.ts';
import type { StreamSourceInfo } from '../jetstream/sourcing/source-info.ts';
import type { MonitorContext } from './context.ts';
import {
  accountStats,
  type JetStreamStats,
  jetStreamConfig,
  jetStreamLimits,
  jetStreamStats,
  jetStreamTotals,
} from './jetstream-numbers.ts';
import { BadArgumentError } from './query.ts';
import { timeText } from './time-text.ts';

export interface JszOptions {
  readonly account: string;
  readonly accounts: boolean;
  readonly streams: boolean;
  readonly consumers: boolean;
  readonly directConsumers: boolean;
  readonly config: boolean;
  readonly leaderOnly: boolean;
  readonly offset: number;
  readonly limit: number;
  readonly raft: boolean;
  readonly streamLeaderOnly: boolean;
}

interface StreamDetail {
  name: string;
  created: string;
  cluster: object | undefined;
  config: StreamConfig | undefined;
  state: StreamStateInfo;
  /** Of ConsumerInfo. */
  consumer_detail: JsonList | undefined;
  direct_consumer_detail: JsonList | undefined;
  mirror: StreamSourceInfo | undefined;
  sources: StreamSourceInfo[] | undefined;
  stream_raft_group: string | undefined;
  consumer_raft_groups: object[] | undefined;
}

interface AccountDetail extends JetStreamStats {
  name: string;
  id: string;
  /** Of StreamDetail. */
  stream_detail: JsonList | undefined;
}

/** A single server leads itself, and one without JetStream nothing. */
export function isMetaLeader(js: JetStream | undefined): boolean {
  return js !== undefined && (clusterOf(js)?.meta.leads ?? true);
}

export const notLeader = 'filtered response: not leader';

/** Throws BadArgumentError. */
export function buildJsz(context: MonitorContext, options: JszOptions): object {
  const js = context.jetstream?.();
  if (options.leaderOnly && !isMetaLeader(js)) throw new BadArgumentError(notLeader);
  return js === undefined ? disabledDocument(context) : enabledDocument(context, js, options);
}

function disabledDocument(context: MonitorContext): object {
  return {
    memory: 0,
    storage: 0,
    reserved_memory: 0,
    reserved_storage: 0,
    accounts: 0,
    ha_assets: 0,
    api: { level: 0, total: 0, errors: 0 },
    server_id: context.info().server_id,
    now: timeText(context.clock.nowMs()),
    disabled: true,
    config: { max_memory: 0, max_storage: 0 },
    streams: 0,
    consumers: 0,
    messages: 0,
    bytes: 0,
    total: 0,
  };
}

function enabledDocument(context: MonitorContext, js: JetStream, options: JszOptions): object {
  const totals = jetStreamTotals(js);
  const accounts = chosenAccounts(js, options);
  return {
    ...jetStreamStats(js),
    server_id: context.info().server_id,
    now: timeText(context.clock.nowMs()),
    config: jetStreamConfig(js),
    limits: jetStreamLimits(js),
    streams: totals.streams,
    streams_leader: options.raft ? omitEmpty(totals.streamsLed) : undefined,
    consumers: totals.consumers,
    consumers_leader: options.raft ? omitEmpty(totals.consumersLed) : undefined,
    messages: totals.messages,
    bytes: totals.bytes,
    meta_cluster: clusterOf(js)?.peers.status.buildMeta(),
    account_details: jsonList(accounts, (account) => accountDetail(account, options)),
    total: js.accounts.size,
  };
}

const accountsMax = 1024;

/** The one that is named, else a page of all by name when accounts or streams are asked for. */
function chosenAccounts(js: JetStream, options: JszOptions): JsAccount[] {
  const { account: name, limit } = options;
  const named = js.account(name);
  if (named !== undefined) return [named];
  const wanted = options.accounts || ((options.streams || options.consumers) && name === '');
  if (!wanted) return [];
  const all = [...js.accounts.values()];
  if (limit < 0) return all;
  all.sort((a, b) => (a.name < b.name ? -1 : 1));
  const offset = Math.max(0, options.offset);
  return all.slice(offset, offset + (limit === 0 ? accountsMax : limit));
}

function accountDetail(account: JsAccount, options: JszOptions): AccountDetail {
  const withStreams = options.streams || options.consumers;
  const all = withStreams ? [...account.streams.values()] : [];
  const streams = options.streamLeaderOnly ? all.filter(({ leads }) => leads) : all;
  const { spec } = account.account;
  return {
    name: spec?.nameTag || account.name,
    id: account.name,
    ...accountStats(account),
    stream_detail: jsonList(streams, (stream) => streamDetail(stream, options)),
  };
}

/** The account that a system request names. Throws BadArgumentError. */
export function jszOfAccount(context: MonitorContext, options: JszOptions): object {
  const js = context.jetstream?.();
  if (js === undefined) throw new BadArgumentError('jetstream not enabled');
  const shown = goQuote(options.account);
  if (context.account(options.account) === undefined) {
    throw new BadArgumentError(`account ${shown} not found`);
  }
  const account = js.account(options.account);
  if (account === undefined) throw new BadArgumentError(`account ${shown} not jetstream enabled`);
  // Consumers are told with streams only.
  return accountDetail(account, { ...options, consumers: options.consumers && options.streams });
}

function streamDetail(stream: Stream, options: JszOptions): StreamDetail {
  const { config, consumers, account } = stream;
  const { host } = account;
  const cluster = clusterOf(account.js);
  const assignment = cluster?.meta.applied.stream(account.name, stream.name);
  const direct = options.directConsumers ? [...consumers].filter((one) => one.config.direct) : [];
  return {
    name: stream.name,
    created: rfc3339(stream.createdNs),
    cluster: cluster
      ? assignment && cluster.peers.clusterInfo(assignment)
      : { leader: host.serverName },
    config: options.config ? (assignment?.config ?? config) : undefined,
    state: streamState(stream),
    consumer_detail: consumerDetails([...consumers.listed()], options),
    direct_consumer_detail: consumerDetails(direct, options),
    mirror: stream.mirror?.info(),
    sources: omitEmpty(stream.sources.infos()),
    stream_raft_group: options.raft ? assignment?.group.name : undefined,
    consumer_raft_groups:
      options.raft && options.consumers ? omitEmpty(consumerGroups(stream)) : undefined,
  };
}

function consumerGroups({ account, name: stream, consumers }: Stream): object[] {
  return [...(clusterOf(account.js)?.meta.applied.consumers(account.name, stream) ?? [])]
    .filter(({ name }) => consumers.get(name) !== undefined)
    .map(({ name, group }) => ({ name, raft_group: group.name }));
}

function consumerDetails(consumers: Consumer[], options: JszOptions): JsonList | undefined {
  if (!options.consumers) return undefined;
  return jsonList(consumers, (consumer) => withoutConfig(consumer.info(), options));
}

function withoutConfig(info: ConsumerInfo, options: JszOptions): object {
  return options.config ? info : { ...info, config: undefined };
}
