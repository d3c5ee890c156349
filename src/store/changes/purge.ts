/**
 * A purge that removes message after message: by filter, by sequence, or all but the newest so many.
 *
 * It covers the messages that the stream had when it was asked for, and no later ones. No other removal runs until it has
 * ended (change-line.ts), so what it counts stays true. Each subject loses its oldest message first, so that a reader never
 * takes an old value for the current one.
 */
import type { Turns } from '../../platform/work-turns.ts';
import type { FilterSet } from '../filter-set.ts';
import type { Steps } from './change-line.ts';
import type { StagedStream } from './staged-stream.ts';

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
  /** Stages the removal of the message that was found. Returns what to wait for before the next one, if anything. */
  removeFound(): Promise<unknown> | undefined;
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
    const { lastSequence } = host.stream.applied;
    const isBySubject = this.scope.keep === 0 && set.wild && !set.all;
    const isAppliedDone = isBySubject && (yield* this.bySubject());
    yield* this.inOrder(isAppliedDone ? lastSequence + 1 : 0, set.literal);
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
  private *bySubject(): Generator<Promise<unknown>, boolean, void> {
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
    for (let at = from; this.left > 0; ) {
      const result =
        subject === undefined ? stream.next(at, end, set) : stream.nextOfSubject(at, end, subject);
      if (result === 'none') return;
      at = stream.found.sequence;
      if (result === 'ok') {
        at++;
        this.purged++;
        this.left--;
      }
      const waiting = result === 'ok' ? host.removeFound() : stream.applied.load();
      if (waiting !== undefined) yield waiting;
    }
  }
}
