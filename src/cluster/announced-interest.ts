/**
 * What other servers are told about the subscriptions of an account: each subject once, and queue groups with the
 * number of their members. It follows the account's sublist; `onChange` is called when there is something to tell.
 */

import type { Account } from '../account/account.ts';
import { LargeMap } from '../base/large-map.ts';
import { fitsPeerLine } from '../connection/link.ts';
import type { Options } from '../options/types.ts';
import { type Subscription, scopes } from '../subject/subscription.ts';

/** One line of interest. */
export interface Interest {
  readonly account: Account;
  readonly subject: string;
  /** Empty for plain subscriptions. */
  readonly queue: string;
  /** It stands for a leaf node; `origin` is that one's cluster, if it has one. */
  readonly leaf: boolean;
  readonly origin: string;
  /** Members of the group, or subscriptions; 0: gone. */
  count: number;
}

/** It has to be short enough to be told. */
export function isTellable({ subject, queue }: Subscription, options: Options): boolean {
  return fitsPeerLine(subject.length + queue.length, options);
}

/** Says whether a subscription is to be announced at all. */
export type AnnouncedFilter = (sub: Subscription) => boolean;

/** `before` is what `count` was. */
export type InterestListener = (interest: Interest, before: number) => void;

export class AnnouncedInterest {
  private readonly account: Account;
  private readonly entries = new LargeMap<string, Interest>();
  private readonly isAnnounced: AnnouncedFilter;
  private readonly onChange: InterestListener;
  private readonly byOrigin: boolean;
  private readonly watcher = (sub: Subscription, change: number): void => this.note(sub, change);

  /** `byOrigin` false: interest of leaf nodes counts as ours. */
  constructor(
    account: Account,
    isAnnounced: AnnouncedFilter,
    onChange: InterestListener,
    byOrigin = true,
  ) {
    this.account = account;
    this.isAnnounced = isAnnounced;
    this.onChange = onChange;
    this.byOrigin = byOrigin;
    for (const sub of account.sublist.all()) this.note(sub, sub.weight);
    account.sublist.watch(this.watcher);
  }

  get size(): number {
    return this.entries.size;
  }

  /** Live: what has gone before it is reached is left out. */
  all(): Iterable<Interest> {
    return this.entries.values();
  }

  close(): void {
    this.account.sublist.unwatch(this.watcher);
    this.entries.clear();
  }

  private note(sub: Subscription, change: number): void {
    if (sub.scope === scopes.here || !this.isAnnounced(sub)) return;
    const { subject, queue } = sub;
    const leaf = this.byOrigin && sub.leaf;
    const origin = leaf ? sub.origin : '';
    const key = leaf || queue !== '' ? `${leaf ? `L${origin} ` : ''}${subject} ${queue}` : subject;
    let entry = this.entries.get(key);
    if (entry === undefined) {
      if (change < 0) return;
      entry = { account: this.account, subject, queue, leaf, origin, count: 0 };
      this.entries.set(key, entry);
    }
    const before = entry.count;
    entry.count = Math.max(0, before + change);
    if (entry.count === 0) this.entries.delete(key);
    // Others choose a member of a group by how many there are.
    if (queue !== '' || before === 0 || entry.count === 0) this.onChange(entry, before);
  }
}
