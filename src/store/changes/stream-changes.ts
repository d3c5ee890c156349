/**
 * Hot: everything that removes messages from a stream, for the file store and the memory store: limits, deletes, purges,
 * rollups and new configurations. Budget: no object for a message or delete that does not have to wait.
 *
 * What must stay true:
 * - The result is the one of doing each change completely, in the order in which they were asked for. They wait for each
 *   other in one line (change-line.ts), and each covers only the messages that were staged before it.
 * - New messages do not wait in the line, only what limits remove because of them.
 * - A change is confirmed when all of it is committed. For a message, `unconfirmedFrom` says so. The exception is
 *   a store that lags behind a long change: it confirms messages and configurations whose removals are only in `unfinished`.
 * - `unfinished` has all that a start needs to complete the changes that a crash has interrupted.
 */

import type { Clock } from '../../platform/clock.ts';
import type { Turns } from '../../platform/work-turns.ts';
import { isLiteral } from '../../subject/tokens.ts';
import type { FilterSets } from '../filter-set.ts';
import type { PurgeRequest, RemovalReason, StoreConfig, StoreRefusal } from '../stream-store.ts';
import { ChangeLine, type Steps } from './change-line.ts';
import { Enforcement } from './enforcement.ts';
import { hasLimits, Limits } from './limits.ts';
import { OwedPurges } from './owed-purges.ts';
import { Purge, type PurgeHost, type PurgeScope } from './purge.ts';
import { scanOf } from './scan.ts';
import type { StagedStream } from './staged-stream.ts';
import type { FrontGoal, Removals } from './store-backend.ts';

export interface ChangesParts {
  readonly stream: StagedStream;
  readonly removals: Removals;
  readonly filterSets: FilterSets;
  readonly turns: Turns;
  readonly clock: Clock;
  /** The last sequence that is applied or staged. */
  readonly tailSequence: () => number;
  /** A read or a commit has failed, so the store should call `retry` after a while. */
  readonly onInterrupted?: () => void;
}

/** The changes that have begun, or whose cause is committed, and that have not ended. */
export interface Unfinished {
  /** The limits have had their turn for the messages through this sequence, though it may not have ended. */
  readonly limitedThrough: number;
  readonly purges: readonly PurgeScope[];
}

/** The same for a batch. Purges end in the order in which they were asked for, so a batch need only name the new ones. */
export interface UnfinishedNow {
  readonly limitedThrough: number;
  readonly purges: ReadonlySet<Purge>;
  /** The last of `purges`: those that were asked for since the batch before. */
  readonly added: readonly Purge[];
}

interface PurgeRules {
  /** If it is owed (owed-purges.ts): the sequence that must be stored for that. */
  readonly cause: number | undefined;
  /** As in Change. */
  readonly onOverdue?: () => void;
}

const never = Number.POSITIVE_INFINITY;
const ignore = (): void => {};

export class StreamChanges {
  /** The newest configuration, also before its turn has come. */
  config: StoreConfig;
  /** As in StreamStore. */
  unconfirmedFrom = never;
  /** A store tells it of each message that it has staged. */
  readonly enforcement: Enforcement;
  private readonly parts: ChangesParts;
  private readonly stream: StagedStream;
  private readonly line: ChangeLine;
  private readonly limits: Limits;
  private readonly purgeHost: PurgeHost;
  /** The deletes in the line, and whether each erases. */
  private readonly deletes = new Map<number, boolean>();
  private readonly purges = new Set<Purge>();
  /** The purges that were asked for since the last batch was collected, and for that batch. */
  private added: Purge[] = [];
  private collectedAdded: Purge[] = [];
  /** Callers that wait for the line. They are notified if a delete fails. */
  private readonly waiters = new Set<(error: Error) => void>();
  private readonly owed = new OwedPurges();
  /** Removals of acknowledged messages for which a read has failed. They wait for `retry`. */
  private readonly stalledAcks = new Set<number>();
  /** `unconfirmedFrom` after the batch that is under way. */
  private collectedHeldFrom = never;
  /** A change that had to wait has ended since the last batch was collected, and in the batch under way. */
  private hasWaited = false;
  private collectedHasWaited = false;
  /** Resolves with the batch that is not collected yet. */
  private nextBatch: Promise<void> | undefined = undefined;

