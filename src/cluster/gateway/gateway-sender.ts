/**
 * Hot where there are gateways: which other clusters get a message, and replies that come back to this one. Rules of
 * nats-server's sendMsgToGateways and handleGatewayReply.
 *
 * - Clusters are asked in the order of their round-trip time. If a queue group has no members in this cluster, the
 *   first cluster with members gets the message.
 * - A request whose requester has just subscribed to the reply subject names this server in that subject
 *   (deliver/reply-way.ts). The reply is then sent directly to this server, even if our subscriptions are not known
 *   there yet, and continues from here as if it had been published here.
 */
import type { Account } from '../../account/account.ts';
import { type Connection, connectionKinds } from '../../connection/connection.ts';
import type { Beyond, Deliverer } from '../../deliver/deliver.ts';
import type { Passage } from '../../deliver/forward.ts';
import { isMarkedForeign, onlyOnward } from '../../deliver/internal-gate.ts';
import {
  hideReplyWay,
  leadsBack,
  wayHashLength,
  wayLength,
  wayPrefix,
} from '../../deliver/reply-way.ts';
import type { MatchResult } from '../../subject/match-result.ts';
import { roles, Subscription } from '../../subject/subscription.ts';
import type { InboundMsg } from '../../wire/inbound-msg.ts';
import { revealSubject } from '../reveal-subject.ts';
import type { InterestBeyond } from './interest-beyond.ts';
import type { OutboundGateway } from './outbound-gateway.ts';
import type { RecentInterest } from './recent-interest.ts';

const { leaf: leafKind, gateway: gatewayKind } = connectionKinds;
const noQueues: readonly string[] = [];
const clusterAt = wayPrefix.length;
const serverAt = clusterAt + wayHashLength + 1;

export interface SenderParts {
  readonly deliverer: Deliverer;
  readonly beyond: InterestBeyond;
  readonly recent: RecentInterest;
  /** Of this cluster, and of this server. */
  readonly clusterHash: string;
  readonly serverHash: string;
  /** To the member of this cluster with that hash, for an account. */
  readonly memberBy: (serverHash: string, accountName: string) => Connection | undefined;
}

export class GatewaySender implements Beyond {
  private readonly parts: SenderParts;
  /** The way back to this server. */
  private readonly way: string;
  /** The nearest first. */
  outbound: OutboundGateway[] = [];

  constructor(parts: SenderParts) {
    this.parts = parts;
    this.way = `${wayPrefix}${parts.clusterHash}.${parts.serverHash}.`;
  }

  send(passage: Passage, served: readonly string[]): boolean {
    const { outbound, parts } = this;
    const { account, msg } = passage;
    const apart = msg.toEnd > msg.toStart;
    const start = apart ? msg.toStart : msg.subjectStart;
    const end = apart ? msg.toEnd : msg.subjectEnd;
    if (outbound.length === 0 || start === end) return false;
    if (leadsBack(msg.buffer, start, end)) return this.sendBack(passage, start);
    const matched = parts.beyond.match(account.name, msg.buffer, start, end);
    const subject = (): string => msg.buffer.latin1Slice(start, end);
    let taken = served;
    let way: string | undefined;
    let sent = false;
    for (const { interest, way: to } of outbound) {
      const queues = this.queuesOf(to.owner, matched, taken, passage);
      const plain = interest.wantsPlain(account.name, matched, subject);
      if (!plain && queues.length === 0) continue;
      if (queues.length > 0) taken = [...taken, ...queues];
      way ??= this.wayFor(account, msg);
      if (parts.deliverer.sendTo(passage, to, queues, way)) sent = true;
    }
    return sent;
  }

  wants({ name }: Account, subject: string, queue = ''): boolean {
    const matched = this.parts.beyond.match(
      name,
      Buffer.from(subject, 'latin1'),
      0,
      subject.length,
    );
    if (queue !== '') return matched?.groups.some((group) => group.name === queue) === true;
    return this.outbound.some(({ interest }) => interest.wantsPlain(name, matched, () => subject));
  }

