/** What streams, consumers and their parts see of the JetStream of their server (local/jetstream.ts). */
import type { Committer } from '../../store/committer.ts';
import type { JetStreamHost } from './jetstream-host.ts';
import type { Upstreams } from './upstreams.ts';

export interface JetStreamContext {
  readonly host: JetStreamHost;
  readonly committer: Committer;
  /** Empty: none. */
  readonly domain: string;
  /** A meta group decides which streams and consumers there are. */
  readonly isClustered: boolean;
  readonly upstreams: Upstreams;
  /** The first members of an event. */
  typed(type: string): { type: string; id: string; timestamp: string };
  /** Logs the same text only once in a while. */
  warnOfLimits(text: string, level?: 'warn' | 'error'): void;
}