  constructor(config: StoreConfig, parts: ChangesParts) {
    const { stream, turns, filterSets } = parts;
    this.config = config;
    this.parts = parts;
    this.stream = stream;
    this.line = new ChangeLine({
      turns,
      clock: parts.clock,
      committed: () => stream.act(),
      onOverdueEnded: () => this.enforcement.onOverdueEnded(),
      onProgress: () => {
        this.hasWaited = true;
        this.committed().catch(ignore);
      },
    });
    const all = filterSets.ofOne('>');
    const scan = scanOf(stream, all, turns);
    this.limits = new Limits(config, stream, {
      all,
      turns,
      scan,
      removeFound: () => this.take('limit'),
      cutFront: (goal) => this.cutFront(goal, 'limit'),
    });
    this.enforcement = new Enforcement(this.limits, this.line, {
      scan,
      tailSequence: parts.tailSequence,
      committed: () => this.committed(),
      onStalled: (error) => {
        parts.removals.onLimitsStalled(error);
        parts.onInterrupted?.();
      },
    });
    const { tailSequence } = parts;
    this.purgeHost = {
      stream,
      turns,
      tailSequence,
      removeFound: (set) =>
        this.take('purge') ?? (set.all ? undefined : parts.removals.afterPurged?.()),
      cutFront: (goal) => this.cutFront(goal, 'purge'),
    };
  }

  /** The number of changes that wait in the line, and of the messages that wait for them. */
  get length(): number {
    const { length } = this.line;
    return length === 0
      ? 0
      : length + Math.max(0, this.limits.aheadMsgs - this.enforcement.excused);
  }

  /** As in StreamStore. */
  get isLagging(): boolean {
    return this.enforcement.isLagging;
  }

  private *cutFront(goal: FrontGoal, reason: RemovalReason): Steps<number> {
    const steps = this.parts.removals.cutFront?.(goal, reason, () => this.firstErased);
    return steps === undefined ? 0 : yield* steps;
  }

  /** The lowest sequence that a delete in the line wants to erase. It must not be removed in bulk. */
  private get firstErased(): number {
    let first = never;
    for (const [sequence, erases] of this.deletes) if (erases) first = Math.min(first, sequence);
    return first;
  }

  private take(reason: RemovalReason): Promise<unknown> | undefined {
    const { found } = this.stream;
    if (this.deletes.size > 0 && this.deletes.get(found.sequence) === true) {
      return this.eraseFound(found.sequence, reason);
    }
    this.parts.removals.removeFound(found, reason);
    return this.line.spend();
  }

  /** A delete further back in the line wants the bytes of this message erased, and would not find it any more. */
  private eraseFound(sequence: number, reason: RemovalReason): Promise<unknown> | undefined {
    const { stream, parts, deletes } = this;
    if (!deletes.has(sequence) || !stream.has(sequence)) return undefined;
    if (parts.removals.remove(sequence, reason, true) !== 'cold') return undefined;
    return stream.applied.load().then(() => this.eraseFound(sequence, reason));
  }

  // ---- limits ----

  /** As `Enforcement.updateConfig`. */
  updateConfig(config: StoreConfig, stage: () => Promise<void>): Promise<void> {
    this.config = config;
    return this.enforcement.updateConfig(config, stage);
  }

  /** As `StreamStore.refusal`, for a message of this size. */
  refusal(subject: string, size: number, isRollup: boolean): StoreRefusal | undefined {
    const { config, limits, line } = this;
    if (config.discard !== 'new') return undefined;
    const refusal = limits.refusal(config, subject, size, isRollup);
    if (refusal !== 'cold') return refusal;
    if (line.length === 0) line.add({ steps: this.findOldest(subject), onFailed: ignore });
    // If the line is busy, the caller asks again when the store has settled.
    return line.length === 0 ? this.refusal(subject, size, isRollup) : 'maxBytes';
  }

  private *findOldest(subject: string): Steps {
    const { stream } = this;
    for (let at = 0; stream.nextOfSubject(at, never, subject) === 'cold';) {
      at = stream.found.sequence;
      yield stream.applied.load();
    }
  }

  // ---- deletes ----

  /** Its removal is staged, or a delete of it waits in the line. */
  isRemoving(sequence: number): boolean {
    return this.stream.isGoing(sequence) || this.deletes.has(sequence);
  }

  /** Hot. As `StreamStore.stageRemove`. */
  remove(sequence: number, reason: RemovalReason, erase: boolean): boolean {
    const { stream, line, parts } = this;
    if (stream.isGoing(sequence) || this.deletes.has(sequence)) return false;
    if (line.length === 0) {
      const result = parts.removals.remove(sequence, reason, erase);
      if (result !== 'cold') return result === 'ok';
    } else if (!stream.has(sequence)) return false;
    this.deletes.set(sequence, erase);
    line.add({
      steps: this.removeLater(sequence, reason, erase),
      onFailed: (error) => {
        this.deletes.delete(sequence);
        parts.removals.onNotRemoved(sequence, reason);
        if (reason === 'ack') this.stalledAcks.add(sequence);
        parts.onInterrupted?.();
        for (const reject of this.waiters) reject(error);
      },
    });
    return true;
  }

