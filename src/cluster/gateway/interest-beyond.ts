/**
 * What other clusters subscribe to: one sublist per account for all of them, so that a message is matched once,
 * however many clusters there are. Accounts are known by name, because they need not exist here. Each subscription
 * belongs to the outbound connection over which it was announced.
 */
import type { Random } from '../../platform/clock.ts';
import type { MatchResult } from '../../subject/match-result.ts';
import { Sublist } from '../../subject/sublist.ts';
import type { Subscription } from '../../subject/subscription.ts';

/** Told of interest of other clusters that comes (`change` 1) or goes (-1). */
export type BeyondWatcher = (accountName: string, sub: Subscription, change: number) => void;

export class InterestBeyond {
  private readonly random: Random;
  private readonly cacheEnabled: boolean;
  private readonly sublists = new Map<string, Sublist>();
  private readonly watchers: BeyondWatcher[] = [];

  constructor(random: Random, cacheEnabled: boolean) {
    this.random = random;
    this.cacheEnabled = cacheEnabled;
  }

  /** `watcher` hears of what is there, and of every change. */
  watch(watcher: BeyondWatcher): void {
    this.watchers.push(watcher);
    for (const [name, sublist] of this.sublists) {
      for (const sub of sublist.all()) watcher(name, sub, 1);
    }
  }

  /** Everything that is wanted of an account. */
  of(accountName: string): Sublist | undefined {
    return this.sublists.get(accountName);
  }

  /** Throws InvalidSubjectError. */
  insert(accountName: string, sub: Subscription): void {
    let sublist = this.sublists.get(accountName);
    if (sublist === undefined) {
      sublist = new Sublist(this.random.below(0xffffffff), this.cacheEnabled);
      this.sublists.set(accountName, sublist);
    }
    sublist.insert(sub);
    for (const watcher of this.watchers) watcher(accountName, sub, 1);
  }

  remove(accountName: string, sub: Subscription): void {
    const sublist = this.sublists.get(accountName);
    if (sublist?.remove(sub) !== true) return;
    if (sublist.count === 0) this.sublists.delete(accountName);
    for (const watcher of this.watchers) watcher(accountName, sub, -1);
  }

  /** Who wants a message on the subject [start, end); valid until the next call. Undefined: nobody. */
  match(
    accountName: string,
    buffer: Uint8Array,
    start: number,
    end: number,
  ): MatchResult | undefined {
    return this.sublists.get(accountName)?.match(buffer, start, end);
  }
}
