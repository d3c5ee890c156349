/**
 * Hot: messages for other servers: over which connections a message goes, and which member of a queue group gets it
 * when the members are on several servers. Rules of nats-server's processMsgResults. Budget: no allocation without
 * queue groups. Guarded by the bench rows of clusters. The lines are written by encode-forwarded.ts.
 *
 * - A message that came over a route goes to no other route (one hop), and only to leaf nodes that dialled us.
 * - A message from a leaf node's cluster does not go back there, whichever way it came. But after it has crossed into
 *   another account, it counts as new there.
 * - Each connection gets a message once, with the names of the queue groups that it must serve.
 * - All members of a queue group in the cluster have the same chance. Members behind a leaf node get a message only if
 *   there are no others. The exception is a direct get, which a replica on the client's own server answers.
 */
import type { Account } from '../account/account.ts';
import { type Connection, connectionKinds } from '../connection/connection.ts';
import type { Random } from '../platform/clock.ts';
import type { MatchResult, Members, QueueMatch } from '../subject/match-result.ts';
import { type Subscription, scopes } from '../subject/subscription.ts';
import { systemQueue } from '../subject/validate.ts';
import type { InboundMsg } from '../wire/inbound-msg.ts';
import { marksAdmit } from './holds.ts';
import type { ForeignReach } from './internal-gate.ts';
import { wayPrefix } from './reply-way.ts';

const { route: routeKind, gateway: gatewayKind, leaf: leafKind } = connectionKinds;
const serviceReply = Buffer.from('_R_.', 'latin1');

/** A message on its way through an account. */
export interface Passage {
  readonly from: Connection | null;
  readonly account: Account;
  readonly matched: MatchResult;
  readonly msg: InboundMsg;
  /** The leaf node's cluster that it comes from; empty for others. */
  readonly origin: string;
  /** It came from another account, as a request or the answer to one. */
  readonly imported?: boolean;
  /** A reply that has crossed the border back to the account of the requester, who may be anywhere. */
  readonly returns?: boolean;
  /** Of a message that the gate has found foreign. */
  readonly foreign?: ForeignReach | undefined;
  /** See holds.ts. */
  readonly marks?: readonly string[];
}

/** Hands messages over; implemented by the publish path. */
export interface Courier {
  /** To a member of this server; false when it cannot take it. */
  deliverToMember(passage: Passage, members: Members, at: number): boolean;
  /**
   * To another server, for its plain subscribers and these groups. `way` goes before the reply subject (see
   * reply-way.ts).
   */
  sendTo(passage: Passage, sub: Subscription, queues: readonly string[], way?: string): boolean;
}

export class Forwarder {
  private readonly random: Random;
  private readonly courier: Courier;
  private fanOut = 0;

  constructor(random: Random, courier: Courier) {
    this.random = random;
    this.courier = courier;
  }

  /** Serves a group. True: a member here has it; a subscription: it goes to that server. */
  serve(passage: Passage, group: QueueMatch): true | Subscription | null {
    if (passage.from === null || passage.from.kind !== routeKind) {
      return this.serveAnywhere(passage, group);
    }
    const { members } = group;
    const here = members.subs.length;
    const first = here > 1 ? this.random.below(here) : 0;
    for (let i = 0; i < here; i++) {
      if (this.courier.deliverToMember(passage, members, (first + i) % here)) return true;
    }
    return this.fallback(passage, group);
  }

  /**
   * Another server chose this one, and nobody here takes it (any more). Where plain subscribers have the message
   * from that server, or from its own connection to the hub, it may not go again for the group's sake.
   */
  private fallback(passage: Passage, group: QueueMatch): Subscription | null {
    let pick: Subscription | null = null;
    let weights = 0;
    for (const sub of group.remotes) {
      const { kind } = sub.owner as Connection;
      if ((kind === leafKind && isEcho(passage, sub)) || isBarred(passage, sub)) continue;
      const isWanted = passage.matched.remotes.some(({ owner }) => owner === sub.owner);
      if (isWanted && !mayGo(passage, sub)) continue;
      if (pick === null || ((pick.owner as Connection).kind === routeKind && kind === leafKind)) {
        pick = sub;
        weights = sub.weight;
      } else if (kind === leafKind) {
        weights += sub.weight;
        if (this.random.below(weights) < sub.weight) pick = sub;
      }
    }
    return pick;
  }

  private serveAnywhere(passage: Passage, group: QueueMatch): true | Subscription | null {
    const { remotes, members } = group;
    const { from, origin } = passage;
    const size = remotes.length + members.subs.length;
    let pick: Subscription | null = null;
    const isGet = group.name === systemQueue && from?.link === null;
    const near = isGet ? members.subs.findIndex(isNearFirst) : -1;
    const first =
      near < 0 ? this.weightedStart(remotes, members.subs.length) : remotes.length + near;
    for (let i = 0; i < size; i++) {
      const at = (first + i) % size;
      if (at >= remotes.length) {
        if (this.courier.deliverToMember(passage, members, at - remotes.length)) return true;
        continue;
      }
      const sub = remotes[at]!;
      const { kind } = sub.owner as Connection;
      if (kind === routeKind && from?.link?.spoke === true) continue;
      if (passage.foreign?.goesTo(sub) === false || isBarred(passage, sub)) continue;
      if (kind === routeKind && !sub.leaf) return sub;
      const back = kind === leafKind ? isEcho(passage, sub) : isOf(sub, origin);
      if (pick === null && !back) pick = sub;
    }
    return pick;
  }

