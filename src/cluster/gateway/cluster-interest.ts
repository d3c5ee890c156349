/**
 * What another cluster subscribes to, as far as the gateway that dialled it knows. An account is in one of three
 * modes:
 *
 * - optimistic: everything is sent until the other side says `RS-` (nobody for this subject) or `A-` (nothing for the
 *   account); `RS+` and `A+` take that back. Queue groups are always announced. Servers before 2.9 begin with this
 *   mode.
 * - transitioning: the other side is announcing all subscriptions of the account. Subjects that were refused before
 *   stay so.
 * - interest-only: only messages with a subscription are sent. Newer servers (`gateway_iom`) are always in this mode.
 */

import { LargeMap } from '../../base/large-map.ts';
import type { Connection } from '../../connection/connection.ts';
import { leaveInTurns } from '../../subject/leave-in-turns.ts';
import { matchesSubject } from '../../subject/match.ts';
import type { MatchResult } from '../../subject/match-result.ts';
import { InvalidSubjectError } from '../../subject/sublist.ts';
import { roles, Subscription } from '../../subject/subscription.ts';
import { accountNameOf, type RemoteInterest } from './gateway-lines.ts';
import type { InterestBeyond } from './interest-beyond.ts';

export const interestModes = ['Optimistic', 'Transitioning', 'Interest-Only'] as const;
export type InterestMode = (typeof interestModes)[number];

/** Subjects that nobody there wants; what was told longest ago is sent, and refused, again. */
const unwantedMax = 10_000;

export interface AccountInterest {
  mode: InterestMode;
  /** Null when all interest is known. */
  unwanted: Set<string> | null;
  /** Queue groups among `subs`. */
  queues: number;
  readonly subs: LargeMap<string, Subscription>;
}

export class ClusterInterest {
  private readonly connection: Connection;
  private readonly beyond: InterestBeyond;
  /** Null: nothing at all is wanted for the account (`A-`). */
  readonly accounts = new Map<string, AccountInterest | null>();
  /** The other side tells all interest at once. */
  interestOnly = false;

  constructor(connection: Connection, beyond: InterestBeyond) {
    this.connection = connection;
    this.beyond = beyond;
  }

  // ---- what the other side tells ----

  /** RS+ */
  add({ accountName, subject, queue, key }: RemoteInterest): void {
    let account = this.accounts.get(accountName);
    if (!account) {
      // Optimistic, and nothing was refused.
      if (queue === '') return;
      account = this.open(accountName, 'Optimistic');
    }
    if (queue === '' && account.mode === 'Optimistic') {
      this.wantAgain(account, subject);
      return;
    }
    if (account.subs.has(key)) return;
    const sub = new Subscription(this.connection, subject, queue, key);
    sub.role = roles.remote;
    try {
      this.beyond.insert(accountName, sub);
    } catch (error) {
      if (!(error instanceof InvalidSubjectError)) throw error;
      return;
    }
    account.subs.set(key, sub);
    this.connection.subs.set(key, sub);
    if (queue !== '') account.queues++;
  }

  private wantAgain({ unwanted }: AccountInterest, subject: string): void {
    if (unwanted === null || unwanted.delete(subject)) return;
    for (const literal of unwanted) if (matchesSubject(subject, literal)) unwanted.delete(literal);
  }

  /** RS- */
  remove({ accountName, subject, queue, key }: RemoteInterest): void {
    let account = this.accounts.get(accountName);
    if (!account) {
      if (queue !== '') return;
      account = this.open(accountName, 'Optimistic');
    }
    if (queue === '' && account.mode === 'Optimistic') {
      account.unwanted?.add(subject);
      if (account.unwanted!.size > unwantedMax) {
        const [oldest] = account.unwanted!;
        account.unwanted!.delete(oldest!);
      }
      return;
    }
    const sub = account.subs.get(key);
    if (sub === undefined) return;
    account.subs.delete(key);
    this.connection.subs.delete(key);
    if (queue !== '') account.queues--;
    this.beyond.remove(accountName, sub);
  }

  /** A- */
  refuseAccount(name: string): void {
    const account = this.accounts.get(name);
    if (account && account.queues > 0) account.unwanted = new Set();
    else {
      for (const sub of account?.subs.values() ?? []) this.forget(name, sub);
      this.accounts.set(name, null);
    }
  }

  /** A+ */
  acceptAccount(name: string): void {
    const account = this.accounts.get(name);
    const untold = account?.mode === 'Optimistic' && account.queues === 0;
    if (account === null || untold) this.accounts.delete(name);
  }

  /** All interest of the account follows. */
  beginAll(name: string): void {
    const account = this.accounts.get(name);
    if (account) account.mode = 'Transitioning';
    else this.open(name, 'Transitioning').unwanted = null;
  }

  /** That was all. */
  endAll(name: string): void {
    const account = this.accounts.get(name);
    if (!account) return;
    account.mode = 'Interest-Only';
    account.unwanted = null;
  }

  private open(name: string, mode: InterestMode): AccountInterest {
    const account: AccountInterest = { mode, unwanted: new Set(), queues: 0, subs: new LargeMap() };
    this.accounts.set(name, account);
    return account;
  }

  private forget(accountName: string, sub: Subscription): void {
    this.connection.subs.delete(sub.sid);
    this.beyond.remove(accountName, sub);
  }

  /** The connection is gone, and with it what we know. */
  drop(): void {
    const { host, subs } = this.connection;
    this.accounts.clear();
    void leaveInTurns(host.flushQueue.scheduler, subs.takeAll(), (sub) =>
      this.beyond.remove(accountNameOf(sub), sub),
    );
  }

  // ---- what is sent ----

  /**
   * Hot: would plain subscribers there get a message? `route` is the match of what all clusters want, `subject` is
   * called only where optimism needs it.
   */
  wantsPlain(
    accountName: string,
    matched: MatchResult | undefined,
    subject: () => string,
  ): boolean {
    if (matched !== undefined && matched.remotes.length > 0) {
      for (const { owner } of matched.remotes) if (owner === this.connection) return true;
    }
    if (this.interestOnly) return false;
    const account = this.accounts.get(accountName);
    if (!account) return account === undefined;
    return account.unwanted !== null && !account.unwanted.has(subject());
  }
}