  private *removeLater(sequence: number, reason: RemovalReason, erase: boolean): Steps {
    const { stream, parts } = this;
    while (stream.has(sequence) && parts.removals.remove(sequence, reason, erase) === 'cold') {
      yield stream.applied.load();
    }
    this.deletes.delete(sequence);
    const pause = this.line.spend();
    if (pause !== undefined) yield pause;
  }

  // ---- purges ----

  /** As `StreamStore.purge`. */
  purge({ filter, below, keep, isRollup, onLagging }: PurgeRequest): Promise<number> {
    const { removals, filterSets, tailSequence } = this.parts;
    const through = tailSequence();
    const end = below > 0 && keep === 0 ? Math.min(below, through + 1) : through + 1;
    const isWhole = filterSets.ofOne(filter).all && keep === 0 && end > through;
    // A rollup of everything is asked for before its message is staged.
    const rules: PurgeRules =
      isRollup === true
        ? { cause: isWhole ? through + 1 : through }
        : { cause: onLagging && 0, onOverdue: onLagging ?? ignore };
    const purged =
      (isWhole ? this.purgeAll() : undefined) ??
      this.purgeSome({ filter, through, end, keep }, rules);
    if (!isWhole || below <= through + 1) return purged;
    removals.skip(below - 1);
    return Promise.all([purged, this.committed()]).then(([count]) => count);
  }

  /** This need not wait in the line, because it leaves nothing that the changes there could remove or count. Only an erasure must come first. */
  private purgeAll(): Promise<number> | undefined {
    if (this.firstErased < never) return undefined;
    const purged = this.parts.removals.removeAll();
    if (purged !== undefined) this.enforcement.forgetBacklog();
    return purged;
  }

  private purgeSome(scope: PurgeScope, rules: PurgeRules): Promise<number> {
    return new Promise((resolve, reject) => {
      const onEnd = (purged: number): void =>
        void this.committed().then(() => resolve(purged), reject);
      this.addPurge(scope, rules, onEnd, reject);
    });
  }

  private addPurge(
    scope: PurgeScope,
    { cause, onOverdue }: PurgeRules,
    onEnd: (purged: number) => void = ignore,
    onFailed: (error: Error) => void = ignore,
  ): void {
    const purge = new Purge(scope, this.parts.filterSets.ofOne(scope.filter), this.purgeHost);
    this.purges.add(purge);
    this.added.push(purge);
    // A new rollup that ends at once needs no record, because it is in the same batch as its message.
    if (cause !== undefined && onOverdue !== undefined) this.owed.add(purge, cause);
    this.line.add({
      onOverdue,
      steps: this.runPurge(purge, onEnd),
      onFailed: (error) => {
        this.purges.delete(purge);
        this.owed.onFailed(purge);
        this.parts.onInterrupted?.();
        onFailed(error);
      },
    });
    if (cause !== undefined && this.purges.has(purge)) this.owed.add(purge, cause);
  }

  private *runPurge(purge: Purge, onEnd: (purged: number) => void): Steps {
    yield* purge.run();
    this.purges.delete(purge);
    if (this.owed.has(purge)) this.committed().then(() => this.owed.remove(purge), ignore);
    onEnd(purge.purged);
  }

  /** As `StreamStore.stageRollup`. All rollups of a batch that end at once share one promise. */
  rollUp(subject: string): Promise<unknown> {
    const through = this.parts.tailSequence();
    const scope = { filter: subject, through, end: through, keep: 0 };
    if (this.line.length > 0) return this.purgeSome(scope, { cause: through });
    this.addPurge(scope, { cause: through }, ignore, (error) => {
      for (const reject of this.waiters) reject(error);
    });
    return this.line.length === 0 ? this.committed() : this.settled();
  }

  // ---- expectations ----

  /** As `StreamStore.stagedMatch`. */
  lastMatch(filter: string): number | undefined {
    const { stream, parts } = this;
    const isSubject = filter !== '' && isLiteral(filter);
    const last = isSubject
      ? stream.lastOfSubject(filter)
      : stream.lastMatch(parts.filterSets.ofOne(filter));
    if (last === undefined || last === 0 || this.line.length === 0) return last;
    if (this.enforcement.mayRemove(last) || this.deletes.has(last)) return undefined;
    for (const purge of this.purges) {
      const mayMatch = !isSubject || purge.set.matchesText(filter);
      if (!mayMatch || last >= purge.scope.end) continue;
      return isSubject && purge.scope.keep === 0 && this.isLagging ? 0 : undefined;
    }
    return last;
  }

  // ---- commits ----

  /** Resolves when everything that is staged now has been applied. */
  private committed(): Promise<void> {
    this.stream.queue.together = this.stream.queue.tail;
    this.nextBatch ??= this.stream.act();
    return this.nextBatch;
  }

