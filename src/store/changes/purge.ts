/**
 * A purge by filter, by sequence, or of all but the newest so many. If it matches all messages, the store removes most of them by
 * blocks. The others are removed one by one.
 *
 * It covers the messages that the stream had when it was asked for, and no later ones. No other removal runs until it has
 * ended (change-line.ts), so what it counts stays true. Each subject loses its oldest message first, so that a reader never
 * takes an old value for the current one.
 */
import type { Turns } from '../../platform/work-turns.ts';
import type { FilterSet } from '../filter-set.ts';
import { storeSizes } from '../sizes.ts';
import type { Steps } from './change-line.ts';
import type { StagedStream } from './staged-stream.ts';
import type { FrontGoal } from './store-backend.ts';

/** Which messages a purge covers. */
export interface PurgeScope {
  readonly filter: string;
  /** The stream's last sequence when the purge was asked for. */
  readonly through: number;
  /** Only messages below this sequence are removed. It is at most `through + 1`. */
  readonly end: number;
  readonly keep: number;
}

export interface PurgeHost {
  readonly stream: StagedStream;
  readonly turns: Turns;
  /** The last sequence that is applied or staged. */
  tailSequence(): number;
  /** As `Removals.cutFront`. */
  cutFront(goal: FrontGoal): Steps<number>;
  /** Stages the removal of the message that was found. Returns what to wait for before the next one, if anything. */
  removeFound(set: FilterSet): Promise<unknown> | undefined;
}

export class Purge {
  readonly scope: PurgeScope;
  readonly set: FilterSet;
  purged = 0;
  private left = Number.POSITIVE_INFINITY;
  private readonly host: PurgeHost;

  constructor(scope: PurgeScope, set: FilterSet, host: PurgeHost) {
    this.scope = scope;
    this.set = set;
    this.host = host;
  }

  *run(): Steps {
    const { set, host } = this;
    if (this.scope.keep > 0) yield* this.count();
    if (host.stream.msgs >= storeSizes.cutMsgsMin && this.matchesAll) yield* this.cutFront();
    const { lastSequence } = host.stream.applied.counts;
    const isBySubject = this.scope.keep === 0 && set.wild && !set.all;
    const isAppliedDone = isBySubject && (yield* this.bySubject());
    yield* this.inOrder(isAppliedDone ? lastSequence + 1 : 0, set.literal);
  }

  /** Whether it is easy to see that all applied messages match. */
  private get matchesAll(): boolean {
    const { all, literal, filters } = this.set;
    const { index } = this.host.stream.applied;
    if (all) return true;
    if (literal !== undefined) return index.size === 1 && index.findText(literal) >= 0;
    return (
      index.allMatch(filters) || index.few(filters, storeSizes.fewSubjects)?.length === index.size
    );
  }

  private *cutFront(): Steps {
    const { set, scope, host } = this;
    const end = set.all
      ? scope.end
      : Math.min(scope.end, host.stream.applied.counts.lastSequence + 1);
    this.purged = yield* host.cutFront({ end, msgs: this.left, bytes: 0 });
    this.left -= this.purged;
  }

  private *count(): Steps {
    const { stream } = this.host;
    const { literal } = this.set;
    if (literal !== undefined && this.scope.through === this.host.tailSequence()) {
      this.left = stream.countOf(literal) - this.scope.keep;
      return;
    }
    if (stream.queue.length > 0) yield stream.act();
    yield stream.applied.count(this.set, this.scope.through).then((count) => {
      this.left = count - this.scope.keep;
    });
  }

  /**
   * Goes through the subjects instead of the stream, which costs as much as it removes. Returns false at a subject whose
   * messages have to be searched for.
   */
  private *bySubject(): Steps<boolean> {
    const { stream, turns } = this.host;
    const { applied } = stream;
    const cursor = applied.index.cursor(this.set.filters[0]!);
    for (let looked = 1, entry = cursor.next(); entry >= 0; entry = cursor.next(), looked++) {
      if (cursor.isMatch) {
        if (!applied.isListed(entry)) return false;
        yield* this.inOrder(0, applied.index.subject(entry));
      }
      if (looked % turns.share === 0) yield turns.next();
    }
    return true;
  }

  /** Removes the messages of one subject, or without one, all that match. */
  private *inOrder(from: number, subject: string | undefined): Steps {
    const { host, set } = this;
    const { stream } = host;
    const { end } = this.scope;
    for (let at = from; this.left > 0;) {
      const result =
        subject === undefined ? stream.next(at, end, set) : stream.nextOfSubject(at, end, subject);
      if (result === 'none') return;
      at = stream.found.sequence;
      if (result === 'ok') {
        at++;
        this.purged++;
        this.left--;
      }
      const waiting = result === 'ok' ? host.removeFound(set) : stream.applied.load();
      if (waiting !== undefined) yield waiting;
    }
  }
}
