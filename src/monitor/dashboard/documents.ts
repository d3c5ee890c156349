/**
 * What the server and its page (src/dashboard) exchange below /ui/. Both import this file, so it imports nothing.
 * Times are milliseconds since 1970 by the server's clock, rates are per second.
 */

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
  /** Why /healthz fails. */
  problems: string[];
  warnings: string[];
  connections: number;
  subscriptions: number;
  jetstream: { streams: number; consumers: number; store: Usage; memory: Usage } | undefined;
  websocket: { port: number; advertise: string; tls: boolean } | undefined;
  /** With `dashboard_login`: the page connects to /ui/socket. */
  ownSocket: { asksLogin: boolean } | undefined;
  samples: Sample[];
  /** As the argument `after`, it leaves out the samples that were told. */
  cursor: string;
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

/** Undefined until it was looked at twice. */
export type Rate = number | undefined;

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

/** A Raft group as this server sees it; only a leader knows how far the others are. */
export interface Group {
  leader?: string | undefined;
  replicas?:
    | { name: string; current: boolean; offline: boolean | undefined; lag: number | undefined }[]
    | undefined;
}

export interface StreamRow {
  account: string;
  name: string;
  subjects: readonly string[];
  storage: string;
  retention: string;
  msgs: number;
  bytes: number;
  maxBytes: number;
  firstSequence: number;
  lastSequence: number;
  lastMs: number | undefined;
  rate: Rate;
  consumers: number;
  /** Of the consumer that is furthest behind. */
  lag: number;
  upstreams: { name: string; lag: number; error: string | undefined }[];
  group: Group | undefined;
}

export interface ConsumerRow {
  account: string;
  stream: string;
  name: string;
  state: 'paused' | 'active' | 'idle' | 'follower';
  /** Messages that it has not delivered yet; undefined until a follower has counted them. */
  lag: number | undefined;
  unacked: number;
  redelivered: number;
  rate: Rate;
  /** When the oldest message was stored that is undelivered or unacknowledged. */
  behindSinceMs: number | undefined;
  group: Group | undefined;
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

export interface Links extends ListPage<LinkRow> {
  meta: Group | undefined;
}

/** By their path below /ui/. */
export interface Documents {
  status: Status;
  connections: ListPage<ConnectionRow>;
  subscriptions: ListPage<SubscriptionRow>;
  listeners: ListPage<ListenerRow>;
  subjects: ListPage<SubjectRow>;
  streams: ListPage<StreamRow>;
  consumers: ListPage<ConsumerRow>;
  links: Links;
}