  /** Resolves when all changes so far are committed. Rejects if a commit, a delete or a rollup among them fails. */
  settled(): Promise<void> {
    if (this.line.length === 0)
      return this.stream.queue.length > 0 ? this.committed() : Promise.resolve();
    return new Promise((resolve, reject) => {
      this.waiters.add(reject);
      const onFailed = (error: Error): void => {
        this.waiters.delete(reject);
        reject(error);
      };
      this.line.add({ steps: this.whenReached(resolve, reject), onFailed });
    });
  }

  /** As in StreamStore. */
  confirmed(): Promise<void> {
    return this.isLagging ? this.committed() : this.settled();
  }

  private *whenReached(resolve: () => void, reject: (error: Error) => void): Steps {
    this.waiters.delete(reject);
    this.committed().then(resolve, reject);
    yield* [];
  }

  /** A batch is about to take what is staged. */
  onCollect(): void {
    const { line, stream } = this;
    if (this.owed.dropped.length > 0) this.repeat(this.owed.dropped);
    this.nextBatch = undefined;
    this.collectedHeldFrom = this.enforcement.firstWaiting + this.enforcement.excused;
    // `unfinished` describes the end of the queue, so the batch has to take all of it.
    if (this.hasWaited || line.length > 0) stream.queue.together = stream.queue.tail;
    if (this.added.length + this.collectedAdded.length > 0) {
      this.collectedAdded = this.added.filter((purge) => this.purges.has(purge));
      this.added = [];
    }
    this.collectedHasWaited = this.hasWaited;
    this.hasWaited = false;
  }

  /** Takes up the removals that the disk has interrupted after their cause was committed, and perhaps confirmed. */
  retry(): void {
    this.retryPurges();
    for (const sequence of this.stalledAcks) this.remove(sequence, 'ack', false);
    this.stalledAcks.clear();
    this.enforcement.retry();
  }

  /** A store that closes calls this, because a start finds the other removals by itself. */
  retryPurges(): void {
    this.repeat(this.owed.dropped);
    this.repeat(this.owed.stalled);
  }

  private repeat(purges: Purge[]): void {
    for (const purge of purges.splice(0))
      this.addPurge(purge.scope, { cause: this.owed.remove(purge), onOverdue: ignore });
  }

  /** Call it after `onCollect`. Undefined: there is nothing that a start would have to complete. */
  unfinished(): UnfinishedNow | undefined {
    const { stalled } = this.owed;
    if (this.enforcement.waiting + this.purges.size + stalled.length === 0) return undefined;
    // Stalled purges do not end in their order, so each batch names all purges while there are any.
    const all = stalled.length > 0 ? [...stalled, ...this.purges] : undefined;
    return {
      limitedThrough: Math.min(this.enforcement.firstWaiting - 1, this.parts.tailSequence()),
      purges: all === undefined ? this.purges : new Set(all),
      added: all ?? this.collectedAdded,
    };
  }

  onCommitted(): void {
    this.unconfirmedFrom = this.collectedHeldFrom;
  }

  /** A commit has failed, or the store is removed. `config` is the one that is applied. */
  drop(error: Error, config: StoreConfig): void {
    const { stream, parts } = this;
    for (const { kind, sequence, reason } of stream.queue.upTo(stream.queue.tail))
      if (kind === 'remove') parts.removals.onNotRemoved(sequence, reason);
    stream.drop(error);
    this.enforcement.drop(error, config, this.hasWaited || this.collectedHasWaited);
    this.owed.onDropped(stream.applied.counts.lastSequence);
    // Their acknowledgements may have failed too, so the owner has to decide again.
    this.stalledAcks.clear();
    parts.onInterrupted?.();
    this.config = config;
    this.unconfirmedFrom = never;
    this.nextBatch = undefined;
  }

  /** The store is removed. */
  abandon(config: StoreConfig): void {
    this.drop(new Error('the store was removed'), config);
    this.owed.dropped = [];
  }

  // ---- after a start ----

  /** Completes what a crash has interrupted. Each purge gets its old place among the messages whose limits were waiting. */
  resume(unfinished: Unfinished | undefined): void {
    const { enforcement } = this;
    const isLimited = hasLimits(this.config);
    let next = (unfinished?.limitedThrough ?? never) + 1;
    const limitThrough = (last: number): void => {
      if (!isLimited || last < next) return;
      enforcement.addBacklog(next, last + 1);
      next = last + 1;
    };
    this.line.addTogether(() => {
      if (isLimited) enforcement.resume(unfinished?.limitedThrough);
      for (const scope of unfinished?.purges ?? []) {
        limitThrough(scope.through);
        this.addPurge(scope, { cause: 0, onOverdue: ignore });
      }
      limitThrough(this.parts.tailSequence());
    });
  }
}
