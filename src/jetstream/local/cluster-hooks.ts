/** What the layers below replication/ ask of a cluster. Its code (meta/) is loaded only by servers that are in one. */

import type { Feature } from '../../base/features.ts';
import type { StreamConfig } from '../config/stream-config.ts';
import type { Consumer } from '../consumer/consumer.ts';
import type { ConsumerCluster } from '../consumer/consumer-cluster.ts';
import type { Requester } from '../context/requester.ts';
import type { StreamContext } from '../stream/stream-context.ts';
import type { StreamInfo } from './stream-info.ts';

export interface ClusterHooks extends ConsumerCluster {
  /** As assigned or proposed, to whatever servers. */
  streamConfig(account: string, stream: string): StreamConfig | undefined;
  streamConfigs(account: string): Iterable<StreamConfig>;
  /** Whether every member is known to have it. */
  allHave(feature: Feature): boolean;
  /** Does one of the filters overlap a subject of a stream other than `except`? */
  isSubjectTaken(account: string, filters: readonly string[], except: string | undefined): boolean;
  /** Adds what the assignments know: the group, and consumers on other servers. */
  completeInfo(stream: StreamContext, info: StreamInfo): StreamInfo;
  /** Mirrors that can answer for the stream, the nearest to the client first. */
  alternates(stream: StreamContext, client: Requester['client']): object[] | undefined;
  /** For a backup, on whatever servers. Rejects when one does not answer. */
  consumersOf(stream: StreamContext): Promise<BackedUpConsumer[]>;
  /** The account has got JetStream, or has lost it. */
  onAccountChange(name: string): void;
  /** Before the streams stop: nothing begins any more, and others lead. */
  stop(): Promise<void>;
  /** After they have stopped. */
  close(): Promise<void>;
}

export type BackedUpConsumer = Pick<Consumer, 'name' | 'config' | 'encodeState'>;
