/**
 * How many subscriptions of clients there are for a subject: `$SYS.DEBUG.SUBSCRIBERS`, whose body is a subject and
 * perhaps a queue, and `$SYS.REQ.ACCOUNT.NSUBS`, with which servers ask each other. Leaf nodes that dialled this
 * server count with theirs.
 */

import type { Account } from '../account/account.ts';
import { utf8FromLatin1 } from '../base/go-json.ts';
import { decodeGoStruct, GoDecodeError } from '../base/go-json-decode.ts';
import { type Connection, connectionKinds } from '../connection/connection.ts';
import { inTurns, type Pieces, workTurns } from '../platform/work-turns.ts';
import { isSubsetMatch } from '../subject/match.ts';
import { roles, type Subscription } from '../subject/subscription.ts';
import { isLiteral, wireSubject } from '../subject/tokens.ts';
import type { EventPublisher } from './event-publisher.ts';
import { countStruct } from './request-options.ts';
import type { Request } from './responder.ts';
import type { ServerInbox } from './server-inbox.ts';

/** Other servers may take so long. */
const patienceMs = 500;
/** Counts of wildcards that are under way in one large account. A request beyond that gets no answer. */
export const countingMax = 256;
const lookedPerPiece = 1024;
const askedSubject = '$SYS.REQ.ACCOUNT.NSUBS';

/** Wire subject and queue; '' counts members of every queue and plain subscriptions. */
export function* countSubscribers(
  account: Account,
  subject: string,
  queue: string,
): Pieces<number> {
  const counts = (sub: Subscription): boolean =>
    isClients(sub) && (queue === '' || sub.queue === queue);
  if (!isLiteral(subject)) {
    let [count, looked] = [0, 0];
    for (const piece of account.sublist.pieces()) {
      count += piece.filter((sub) => counts(sub) && isSubsetMatch(sub.subject, subject)).length;
      looked += piece.length;
      if (looked < lookedPerPiece) continue;
      looked = 0;
      yield;
    }
    return count;
  }
  const { plain, groups, remotes } = account.sublist.matchString(subject);
  const lists = groups.flatMap((group) => [group.members.subs, group.remotes]);
  const subs = [plain.subs, remotes, ...lists].flat();
  return subs.reduce((sum, sub) => sum + (counts(sub) ? sub.weight : 0), 0);
}

function isClients(sub: Subscription): boolean {
  if (sub.role === roles.client) return true;
  if (sub.role !== roles.remote) return false;
  const { kind, link } = sub.owner as Connection;
  return kind === connectionKinds.leaf && link?.spoke === false;
}

export class SubscriberRequests {
  private readonly publisher: EventPublisher;
  private readonly inbox: ServerInbox;
  private readonly counting = new Map<Account, number>();

  constructor(publisher: EventPublisher, inbox: ServerInbox) {
    this.publisher = publisher;
    this.inbox = inbox;
  }

  /** From a client of this server: the sum over all servers. */
  processSubscribers({ reply, payload }: Request, from: Connection | undefined): void {
    if (from?.kind !== connectionKinds.client || reply === '') return;
    const { account } = from;
    const [subject = '', queue = ''] = payload.latin1Slice().trim().split(' ');
    this.count(account, subject, queue, (count) => {
      const { servers } = account.remote;
      if (servers === 0 || this.inbox.full) this.answer(reply, count);
      else this.askOthers({ acc: account.name, subject, queue }, { count, servers, reply });
    });
  }

  private count(
    account: Account,
    subject: string,
    queue: string,
    onCount: (count: number) => void,
  ): void {
    const { counting } = this;
    const open = counting.get(account) ?? 0;
    if (open >= countingMax) return;
    const turns = workTurns(this.publisher.host.scheduler).of(account.name);
    const counted = inTurns(turns, countSubscribers(account, subject, queue));
    if (typeof counted === 'number') {
      onCount(counted);
      return;
    }
    counting.set(account, open + 1);
    void counted.then((count) => {
      const left = counting.get(account)! - 1;
      if (left === 0) counting.delete(account);
      else counting.set(account, left);
      onCount(count);
    });
  }

  private askOthers(
    { acc, subject, queue }: { acc: string; subject: string; queue: string },
    { count, servers, reply }: { count: number; servers: number; reply: string },
  ): void {
    let [sum, silent] = [count, servers];
    const done = (): void => {
      timer.clear();
      this.inbox.end(inbox);
      this.answer(reply, sum);
    };
    const timer = this.publisher.host.timers.after(patienceMs, done);
    const inbox = this.inbox.begin((answer) => {
      const more = Number(answer.latin1Slice());
      if (Number.isSafeInteger(more)) sum += more;
      if (--silent === 0) done();
    });
    const question = {
      acc,
      subject: utf8FromLatin1(subject),
      // Go has the queue as bytes, which JSON carries in base64.
      queue: queue === '' ? undefined : Buffer.from(queue, 'latin1').toString('base64'),
    };
    this.publisher.ask(askedSubject, inbox, question);
  }

  /** From another server. Nobody answers for an account without connections: none is expected. */
  processCount({ reply, payload }: Request): void {
    if (reply === '' || this.inbox.owns(reply)) return;
    if (payload.length === 0) {
      this.publisher.host.logger.error('SYSTEM - request requires a body');
      return;
    }
    try {
      const asked = decodeGoStruct(payload, countStruct);
      const account = this.publisher.host.account(asked.text('acc'));
      if (account === undefined || account.connections.size === 0) return;
      const queue = Buffer.from(asked.text('queue'), 'base64').latin1Slice();
      this.count(account, wireSubject(asked.text('subject')), queue, (count) =>
        this.answer(reply, count),
      );
    } catch (error) {
      if (!(error instanceof GoDecodeError)) throw error;
      const what = 'Error unmarshalling account nsubs request message';
      this.publisher.host.logger.error(`SYSTEM - ${what}: ${utf8FromLatin1(error.message)}`);
    }
  }

  private answer(reply: string, count: number): void {
    this.publisher.publishBytes(reply, Buffer.from(String(count)));
  }
}