  /** Groups with members there that nobody nearer serves. */
  private queuesOf(
    to: object,
    matched: MatchResult | undefined,
    served: readonly string[],
    { from, msg }: Passage,
  ): readonly string[] {
    if (matched === undefined || matched.groups.length === 0) return noQueues;
    // A leaf node has chosen the groups; another one may have served the rest.
    const isChosen = from?.kind === leafKind && !this.parts.deliverer.throughService;
    const chosen = isChosen ? msg.chosenQueues() : undefined;
    const done = new Set(served);
    return matched.groups
      .filter(({ remotes }) => remotes.some(({ owner }) => owner === to))
      .map(({ name }) => name)
      .filter((name) => !done.has(name) && chosen?.has(name) !== false);
  }

  private wayFor(account: Account, msg: InboundMsg): string {
    if (!msg.hasReply || msg.replyWay > 0) return '';
    return this.parts.recent.covers(account, msg) ? this.way : '';
  }

  /** To the cluster that the subject names, whatever it wants. */
  private sendBack(passage: Passage, start: number): boolean {
    const { buffer } = passage.msg;
    const hash = buffer.latin1Slice(start + clusterAt, start + clusterAt + wayHashLength);
    const gateway = this.outbound.find(({ cluster }) => cluster.hash === hash);
    if (gateway === undefined) return false;
    return this.parts.deliverer.sendTo(passage, gateway.way, noQueues);
  }

  // ---- answers that come back ----

  receive(from: Connection, account: Account, msg: InboundMsg): boolean {
    const { buffer, subjectStart: start, subjectEnd } = msg;
    if (from.kind === leafKind || !leadsBack(buffer, start, subjectEnd)) return false;
    const { clusterHash, serverHash } = this.parts;
    if (hashAt(buffer, start + clusterAt) !== clusterHash) return true;
    const server = hashAt(buffer, start + serverAt);
    const away =
      from.kind === gatewayKind && server !== serverHash && !isForKnownConsumer(account, msg);
    const member = away ? this.parts.memberBy(server, account.name) : undefined;
    if (member === undefined) this.takeIn(from, account, msg);
    else this.passOn(from, member, account, msg);
    return true;
  }

  /** To the server of this cluster that asked. */
  private passOn(from: Connection, member: Connection, account: Account, msg: InboundMsg): void {
    const matched = account.sublist.matchUncached(msg.buffer, msg.subjectStart, msg.subjectEnd);
    const to = new Subscription(member, '', '', '');
    const foreign = isMarkedForeign(msg) ? onlyOnward : undefined;
    this.parts.deliverer.sendTo({ from, account, matched, msg, origin: '', foreign }, to, noQueues);
    account.sublist.release(matched);
  }

  /** It goes on as if somebody here had published it. */
  private takeIn(from: Connection, account: Account, msg: InboundMsg): void {
    const { deliverer } = this.parts;
    msg.subjectStart += wayLength;
    const { sublist } = account;
    const matched = sublist.matchUncached(msg.buffer, msg.subjectStart, msg.subjectEnd);
    hideReplyWay(msg);
    revealSubject(msg);
    const link = from.link!;
    link.messageReturns = true;
    deliverer.deliver(from, account, matched, msg);
    link.messageReturns = false;
    sublist.release(matched);
  }
}

/**
 * An acknowledgement needs no detour through the server that has delivered its message, because every server knows the way to the
 * consumer. That server may be stopping, and would then lose it.
 */
function isForKnownConsumer(
  { sublist }: Account,
  { buffer, subjectStart, subjectEnd }: InboundMsg,
): boolean {
  const start = subjectStart + wayLength;
  if (buffer[start] !== 0x24) return false;
  const isOfConsumer = ({ subject, role }: Subscription): boolean =>
    role !== roles.service && /^\$JS\.(ACK|FC)\.[^*>]/.test(subject);
  const matched = sublist.matchUncached(buffer, start, subjectEnd);
  const isKnown = matched.remotes.some(isOfConsumer) || matched.plain.subs.some(isOfConsumer);
  sublist.release(matched);
  return isKnown;
}

function hashAt(buffer: Buffer, at: number): string {
  return buffer.latin1Slice(at, at + wayHashLength);
}
