/**
 * Logins that wait for the JWT of their account. A resolver is asked for a few accounts at a time, because the time limit of a
 * request also runs while it waits for a connection: if a fleet's accounts were all asked for at once, nearly all would time out.
 */
import type { UserAccount } from './claimed-user.ts';
import type { Pending } from './delegation.ts';
import { LoginQueue, type WaitingLogin } from './login-queue.ts';

/** As many as a URL resolver has connections. */
export const accountFetchesMax = 16;

export interface AccountSource {
  /** Asks the resolver if the account is not known. */
  lookup(name: string): Pending<UserAccount | undefined>;
  /** Never asks the resolver. */
  get?(name: string): UserAccount | undefined;
  isFetchCrowded?(): boolean;
}

/** `busy`: the account may exist, but too many were asked for. */
export type FoundAccount = UserAccount | undefined | 'busy';

interface Waiting extends WaitingLogin {
  start(): void;
}

export class AccountFetches {
  private readonly accounts: AccountSource;
  private readonly queue = new LoginQueue<Waiting>();
  private readonly open = new Map<string, Promise<FoundAccount>>();
  /** How often a login has found all places taken. */
  private overflows = 0;

  constructor(accounts: AccountSource) {
    this.accounts = accounts;
  }

  lookup(name: string, address: string, isGone: () => boolean): Pending<FoundAccount> {
    if (this.open.size < accountFetchesMax || this.needsNoPlace(name))
      return this.fetch(name, false);
    this.overflows++;
    return new Promise((resolve) => {
      const drop = (): void => resolve('busy');
      const start = (): void => resolve(this.fetch(name, true));
      if (!this.queue.add(address, { isGone, drop, start })) drop();
    });
  }

  private needsNoPlace(name: string): boolean {
    const known = this.accounts.get?.(name);
    return (known?.claims !== undefined && !known.expired) || this.open.has(name);
  }

  private fetch(name: string, hasWaited: boolean): Pending<FoundAccount> {
    const { accounts, open, overflows } = this;
    const orBusy = (found: UserAccount | undefined): FoundAccount => {
      if (found?.claims !== undefined) return found;
      const isOverloaded = hasWaited || overflows !== this.overflows || accounts.isFetchCrowded?.();
      return isOverloaded ? 'busy' : undefined;
    };
    const found = accounts.lookup(name);
    if (!(found instanceof Promise)) return orBusy(found);
    const fetched = found.then(orBusy);
    if (open.has(name)) return fetched;
    open.set(name, fetched);
    return fetched.finally(() => {
      open.delete(name);
      this.startSome();
    });
  }

  private startSome(): void {
    while (this.open.size < accountFetchesMax && this.queue.size > 0) this.queue.next()?.start();
  }
}
