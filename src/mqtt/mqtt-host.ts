import type { Account } from '../account/account.ts';
import type { ConnectionHost } from '../connection/connection-host.ts';
import type { Deliverer } from '../deliver/deliver.ts';
import type { Stream } from '../jetstream/local/stream.ts';
import { deviceTimeoutSeconds, isAlone } from '../options/baseline-options.ts';
import type { Options } from '../options/types.ts';
import type { Clock, Scheduler } from '../platform/clock.ts';

/**
 * The services that MQTT needs from its server. JetStream is not among them: it is reached by messages, wherever
 * it runs.
 */
export interface MqttHost extends ConnectionHost {
  readonly deliverer: Deliverer;
  readonly scheduler: Scheduler;
  /** For times that are stored or that other servers read: in a JetStream cluster it shows the cluster's time. */
  readonly expiryClock: Clock;
  readonly serverHash: string;
  readonly lameDuck: boolean;
  /** This server and those that it has routes to. */
  readonly clusterSize: number;
  /** The ids of the servers that it has routes to. */
  readonly peerIds: ReadonlySet<string>;
  /** The accounts for which this server has a stream of that name. */
  accountsWithStream(name: string): Account[];
}

/** For what no request can tell: the capacity of the store, and the ids in a duplicate window. */
export type LocalStream = Pick<Stream, 'account' | 'config' | 'ingest' | 'store'>;
/** Undefined unless this server has a copy of that stream of the account. */
export type LocalStreams = (name: string) => LocalStream | undefined;

/** A stream takes subjects of 65,535 bytes, and MQTT's have a prefix there. */
export const storedSubjectBytesMax = 65_500;

/** The longest subject that a topic may become: other servers close a link with a much longer line. */
export function subjectBytesMax(options: Options): number {
  return isAlone(options) ? Number.POSITIVE_INFINITY : 4 * options.maxControlLine;
}

export const maxAckPending = ({ mqtt }: Options): number => mqtt.maxAckPending || 1024;
export const ackWaitNs = ({ mqtt }: Options): number => Number(mqtt.ackWaitNs) || 30e9;
export const apiTimeoutMs = ({ mqtt }: Options): number =>
  Number(mqtt.jsApiTimeoutNs) / 1e6 || 5000;

/** Without the option, it applies only while the store is nearly full; see session/queue-limit.ts. */
export const maxQueuedMessages = ({ mqtt }: Options): number =>
  mqtt.maxQueuedMessages < 0 ? Number.POSITIVE_INFINITY : mqtt.maxQueuedMessages || 100_000;

/** Whether the standard applies to this client where nats-server departs from it. */
export const isStrict = ({ mqtt }: Options, v5: boolean): boolean => mqtt.strict ?? v5;

export function connectTimeoutMs({ mqtt, inConfig, authTimeoutSeconds }: Options): number {
  const general = inConfig.AuthTimeout === true ? authTimeoutSeconds : deviceTimeoutSeconds;
  return (mqtt.authTimeoutSeconds || general) * 1000;
}

/** Runs `action` when the delivery in progress is over, and its consumer has noted it. */
export function afterDelivery(action: () => void): void {
  void Promise.resolve().then(action);
}
