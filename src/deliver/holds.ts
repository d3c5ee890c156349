/**
 * Hot: what the publish path and JetStream see of the holds (cluster/holds/), in which messages wait while a stream or consumer
 * changes its leader. Budget: two tests of a field for a message while nothing is held.
 *
 * A message is held only by the server at which it enters the cluster. A request waits there as a whole. A published message goes
 * on to core subscribers at once, with a mark that keeps it out of the stream. Its copy follows later, with a mark that admits it
 * only there. So no receiver has to know when a hold began or ended. Between servers, a mark is the name of a queue group that
 * nobody can subscribe with, and it counts only on routes and gateways.
 *
 * A hub holds for a cluster of leaf nodes in the same way. Its marks keep a message from that whole cluster, and admit the copy only there.
 */
import { nameHash } from '../base/name-hash.ts';
import { type Connection, connectionKinds } from '../connection/connection.ts';
import { markQueuePrefix, type Subscription } from '../subject/subscription.ts';
import type { InboundMsg } from '../wire/inbound-msg.ts';
import type { Passage } from './forward.ts';

/** What is to wait. All subjects are wire subjects. */
export interface HoldOrder {
  readonly key: string;
  /** The Raft group. Only a hold that a server begins by itself has it. */
  readonly group?: string;
  /** For the log. */
  readonly label: string;
  /** It is empty for the meta group, whose requests come from all accounts. */
  readonly account: string;
  /** The subjects of a stream. */
  readonly stored: readonly string[];
  /** Requests in the account, as `subject` or `subject queue`. */
  readonly requests: readonly string[];
  /** Requests that the account sends to the system account. */
  readonly api: readonly string[];
  /** Requests that servers send each other in the system account. */
  readonly system: readonly string[];
  /** The next leader may be in another cluster, so the servers of all clusters hold. */
  readonly isWide: boolean;
  /** At a hub: the leader is in this cluster of leaf nodes. All subjects are then in `stored`. */
  readonly leafCluster?: string;
}

/** Clients that publish to a stream are to be paused for `brakeMs`. An order without subjects ends that early. */
export interface BrakeOrder extends Pick<HoldOrder, 'key' | 'account'> {
  readonly subjects: readonly string[];
  /** Messages are about to be dropped, so clients that publish little are paused too, and for any time. */
  readonly isUrgent?: boolean;
}

export const brakeMs = 300;

export interface HoldCounts {
  held: number;
  /** Requests that were given up. */
  refused: number;
  /** Messages without a reply subject that were given up. */
  dropped: number;
}

/** What a slow server has sent on these routes is on its way and will arrive, so it is worth waiting for up to `ms`. */
export interface Patience {
  readonly routes: readonly Connection[];
  readonly ms: number;
}

export interface TripOutcome {
  /** The routes of `Patience` whose servers are still sending, and have not responded. Each has the round trip that is still open. */
  readonly slow: ReadonlyMap<Connection, Promise<unknown>>;
  readonly hasResponse: boolean;
}

export interface FlushOutcome extends TripOutcome {
  /** The routes that have missed their time for a round trip, now or earlier, and have not responded since. */
  readonly overdue: readonly Connection[];
  /** All routes are overdue. */
  readonly isCutOff: boolean;
}

export interface Holds {
  readonly isActive: boolean;
  readonly counts: Readonly<HoldCounts>;
  /** Returns `taken` if nobody else is to get the message now, and otherwise the marks with which it travels on. */
  intercept(passage: Passage): 'taken' | readonly string[];
  /** Call it when this server, or another one of the cluster, turns out to run JetStream. */
  listen(): void;
  /** Resolves when the servers hold, or have had their time. `distant` counts those of other clusters that will confirm it. */
  holdEverywhere(order: HoldOrder, distant: number): Promise<void>;
  holdHere(order: HoldOrder): void;
  /** Calls `withdraw` while the hubs hold, and resolves when no other server sends here what it has withdrawn. */
  withdrawInterest(orders: readonly HoldOrder[], withdraw: () => void): Promise<void>;
  brakeElsewhere(order: BrakeOrder): void;
  /** Resolves when the other servers have what this one has sent over its routes, and it has what they had sent until then. */
  flush(patience?: Patience): Promise<FlushOutcome>;
  /** The same for these routes alone. It does not wait for silent servers. */
  probe(patience: Patience): Promise<TripOutcome>;
  /** Counts as dropped what still arrives for the stream on the slow and overdue routes while `isStored` returns false. */
  countLate(order: HoldOrder, outcome: FlushOutcome, isStored: () => boolean): void;
  /** This server has begun to serve what the key names. */
  onServing(key: string): void;
  /** A hold for this stream lasts no longer than a request may wait. */
  onStreamDeleted(key: string): void;
  /** Resolves when no message waits here, or after the time limit of a hold. */
  whenEmpty(): Promise<void>;
  /** Resolves when no message that this server has published itself waits here for another stream than that of `key`. */
  whenOwnPassed(key: string, withinMs: number): Promise<void>;
}

/** Names a stream or consumer, or without them the meta group. */
export function holdKey(domain: string, account = '', stream = '', consumer = ''): string {
  return nameHash(JSON.stringify([domain, account, stream, consumer]));
}

export const heldMark = (key: string): string => `${markQueuePrefix}HELD.${key}!`;
/** `leader` is the hash of the name of the server that is to store the message. */
export const releasedMark = (key: string, leader: string): string =>
  `${markQueuePrefix}RELEASED.${key}.${leader}!`;
export const noMarks: readonly string[] = [];

/** These marks count only on the routes of a hub. */
export const leafMarkPrefix = `${markQueuePrefix}LEAF.`;
export const onlyForPrefix = `${leafMarkPrefix}ONLY.`;
export const notForMark = (cluster: string): string => `${leafMarkPrefix}NOT.${nameHash(cluster)}!`;
export const onlyForMark = (cluster: string): string => `${onlyForPrefix}${nameHash(cluster)}!`;

/** Whether a message with these marks may go to another server for this subscription. Plain ones are left to the last server. */
export function marksAdmit(marks: readonly string[], sub: Subscription): boolean {
  if (!marks.some((mark) => mark.startsWith(leafMarkPrefix))) return true;
  const { kind, link } = sub.owner as Connection;
  const isLeaf = kind === connectionKinds.leaf;
  if (!isLeaf && sub.queue === '') return true;
  const isOnly = marks[0]!.startsWith(onlyForPrefix);
  if (isLeaf ? link!.spoke : !sub.leaf) return !isOnly;
  const cluster = isLeaf ? link!.remoteCluster : sub.origin;
  // A route does not say which leaf node an imported subscription is from.
  if (!isLeaf && cluster === '') return isOnly;
  return isOnly ? marks[0] === onlyForMark(cluster) : !marks.includes(notForMark(cluster));
}

/** Marks are the last queue groups of a line, and one blank follows them. */
export function mayBeMarked({ buffer, queuesStart, queuesEnd }: InboundMsg): boolean {
  return queuesEnd > queuesStart && buffer[queuesEnd - 2] === 0x21;
}

/** The keys of streams, by the sinks with which they subscribe. */
export const streamSinks = new WeakMap<object, string>();

export function isHeldFor(sink: object | null, marks: readonly string[]): boolean {
  const key = sink === null ? undefined : streamSinks.get(sink);
  return key !== undefined && marks.includes(heldMark(key));
}
