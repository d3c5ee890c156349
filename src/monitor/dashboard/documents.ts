/**
 * What the server and its page (src/dashboard) exchange below /ui/. Both import this file, so it imports only types.
 * Times are milliseconds since 1970 by the server's clock, rates are per second.
 */

import type { Finding, Severity } from '../findings/finding.ts';
import type { Group } from '../survey/facts.ts';
import type { ConsumerRow, LoadRow, MoveRow, Rate, ServerRow, StreamRow } from '../survey/rows.ts';

export type { Rate };

export const samplesMax = 900;
export const rowsPerPage = 50;

export const seriesNames = [
  'timeMs',
  'inMsgs',
  'outMsgs',
  'inBytes',
  'outBytes',
  'connections',
  'slowConsumers',
  'memoryBytes',
  'cpuPercent',
  'loopDelayMs',
  'diskSyncs',
  'inClientMsgs',
  'outClientMsgs',
  'inClientBytes',
  'outClientBytes',
] as const;
export type SeriesName = (typeof seriesNames)[number];
/** One second: `slowConsumers` are the new ones, `loopDelayMs` is the longest. */
export type Sample = Record<SeriesName, number>;

export interface Status {
  id: string;
  name: string;
  cluster: string;
  version: string;
  startMs: number;
  nowMs: number;
  /** Its users see the whole cluster. */
  systemAccount: string | undefined;
  connections: number;
  /** With those of the server itself and of other servers. */
  subscriptions: number;
  clientSubscriptions: number;
  jetstream: { streams: number; consumers: number; store: Usage; memory: Usage } | undefined;
  websocket: { port: number; advertise: string; tls: boolean } | undefined;
  /** With `dashboard_login`: the page connects to /ui/socket. */
  ownSocket: { asksLogin: boolean } | undefined;
  /** Their load in the last second. */
  threads: ThreadRow[];
  samples: Sample[];
  /** As the argument `after`, it leaves out the samples that were told. */
  cursor: string;
}

/** Of a stream, `lag` is the largest of its consumers. Null: only the consumer's leader knows it. */
export interface TrailPoint {
  timeMs: number;
  rate: number;
  lag: number | null;
  unacked: number;
}

export interface ThreadRow {
  name: string;
  busyPercent: number;
  /** Only I/O workers have it. */
  connections: number | undefined;
}

export interface Usage {
  used: number;
  max: number;
}

export interface ListPage<Row> {
  total: number;
  offset: number;
  rows: Row[];
}

export interface ConnectionRow {
  /** As in /connz?auth=1. */
  info: {
    cid: number;
    kind: string;
    type: string | undefined;
    ip: string;
    port: number;
    stop: string | undefined;
    reason: string | undefined;
    rtt: string;
    uptime: string;
    idle: string;
    pending_bytes: number;
    in_msgs: number;
    out_msgs: number;
    in_bytes: number;
    out_bytes: number;
    subscriptions: number;
    name: string | undefined;
    lang: string | undefined;
    version: string | undefined;
    tls_version: string | undefined;
    mqtt_client: string | undefined;
  };
  user: string;
  account: string;
  rttMs: number;
  inRate: Rate;
  outRate: Rate;
}

export interface SubscriptionRow {
  subject: string;
  queue: string;
  msgs: number;
  rate: Rate;
}

export interface ListenerRow extends SubscriptionRow {
  account: string;
  /** Client, Stream, Router, … */
  kind: string;
  name: string;
  /** Of a client. */
  cid: number | undefined;
}

/** An account or a token, with the sums of all subscriptions at and below it. */
export interface SubjectRow {
  name: string;
  subscriptions: number;
  msgs: number;
  rate: Rate;
  hasChildren: boolean;
}

export interface Findings extends ListPage<Finding> {
  /** Of all, whichever were asked for. Undefined: the first survey is not ready. */
  status: 'ok' | Severity | undefined;
  /** The cluster has other servers, and the survey is of this one only. */
  isPartial: boolean;
  /** Those of the survey. */
  streams: number | undefined;
  consumers: number | undefined;
}

/** A client that gets messages of a consumer. With `cid` 0 only the server is known behind which it is. */
export interface ReceiverRow {
  server: string;
  cid: number;
  name: string;
  address: string;
}

/** All connections to one other server, or to one other cluster. */
export interface LinkRow {
  kind: 'route' | 'gateway' | 'leaf node' | 'hub';
  name: string;
  address: string;
  /** 0: it is known, and not connected. */
  connections: number;
  rttMs: number;
  pendingBytes: number;
  inRate: Rate;
  outRate: Rate;
}

export interface Consumers extends ListPage<ConsumerRow> {
  /** Those that match the search, and that `hide_mqtt` has left out. */
  hidden: number;
}

export interface Links extends ListPage<LinkRow> {
  meta: Group | undefined;
}

/** These have the whole cluster when a user of the system account asks for them on `dashboardSubject`. */
export const surveyedNames = [
  'findings',
  'servers',
  'loads',
  'moves',
  'streams',
  'consumers',
  'receivers',
] as const;
export type SurveyedName = (typeof surveyedNames)[number];

export const dashboardSubject = (serverId: string): string =>
  `$SYS.REQ.SERVER.${serverId}.DASHBOARD`;

/** By their path below /ui/. */
export interface Documents {
  status: Status;
  connections: ListPage<ConnectionRow>;
  subscriptions: ListPage<SubscriptionRow>;
  listeners: ListPage<ListenerRow>;
  subjects: ListPage<SubjectRow>;
  findings: Findings;
  servers: ListPage<ServerRow>;
  loads: ListPage<LoadRow>;
  moves: ListPage<MoveRow>;
  receivers: ListPage<ReceiverRow>;
  streams: ListPage<StreamRow>;
  consumers: Consumers;
  links: Links;
  /** What this server has recorded of one stream or consumer, oldest first. */
  trail: { points: TrailPoint[] };
}
