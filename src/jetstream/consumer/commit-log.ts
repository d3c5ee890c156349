/**
 * How the changes that the leader of a consumer decides become its committed state: through the store of this server
 * (local-commit-log.ts), or through a Raft group (replication/consumer/raft-commit-log.ts). The leader does not know which.
 */

import type { NumberedReply } from '../../deliver/numbered-reply.ts';
import type { Shown } from '../../deliver/stored-delivery.ts';
import type { StoredMsg } from '../../store/stored-msg.ts';
import type { WaitingRequest } from './leader/wait-queue.ts';
import type { DeliveryState } from './state/delivery-state.ts';

export interface CommitLog {
  /** What the leader works with: the committed state itself, or a copy that is ahead of it. */
  readonly state: DeliveryState;
  readonly outlet: Outlet;
  /** Too much waits to be committed; the consumer is signalled when that has changed. */
  readonly isFull: boolean;
  /** Asked before a delivery. Its group sleeps, and too many others are waking up, so the leader gets a signal later. */
  awaitsTurn?(): boolean;
  /** One message is acknowledged. `reply`, unless empty, is answered when that is committed. */
  ack(sequence: number, reply: string): void;
  /** The same of a message and all before it. */
  ackAll(sequence: number, delivery: number, reply: string): void;
  /** A message that needs no acknowledgement went out, and its stream waits to remove it. */
  ackByDelivery(sequence: number): void;
  /** The consumer is to begin at `first` with this count of resets, which `begin` brings about. Resolves when that is committed. */
  reset(first: number, resets: number, begin: () => void): Promise<void>;
  /** The newest consumer sequence went to this message. */
  onNumbered(sequence: number, deliveries: number, timeMs: number): void;
  /** These are no longer pending. `done` runs, perhaps at once, when nothing that is sent from then on can outlive that in a crash. */
  commitFinished(sequences: readonly number[], done: (error?: Error) => void): void;
  /** Resolves when all changes so far are committed. */
  settled(): Promise<void>;
  /** Resolves when the delivery of this message and its new time are committed. */
  commitProgress(sequence: number): Promise<void>;
  /** Sends a status, behind the messages that wait to be committed. */
  sendStatus(to: string, header: Buffer): void;
  /** A pull request begins or ends to wait. */
  onWaiting?(reply: string, by: 1 | -1): void;
  /** A client has sent this pull request. */
  readonly onRequest: ((request: WaitingRequest) => void) | undefined;
  /** The leader has nothing more to do for now. */
  onIdle?(): void;
  /** The filters or `max_deliver` may be others from now on. */
  onSettings?(): void;
}

/** Where messages leave; see `StoredDelivery`. */
export interface Outlet {
  readonly hasBackPressure: boolean;
  deliver(to: string, msg: StoredMsg, reply: NumberedReply, shown: Shown | undefined): number;
}

/** How long a consumer waits for a receiver that has much unsent, in milliseconds. */
export const backPressureMs = 2;
