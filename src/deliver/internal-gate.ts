/**
 * Hot: applies the table of internal subjects to every message before it is delivered, whichever way it came: from another
 * server, over the border of an account, or from this server itself. Budget: a look at two bytes of its subjects for an ordinary message.
 *
 * What is refused is dropped, and its connection stays: a leaf node that is a nats-server passes on what its clients publish.
 *
 * The subjects of MQTT sessions do not say to which JetStream they belong. So what a leaf node that is no member sends there is
 * _foreign_: it travels on, for other leaf nodes may share their sessions, and each server on the way decides whether it is for
 * its own streams and devices too. Between servers it names `foreignQueue` among its queue groups. Every version and every kind of
 * connection carries such a name, and no receiver sees it.
 */
import type { Account } from '../account/account.ts';
import { goQuote } from '../base/go-quote.ts';
import { type Connection, connectionKinds } from '../connection/connection.ts';
import { beginnings, findInternal, isClosed, mayBe } from '../subject/find-internal.ts';
import { type InternalSubject, marks } from '../subject/internal-subjects.ts';
import type { Subscription } from '../subject/subscription.ts';
import type { InboundMsg } from '../wire/inbound-msg.ts';

/** What the server knows of the other end of a leaf node connection. */
export interface LeafTrust {
  /** The server with this id is behind a leaf node connection, and shares the system account and the JetStream domain. */
  isMember(serverId: string): boolean;
  /** A leaf node may be using the same MQTT sessions as this server. */
  sharesSessions(account: Account): boolean;
  /** The JetStream that this server runs has the stream of sessions, here or on another member. */
  storesSessions(account: Account): boolean;
}

export type Admission = 'admitted' | 'foreign' | 'refused';

/** Where a foreign message may go. */
export interface ForeignReach {
  /** To subscribers, streams and imports on this server. */
  readonly isForHere: boolean;
  /** `sub` is that of another server. */
  goesTo(sub: Subscription): boolean;
}

export const foreignQueue = '$TNATSD.FOREIGN';

const everywhere: ForeignReach = { isForHere: true, goesTo: () => true };
export const onlyOnward: ForeignReach = { isForHere: false, goesTo: () => true };

type Row = InternalSubject | undefined;

const dot = 0x2e;
const membersMark = marks.members.charCodeAt(0);
const lostMark = marks.lost.charCodeAt(0);

export class InternalGate {
  /** Wired by the composition root. */
  trust: LeafTrust = {
    isMember: () => false,
    sharesSessions: () => true,
    storesSessions: () => false,
  };
  /** The message that a Raft group of this server is sending. */
  ofRaft: InboundMsg | null = null;
  /** A member stays one while it is connected, also after it has announced that it will stop. */
  private readonly members = new WeakSet<Connection>();
  private readonly logged = new WeakSet<Connection>();
  /** A member that is a nats-server or an older tnatsd would store it. One with leaf nodes takes as much from those. */
  private readonly onlyToLeafNodes: ForeignReach = {
    isForHere: false,
    goesTo: (sub) => sub.leaf && !this.isMember(sub.owner as Connection),
  };

  /** `from` is null for a message of this server. It may take marks out of the subjects of `msg`. */
  check(from: Connection | null, account: Account, msg: InboundMsg): Admission {
    if (from?.link === null) return this.judge(from, account, msg);
    const { view, subjectStart, toStart, toEnd, replyStart, replyEnd } = msg;
    const mayBeForeign = from?.kind === connectionKinds.leaf || msg.queuesEnd > msg.queuesStart;
    const concern = mayBeForeign ? mayBe.internal : mayBe.closedToMembers;
    let found =
      toEnd > toStart
        ? beginnings[view.getUint16(toStart)]!
        : beginnings[view.getUint16(subjectStart)]! & concern;
    if (from !== null && replyEnd > replyStart)
      found |= beginnings[view.getUint16(replyStart)]! & concern;
    return found === 0 ? 'admitted' : this.judge(from, account, msg);
  }

  private judge(from: Connection | null, account: Account, msg: InboundMsg): Admission {
    if (from === null) return admittedIf(this.admitsOwn(msg));
    const admission = isOperator(from, account) ? 'admitted' : this.checkFrom(from, msg);
    if (admission === 'refused') this.log(from, msg);
    return admission;
  }

