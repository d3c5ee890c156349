/** What consumers know of a cluster. Its code is loaded only by servers that are in one. */
import type { InternalClient, InternalHandler } from '../../deliver/internal-client.ts';
import type { Subscription } from '../../subject/subscription.ts';
import type { ConsumerConfig } from '../config/consumer-config.ts';
import type { GroupMembership } from '../context/membership.ts';
import type { StreamContext } from '../stream/stream-context.ts';
import type { WaitingRequest } from './leader/wait-queue.ts';

interface Member {
  readonly stream: StreamContext;
  readonly name: string;
  readonly replica: GroupMembership | undefined;
}

export interface NewConsumer {
  readonly stream: StreamContext;
  readonly config: ConsumerConfig;
  readonly createdNs: bigint;
}

export interface ConsumerCluster {
  /** Every consumer that the stream has anywhere is open here. Asked for each message. */
  knowsAll(stream: StreamContext): boolean;
  /** When the stream was created in the cluster. Files that were restored into it are older. 0: unknown. */
  createdNs?(stream: StreamContext): bigint;
  /** Resolves when the stream's replica on this server is recent enough for a new consumer to choose its start. */
  streamCaughtUp(consumer: NewConsumer): Promise<void>;
  /** When another consumer was created under its name, if one was. */
  replacedMs?(consumer: NewConsumer & Pick<Member, 'name'>): number | undefined;
  /** On its leader, again and again while nobody uses it. */
  onUnused(consumer: Pick<Member, 'stream' | 'name'>): void;
}

/** Stands in for the assignment and the store of a reader, and tells other servers of its state (meta/readers/). */
export interface ReaderKeeper<Consumer = never> {
  /** Sets the state of a reader that is continued, or that continues a list of keys. Returns undefined for any other. */
  begin(consumer: Consumer): Promise<void> | undefined;
  /** See `ConsumerContext.subscribe`. */
  subscribe(client: InternalClient, subject: string, handler: InternalHandler): Subscription;
  /** Hot. */
  onChanged(): void;
  onRequest(request: WaitingRequest): void;
  onStopped(deleted: boolean): void;
}

/** This server's replica of the stream does not reach so far. */
export function isAheadOfReplica({ replica, store }: StreamContext, sequence: number): boolean {
  return replica !== undefined && sequence > store.state().lastSequence;
}

/** A member whose replica of the stream is being filled or has a fault leaves the lead to one that has the messages. */
export function abstainWhileLacking({ replica, stream }: Member): void {
  void replica?.group.abstain('lacksMessages', stream.replica?.rights.leads === false);
}
