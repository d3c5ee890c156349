/**
 * The subscriptions of one client: SUB and UNSUB with everything that may refuse them, and what a
 * reload takes away. The Connection holds the table by sid, the account's sublist does the matching.
 */
import type { StreamImport } from '../account/imports.ts';
import { addShadows, removeShadows } from '../account/shadow-subscriptions.ts';
import { clientMaySubscribe } from '../auth/permissions.ts';
import { goQuote } from '../base/go-quote.ts';
import type { Connection } from '../connection/connection.ts';
import { leaveInTurns } from '../subject/leave-in-turns.ts';
import { InvalidSubjectError } from '../subject/sublist.ts';
import { Subscription, type SubscriptionFilter } from '../subject/subscription.ts';
import { parseSize } from '../wire/message-arguments.ts';
import { protocolErrors, quotedErrors } from '../wire/protocol-errors.ts';
import { quoteSubject } from './quote-subject.ts';
import { sidKey } from './sid-key.ts';

export class ClientSubscriptions {
  private readonly connection: Connection;

  constructor(connection: Connection) {
    this.connection = connection;
  }

  /** `subject [queue] sid`; false when that is not what the line has. */
  processSub(line: string): boolean {
    const args = splitArguments(line);
    if (args.length !== 2 && args.length !== 3) return false;
    const queue = args.length === 3 ? args[1]! : '';
    this.subscribe(args[0]!, queue, args[args.length - 1]!);
    return true;
  }

  private subscribe(subject: string, queue: string, sid: string): void {
    const { connection } = this;
    const { options } = connection.host;
    if (!clientMaySubscribe(connection.permissions, subject, queue)) {
      connection.sendErr(quotedErrors.subscribe(subject, queue));
      const group = queue === '' ? '' : ` Queue: ${quoteSubject(queue)},`;
      connection.logError(
        `Subscription Violation - Subject ${quoteSubject(subject)},${group} SID ${sid}`,
      );
      return;
    }
    if (options.maxSubTokens > 0 && subject.split('.').length > options.maxSubTokens) {
      connection.sendErr(`${quotedErrors.subscribe(subject, '')}, too many tokens`);
      connection.logError(
        `Subscription Violation Too Many Tokens - Subject ${quoteSubject(subject)}, SID ${sid}`,
      );
      return;
    }
    if (connection.maxSubs >= 0 && connection.subs.size >= connection.maxSubs) {
      connection.logError(protocolErrors.maxSubscriptions.text);
      connection.sendErr(protocolErrors.maxSubscriptions.text);
      return;
    }
    const key = sidKey(sid);
    // A sid in use stays what it is.
    if (
      !connection.subs.has(key) &&
      !this.insert(key, new Subscription(connection, subject, queue, sid))
    )
      return;
    if (connection.verbose) connection.sendOk();
  }

  private insert(key: string | number, sub: Subscription): boolean {
    const { connection } = this;
    const { account } = connection;
    try {
      account.sublist.insert(sub);
    } catch (error) {
      if (!(error instanceof InvalidSubjectError)) throw error;
      connection.sendErr(protocolErrors.invalidSubject.text);
      return false;
    }
    if (connection.permissions !== undefined)
      sub.filter = filterFor(connection, sub.subject, sub.queue);
    connection.subs.set(key, sub);
    if (account.streamImports.length === 0) return true;
    for (const shadow of addShadows(account, sub)) {
      const exporter = (shadow.imported as StreamImport).account.name;
      connection.logDebug(
        `Creating import subscription on ${quoteSubject(shadow.subject)} from account ${goQuote(exporter)}`,
      );
    }
    return true;
  }

  /** `sid [max]`; false when that is not what the line has. */
  processUnsub(line: string): boolean {
    const { connection } = this;
    const args = splitArguments(line);
    if (args.length !== 1 && args.length !== 2) return false;
    const max =
      args.length === 1 ? 0 : parseSize(Buffer.from(args[1]!, 'latin1'), 0, args[1]!.length);
    const sub = connection.subs.get(sidKey(args[0]!));
    if (sub !== undefined) {
      if (max > 0 && max > sub.delivered) sub.max = max;
      else this.unsubscribe(sub);
    }
    if (connection.verbose) connection.sendOk();
    return true;
  }

  /** Removes one subscription of this connection. */
  unsubscribe(sub: Subscription): void {
    const { connection } = this;
    if (connection.trace)
      connection.host.logger.trace(`${connection.label} - <-> [DELSUB ${sub.sid}]`);
    connection.subs.delete(sidKey(sub.sid));
    this.withdraw(sub);
  }

  /** Takes the interest out of the account, and out of those it imports from. */
  private withdraw(sub: Subscription, account = this.connection.account): void {
    sub.closed = true;
    account.sublist.remove(sub);
    if (sub.shadows !== null) removeShadows(sub);
    account.responses.onUnsubscribed(sub.subject);
  }

  /** Removes all of them: a close, or a second CONNECT. */
  dropAll(): void {
    const { account, closed, host, subs } = this.connection;
    if (subs.size === 0) return;
    const all = subs.takeAll();
    const withdraw = (sub: Subscription) => this.withdraw(sub, account);
    if (closed) void leaveInTurns(host.flushQueue.scheduler, all, withdraw, () => account.sublist);
    else for (const sub of all) withdraw(sub);
  }

  /** Renews the delivery filters; returns what may not stay, with the texts to send and log. */
  recheck(): { sub: Subscription; text: string; log: string }[] {
    const { connection } = this;
    const removed: { sub: Subscription; text: string; log: string }[] = [];
    for (const sub of connection.subs.values()) {
      const { subject, queue, sid } = sub;
      sub.useFilter(filterFor(connection, subject, queue));
      if (clientMaySubscribe(connection.permissions, subject, queue)) continue;
      const text = `${quotedErrors.subscribe(subject, queue)} (sid ${quoteSubject(sid)})`;
      const group = queue === '' ? '' : ` using queue ${quoteSubject(queue)}`;
      const who = connection.userName === '' ? 'N/A' : `User ${goQuote(connection.userName)}`;
      const log = `Removed sub ${quoteSubject(subject)}${group} (sid ${quoteSubject(sid)}) for ${who} - not authorized`;
      removed.push({ sub, text, log });
    }
    return removed;
  }
}

/** What a subscription must not receive, although it is allowed. */
export function filterFor(
  { permissions, guard }: Connection,
  subject: string,
  queue: string,
): SubscriptionFilter | null {
  const base = permissions?.denyFilterFor(subject, queue);
  return (guard === null ? base : guard.filterFor(subject, base)) ?? null;
}

/** Splits like nats-server: blanks, tabs, CR and LF separate, repeated ones count once. */
function splitArguments(text: string): string[] {
  const parts: string[] = [];
  let start = 0;
  for (let at = 0; at <= text.length; at++) {
    const code = at < text.length ? text.charCodeAt(at) : 0x20;
    if (code > 0x20 || (code !== 0x20 && code !== 0x09 && code !== 0x0d && code !== 0x0a)) continue;
    if (at > start) parts.push(text.slice(start, at));
    start = at + 1;
  }
  return parts;
}