  reachOfForeign(account: Account): ForeignReach {
    if (this.trust.sharesSessions(account)) return everywhere;
    return this.trust.storesSessions(account) ? this.onlyToLeafNodes : onlyOnward;
  }

  private admitsOwn(msg: InboundMsg): boolean {
    if (msg === this.ofRaft) return true;
    const to = destinationRow(msg);
    return to?.senders !== 'raft' && isPossible(to, msg);
  }

  private checkFrom(from: Connection, msg: InboundMsg): Admission {
    const to = destinationRow(msg);
    if (from.link === null) return admittedIf(!isClosed(to));
    if (!isPossible(to, msg)) return 'refused';
    const reply = findInternal(msg.buffer, msg.replyStart, msg.replyEnd);
    if (from.kind === connectionKinds.leaf && reply?.takesRequests === true) return 'refused';
    if (!isClosed(to) && !isClosed(reply)) return 'admitted';
    const isOfSessions = to?.senders === 'sessionSharers' || reply?.senders === 'sessionSharers';
    if (from.kind !== connectionKinds.leaf || this.isMember(from)) {
      if (!keepsRaftApart(to, reply, msg)) return 'refused';
      return isOfSessions && isMarkedForeign(msg) ? 'foreign' : 'admitted';
    }
    if (!isOpenToLeaf(to) || !isOpenToLeaf(reply)) return 'refused';
    if (to?.losesMark === true) takeMark(msg.buffer, msg.subjectStart, msg.subjectEnd);
    if (reply?.losesMark === true) takeMark(msg.buffer, msg.replyStart, msg.replyEnd);
    return isOfSessions ? 'foreign' : 'admitted';
  }

  private isMember(leaf: Connection): boolean {
    if (this.members.has(leaf)) return true;
    if (!this.trust.isMember(leaf.link!.remoteId)) return false;
    this.members.add(leaf);
    return true;
  }

  private log(from: Connection, msg: InboundMsg): void {
    if (this.logged.has(from)) return;
    this.logged.add(from);
    const [to, reply] = [msg.destination(), msg.reply()].map((subject) =>
      goQuote(Buffer.from(subject.slice(0, 200), 'latin1')),
    );
    from.logNotice(
      `Dropped a message to ${to} with the reply subject ${reply}, because this connection may not use an internal subject in this way. Further dropped messages are not logged`,
    );
  }
}

const admittedIf = (isAdmitted: boolean): Admission => (isAdmitted ? 'admitted' : 'refused');

function isOpenToLeaf(row: Row): boolean {
  return !isClosed(row) || row.senders === 'leafNodes' || row.senders === 'sessionSharers';
}

export function isMarkedForeign(msg: InboundMsg): boolean {
  return (msg.queueNames ?? msg.queues()).includes(foreignQueue);
}

/** Routes and gateways belong to no account. What others send into the system account was exported to them. */
function isOperator({ kind, account: own, host }: Connection, account: Account): boolean {
  const isOfAccount = kind === connectionKinds.client || kind === connectionKinds.leaf;
  return account === host.systemAccount || (isOfAccount && own === host.systemAccount);
}

function destinationRow({ buffer, subjectStart, subjectEnd, toStart, toEnd }: InboundMsg): Row {
  if (toEnd > toStart) return findInternal(buffer, toStart, toEnd);
  return findInternal(buffer, subjectStart, subjectEnd);
}

/** What holds for every sender. */
function isPossible(to: Row, { toStart, toEnd }: InboundMsg): boolean {
  if (to === undefined || to.senders === 'operators') return true;
  return to.senders !== 'nobody' && (toEnd === toStart || to.takesDeliveries === true);
}

/**
 * A nats-server lets its clients name Raft's subjects for replies, and republishes there. But Raft's own messages have no
 * headers, and only they ask for an answer on its subjects.
 */
function keepsRaftApart(to: Row, reply: Row, msg: InboundMsg): boolean {
  if (to?.senders !== 'raft') return reply?.senders !== 'raft';
  return msg.headerSize <= 0 && (!msg.hasReply || reply?.senders === 'raft');
}

/** In place, so that the servers behind this one get the subject without the mark, too. */
function takeMark(buffer: Buffer, start: number, end: number): void {
  let at = end;
  while (at > start && buffer[at - 1] !== dot) at--;
  if (at < end && buffer[at] === membersMark) buffer[at] = lostMark;
}
