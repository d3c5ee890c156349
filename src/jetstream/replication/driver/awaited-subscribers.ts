/** Reports when a subject has a given number of subscriptions. Each other server with interest counts as one. */
import type { Sublist, SublistWatcher } from '../../../subject/sublist.ts';

interface Awaited {
  missing: number;
  readonly onComplete: () => void;
}

export class AwaitedSubscribers {
  private readonly sublist: Sublist;
  private readonly bySubject = new Map<string, Awaited>();

  constructor(sublist: Sublist) {
    this.sublist = sublist;
  }

  /** The subject is literal, and wildcards do not count. `onComplete` may run in the middle of a SUB, so it must not publish. */
  add(subject: string, count: number, onComplete: () => void): void {
    const present = this.sublist.reverseMatch(subject).filter((sub) => sub.subject === subject);
    if (present.length >= count) {
      onComplete();
      return;
    }
    if (this.bySubject.size === 0) this.sublist.watch(this.onChange);
    this.bySubject.set(subject, { missing: count - present.length, onComplete });
  }

  remove(subject: string): void {
    if (this.bySubject.delete(subject) && this.bySubject.size === 0)
      this.sublist.unwatch(this.onChange);
  }

  private readonly onChange: SublistWatcher = ({ subject }, change) => {
    const awaited = this.bySubject.get(subject);
    if (awaited === undefined) return;
    awaited.missing -= change;
    if (awaited.missing > 0) return;
    this.remove(subject);
    awaited.onComplete();
  };
}
