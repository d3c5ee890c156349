/**
 * What this server announces over its routes, account by account: the subscriptions of its clients and leaf nodes.
 * Reloads add and remove accounts. Subscriptions of others in an account that does not exist here wait with their
 * route.
 */
import type { Account } from '../../account/account.ts';
import { goQuote } from '../../base/go-quote.ts';
import { type Connection, connectionKinds } from '../../connection/connection.ts';
import { roles, type Subscription, scopes } from '../../subject/subscription.ts';
import { AnnouncedInterest, type Interest, isTellable } from '../announced-interest.ts';
import type { ClusterHost } from '../cluster-host.ts';
import type { Route } from './route.ts';
import type { RouteTable } from './route-table.ts';

export class RouteInterest {
  private readonly host: ClusterHost;
  private readonly table: RouteTable;
  private readonly announced = new Map<Account, AnnouncedInterest>();

  constructor(host: ClusterHost, table: RouteTable) {
    this.host = host;
    this.table = table;
  }

  onAccount(account: Account): void {
    const isTold = (sub: Subscription) => isOurs(sub) && isTellable(sub, this.host.options);
    const announced = new AnnouncedInterest(account, isTold, (interest) => {
      for (const matched of this.table.carriers(account.name)) matched.announce(interest);
    });
    this.announced.set(account, announced);
    for (const matched of this.table.all()) matched.placeInterest(account);
  }

  /** Its clients go, too. What the others want of it waits for an account of the same name. */
  onRemoved(account: Account): void {
    const announced = this.announced.get(account);
    for (const interest of announced?.all() ?? []) {
      for (const matched of this.table.carriers(account.name)) matched.retract(interest);
    }
    announced?.close();
    this.announced.delete(account);
    for (const matched of this.table.all()) matched.forgetAccount(account);
  }

  /** May be read in pieces. */
  *of(matched: Route): Iterable<Interest> {
    const { table } = this;
    for (const { name } of this.host.accounts.all()) {
      if (!table.carries(matched, name)) continue;
      for (const interest of this.ofAccount(name)) {
        // It may have got connections of its own meanwhile.
        if (table.dedicated.has(name) && !table.carries(matched, name)) break;
        yield interest;
      }
    }
  }

  *ofAccount(accountName: string): Iterable<Interest> {
    const account = this.host.accounts.get(accountName);
    const announced = account && this.announced.get(account);
    if (announced !== undefined) yield* announced.all();
  }

  /** With an operator an account may be wanted elsewhere before anybody has logged in here. */
  accountFor(name: string, subject: string, { connection }: Route): Account | undefined {
    const { accounts } = this.host;
    const known = accounts.get(name);
    if (known !== undefined) return known;
    const text = `Unknown account ${goQuote(name)} for remote subject ${goQuote(subject)}`;
    if (accounts.fetch === undefined) {
      connection.logError(text);
      return undefined;
    }
    connection.logDebug(text);
    return accounts.ensure(name);
  }

  isMoving(accountName: string, matched: Route): boolean {
    return this.table.moving.has(accountName) && matched.accountName === '' && !matched.noPool;
  }
}

/** Own subscriptions, and those of leaf nodes that dialled us; not what others tell. */
function isOurs(sub: Subscription): boolean {
  if (sub.role === roles.service || sub.scope === scopes.entrance) return false;
  if (sub.role !== roles.remote) return true;
  const { kind, link } = sub.owner as Connection;
  return kind === connectionKinds.leaf && link?.spoke === false;
}
