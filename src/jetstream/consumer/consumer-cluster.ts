/** What consumers know of a cluster. Its code is loaded only by servers that are in one. */
import type { NumberedReply } from '../../deliver/numbered-reply.ts';
import type { Shown } from '../../deliver/stored-delivery.ts';
import type { StoredMsg } from '../../store/stored-msg.ts';
import type { Stream } from '../local/stream.ts';
import type { Consumer } from './consumer.ts';

export interface ConsumerCluster {
  /** Every consumer that the stream has anywhere is open here. Asked for each message. */
  knowsAll(stream: Stream): boolean;
  /** On its leader, again and again while nobody uses it. */
  onUnused(consumer: Consumer): void;
}

/** Where messages leave; see `StoredDelivery`. */
export interface Outlet {
  readonly crowded: boolean;
  deliver(to: string, msg: StoredMsg, reply: NumberedReply, shown: Shown | undefined): number;
}

/** Of a consumer that leads a Raft group. */
export interface ConsumerLeadership {
  /** Too much waits for a quorum; the consumer is signalled when that has changed. */
  readonly isFull: boolean;
  /** Sends a status, behind the messages that wait for a quorum. */
  tell(to: string, header: Buffer): void;
  /** The state is done with a message. `reply`, unless empty, is answered when that is committed. */
  onDone(sequence: number, reply: string): void;
  /** A pull request begins or ends to wait; the group hears of it by `proposeWaiting`. */
  onWaiting(reply: string, by: 1 | -1): void;
  proposeWaiting(): void;
  /** Its filters or its `max_deliver` may be others from now on. */
  proposeSettings(): void;
  /** Resolves when all changes so far are committed. Rejects with LeadershipLost. */
  settled(): Promise<void>;
}

const lookMsMax = 50;
const caughtUpMsMax = 2000;

/** Waits for something that is worth a delay, but no failure. */
export async function waitBriefly(
  { account }: Stream,
  mostMs: number,
  isThere: () => boolean,
): Promise<void> {
  const { clock, timers } = account.js.host;
  const untilMs = clock.monotonicMs() + mostMs;
  for (let ms = 1; !isThere() && clock.monotonicMs() < untilMs; ms = Math.min(ms + 1, lookMsMax)) {
    await new Promise<void>((resolve) => timers.after(ms, resolve));
  }
}

/** Lets a follower apply what it has got: publishers may have heard already that it is stored. */
export function streamCaughtUp(stream: Stream): Promise<void> | undefined {
  const { replica } = stream;
  if (replica === undefined || stream.leads) return undefined;
  const { group } = replica;
  const { lastIndex } = group.core;
  const isThere = () => !group.isCurrent || replica.lacks > 0 || group.applied >= lastIndex;
  return waitBriefly(stream, caughtUpMsMax, isThere).then(() =>
    stream.account.js.committer.settled(),
  );
}

/** A member whose replica of the stream is being filled leaves the lead to one that has the messages. */
export function abstainWhileLacking({ replica, stream }: Consumer): void {
  void replica?.group.abstain('lacks messages', (stream.replica?.lacks ?? 0) > 0);
}