  /** Each member of the group begins with the same chance, wherever it is. */
  private weightedStart(remotes: readonly Subscription[], here: number): number {
    let total = here;
    for (const sub of remotes) total += sub.weight;
    if (total <= 1) return 0;
    let at = this.random.below(total);
    for (let i = 0; i < remotes.length; i++) {
      if (at < remotes[i]!.weight) return i;
      at -= remotes[i]!.weight;
    }
    return remotes.length + at;
  }

  /**
   * Sends the message over every link that has plain interest or was picked for a group. Returns over how
   * many it went.
   */
  forward(passage: Passage, chosen: readonly Subscription[]): number {
    const fanOut = ++this.fanOut;
    const { courier } = this;
    const picks = chosen.some(hasFilter)
      ? chosen.filter((sub) => !isDenied(sub, passage.msg))
      : chosen;
    let count = 0;
    for (const sub of passage.matched.remotes) {
      const link = (sub.owner as Connection).link!;
      if (link.reached === fanOut || !mayGo(passage, sub)) continue;
      link.reached = fanOut;
      if (courier.sendTo(passage, sub, queuesOver(sub.owner, picks))) count++;
    }
    for (const sub of picks) {
      const link = (sub.owner as Connection).link!;
      if (link.reached === fanOut) continue;
      link.reached = fanOut;
      if (courier.sendTo(passage, sub, queuesOver(sub.owner, picks))) count++;
    }
    return count;
  }

  /** An answer whose subject names the way back to another cluster. */
  forwardBack(passage: Passage): boolean {
    let sent = false;
    for (const sub of passage.matched.remotes) {
      if (leadsBeyond(sub) && mayGo(passage, sub)) {
        sent = this.courier.sendTo(passage, sub, noQueues) || sent;
      }
    }
    return sent;
  }
}

const noQueues: readonly string[] = [];

const hasFilter = ({ filter }: Subscription): boolean => filter !== null;

const isNearFirst = ({ scope }: Subscription): boolean => scope === scopes.nearFirst;

/** Leaf nodes tell so where other clusters are beyond them. */
function leadsBeyond({ owner, subject }: Subscription): boolean {
  return (owner as Connection).kind === leafKind && subject.startsWith(wayPrefix);
}

function queuesOver(to: object, picks: readonly Subscription[]): readonly string[] {
  if (picks.length === 0) return noQueues;
  if (picks.length === 1) return picks[0]!.owner === to ? [picks[0]!.queue] : noQueues;
  return picks.filter((sub) => sub.owner === to).map((sub) => sub.queue);
}

/** The cluster of the leaf node that a message comes from, directly or by a route. */
export function originOf(from: Connection | null, throughService: boolean): string {
  const link = from?.link;
  if (!link || throughService) return '';
  return from?.kind === leafKind ? link.remoteCluster : link.messageOrigin;
}

/** Its owner may not get this message. */
export function isDenied({ filter, imported }: Subscription, msg: InboundMsg): boolean {
  if (filter === null) return false;
  if (imported !== null) return filter.denies(imported.localSubject(msg.destination()));
  const { buffer, subjectStart, subjectEnd, toStart, toEnd } = msg;
  if (toEnd > toStart) return filter.deniesBytes(buffer, toStart, toEnd);
  return filter.deniesBytes(buffer, subjectStart, subjectEnd);
}

/** `sub` is that of the leaf node that it comes from, or one of the same cluster. */
function isEcho({ from, origin, imported }: Passage, sub: Subscription): boolean {
  if (sub.owner === from) return true;
  const to = (sub.owner as Connection).link!;
  if (sub.imported === null && imported !== true) {
    return origin !== '' && to.remoteCluster === origin;
  }
  // Back to the hub that it came from: with imports at both ends it would go in circles.
  const link = from?.link;
  if (from?.kind !== leafKind || !link?.spoke || !to.spoke) return false;
  return (
    link.remoteCluster === '' || to.remoteCluster === '' || link.remoteCluster === to.remoteCluster
  );
}

function isOf(sub: Subscription, origin: string): boolean {
  return origin !== '' && sub.origin === origin;
}

function isBarred({ marks }: Passage, sub: Subscription): boolean {
  return marks !== undefined && marks.length > 0 && !marksAdmit(marks, sub);
}

function mayGo(passage: Passage, sub: Subscription): boolean {
  const { from, msg } = passage;
  const to = sub.owner as Connection;
  if (to.kind === gatewayKind || passage.foreign?.goesTo(sub) === false) return false;
  if (to.kind === routeKind) {
    if (from === null || from.link === null) return true;
    if (from.kind === routeKind) return from.link.messageReturns || passage.returns === true;
    return from.link.messageReturns || !from.link.spoke;
  }
  if (isEcho(passage, sub) || isBarred(passage, sub)) return false;
  if (from === null || from.kind !== routeKind || !to.link!.spoke) return true;
  // Each server of a cluster has its own way to the hub; but only this one knows where the answer to its request goes.
  return passage.returns === true || isServiceReply(msg);
}

function isServiceReply({ buffer, subjectStart: at, subjectEnd }: InboundMsg): boolean {
  if (subjectEnd - at < serviceReply.length) return false;
  return serviceReply.equals(buffer.subarray(at, at + serviceReply.length));
}
