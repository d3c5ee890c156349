/**
 * Tells whether anybody listens on a literal subject, and when that changes. Only subscriptions to exactly
 * this subject count, and with a queue only members of that group: so does nats-server for push consumers.
 * Costs the sublist one test per SUB while nobody watches, and a look into a map while somebody does.
 */
import type { Account } from '../../account/account.ts';
import type { Subscription } from '../../subject/subscription.ts';

/** Called in the middle of SUB or UNSUB: note it and act later. While there is interest, it also hears that the listeners change. */
export type InterestCallback = (interest: boolean) => void;

interface Watched {
  interest: boolean;
  readonly callbacks: Set<InterestCallback>;
}

export class InterestWatch {
  private readonly account: Account;
  private readonly watched = new Map<string, Watched>();
  private readonly watcher = (sub: Subscription): void => this.onSubscription(sub);

  constructor(account: Account) {
    this.account = account;
  }

  /** Returns whether there is interest now. `callback` hears of changes until `unwatch`. */
  watch(subject: string, callback: InterestCallback, queue = ''): boolean {
    const key = `${subject} ${queue}`;
    let entry = this.watched.get(key);
    if (entry === undefined) {
      entry = { interest: this.isListened(subject, queue), callbacks: new Set() };
      if (this.watched.size === 0) this.account.sublist.watch(this.watcher);
      this.watched.set(key, entry);
    }
    entry.callbacks.add(callback);
    return entry.interest;
  }

  unwatch(subject: string, callback: InterestCallback, queue = ''): void {
    const key = `${subject} ${queue}`;
    const entry = this.watched.get(key);
    if (entry === undefined) return;
    entry.callbacks.delete(callback);
    if (entry.callbacks.size > 0) return;
    this.watched.delete(key);
    if (this.watched.size === 0) this.account.sublist.unwatch(this.watcher);
  }

  close(): void {
    this.watched.clear();
    this.account.sublist.unwatch(this.watcher);
  }

  private onSubscription({ subject, queue }: Subscription): void {
    const entry = this.watched.get(`${subject} ${queue}`);
    if (entry === undefined) return;
    const interest = this.isListened(subject, queue);
    if (!interest && !entry.interest) return;
    entry.interest = interest;
    for (const callback of [...entry.callbacks]) callback(interest);
  }

  /** Looked up aside: this may be in the middle of somebody's match. */
  private isListened(subject: string, queue: string): boolean {
    const { sublist } = this.account;
    const bytes = Buffer.from(subject, 'latin1');
    const matched = sublist.matchUncached(bytes, 0, bytes.length);
    const group = matched.groups.find(({ name }) => name === queue);
    const here = queue === '' ? matched.plain : group?.members;
    const elsewhere = queue === '' ? matched.remotes : group?.remotes;
    const listening = [...(here?.subs ?? []), ...(elsewhere ?? [])];
    const interest = listening.some((sub) => sub.subject === subject);
    sublist.release(matched);
    return interest;
  }
}
