/** Servers, streams and consumers as a survey has put them together. The page imports this file, so it imports only types. */
import type { FindingKind } from '../findings/finding.ts';
import type { AssetFacts, ConsumerFacts, StreamFacts } from './facts.ts';

/** Per second; undefined until it was looked at twice. */
export type Rate = number | undefined;

export interface ServerRow {
  name: string;
  /** `missing`: it is there, and its report is not. `unasked`: the survey is of this server only. */
  state: 'examined' | 'offline' | 'missing' | 'unasked';
  /** The reason for the states `offline` and `missing`. */
  reason: string;
  version: string;
  /** It has `durability: replicated` in force. */
  confirmsEarly: boolean;
  startMs: number;
  connections: number;
  /** Those that it leads. */
  streams: number;
  consumers: number;
  /** Those that nobody serves, and that have a copy on it. */
  downStreams: number;
  downConsumers: number;
  /** Of streams, with those that it leads. */
  replicas: number;
  /** Messages a second, weighed as the balancer does. */
  load: number;
  /** The share of the time since the last survey for which its main thread was busy. */
  busyShare: number | undefined;
}

/** An examined server with JetStream. */
export interface LoadRow extends Pick<ServerRow, 'name' | 'replicas' | 'load' | 'busyShare'> {
  /** The load of the busiest server. */
  loadMax: number;
  store: { used: number; max: number } | undefined;
  memory: { used: number; max: number } | undefined;
  isDraining: boolean;
}

/** A stream, or a consumer on its own, whose servers are changing. */
export interface MoveRow {
  account: string;
  stream: string;
  /** Empty for a stream. */
  consumer: string;
  /** The servers that lose their replica. */
  from: string[];
  /** The servers that get a new replica. If there are none, the servers that keep theirs. */
  to: string[];
  phase: 'copying' | 'finishing' | 'cancelling';
  /** The size of the stream. */
  bytes: number | undefined;
  beganMs: number;
}

export interface AssetRow extends AssetFacts {
  /** The server that reported these facts. Empty if none did, and only the configuration is known. */
  server: string;
  /** `offline`: all that have a copy are lost. `missing`: no report has it. */
  presence: 'reported' | 'offline' | 'missing';
  /** The servers that have a copy, and those of them that are lost. */
  holders: string[];
  lostHolders: string[];
  /** When the facts were taken, by the clock of `server`. */
  reportedMs: number;
  rate: Rate;
  /** The kind of the first finding about it. */
  finding: FindingKind | undefined;
}

export interface StreamRow extends StreamFacts, AssetRow {
  consumers: number;
  /** The lag of the consumer that is furthest behind. */
  lag: number;
}

export interface ConsumerRow extends ConsumerFacts, AssetRow {
  /** In documents: the client id of the MQTT device that listens to it on this server. */
  device?: string | undefined;
}
