/** A table by account and inbox, which hears of the subscriptions that come and go in those accounts. */
import type { Account } from '../../../account/account.ts';
import type { SublistWatcher } from '../../../subject/sublist.ts';
import type { Subscription } from '../../../subject/subscription.ts';

/** Runs in the middle of SUB or UNSUB. `item` is undefined for other subjects. */
type Listener<Item> = (item: Item | undefined, sub: Subscription, isNew: boolean) => void;

export class Inboxes<Item> {
  private readonly listener: Listener<Item>;
  private readonly accounts = new Map<
    Account,
    { readonly items: Map<string, Item>; readonly watcher: SublistWatcher }
  >();

  constructor(listener: Listener<Item>) {
    this.listener = listener;
  }

  get(account: Account, inbox: string): Item | undefined {
    return this.accounts.get(account)?.items.get(inbox);
  }

  set(account: Account, inbox: string, item: Item): void {
    const known = this.accounts.get(account);
    if (known !== undefined) return void known.items.set(inbox, item);
    const items = new Map([[inbox, item]]);
    const watcher: SublistWatcher = (sub, change) =>
      this.listener(items.get(sub.subject), sub, change > 0);
    this.accounts.set(account, { items, watcher });
    account.sublist.watch(watcher);
  }

  delete(account: Account, inbox: string): void {
    const known = this.accounts.get(account);
    if (!known?.items.delete(inbox) || known.items.size > 0) return;
    account.sublist.unwatch(known.watcher);
    this.accounts.delete(account);
  }

  clear(): void {
    for (const [{ sublist }, { watcher }] of this.accounts) sublist.unwatch(watcher);
    this.accounts.clear();
  }
}
