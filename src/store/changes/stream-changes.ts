/**
 * Hot: everything that removes messages from a stream, for the file store and the memory store: limits, deletes, purges,
 * rollups and new configurations. Budget: no object for a message or delete that does not have to wait.
 *
 * What must stay true:
 * - The result is the one of doing each change completely, in the order in which they were asked for. They wait for each
 *   other in one line (change-line.ts), and each covers only the messages that were staged before it.
 * - New messages do not wait in the line, only what limits remove because of them.
 * - A change is confirmed when all of it is committed. For a message, `unconfirmedFrom` says so.
 * - `unfinished` has all that a start needs to complete the changes that a crash has interrupted.
 */

import type { Turns } from '../../platform/work-turns.ts';
import { isLiteral } from '../../subject/tokens.ts';
import type { FilterSets } from '../filter-set.ts';
import type { PurgeRequest, RemovalReason, StoreConfig, StoreRefusal } from '../stream-store.ts';
import { ChangeLine, type Steps } from './change-line.ts';
import { Enforcement, type StoredSize } from './enforcement.ts';
import { Limits } from './limits.ts';
import { Purge, type PurgeHost, type PurgeScope } from './purge.ts';
import { reasonOf, stagedKinds } from './staged-queue.ts';
import type { StagedStream } from './staged-stream.ts';
import type { Removals } from './store-backend.ts';

export interface ChangesParts {
  readonly stream: StagedStream;
  readonly removals: Removals;
  readonly filterSets: FilterSets;
  readonly turns: Turns;
  /** The last sequence that is applied or staged. */
  readonly tailSequence: () => number;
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

const never = Number.POSITIVE_INFINITY;
const ignore = (): void => {};

export class StreamChanges {
  /** The newest configuration, also before its turn has come. */
  config: StoreConfig;
  /** As in StreamStore. */
  unconfirmedFrom = never;
  private readonly parts: ChangesParts;
  private readonly stream: StagedStream;
  private readonly line: ChangeLine;
  private readonly limits: Limits;
  private readonly enforcement: Enforcement;
  private readonly purgeHost: PurgeHost;
  /** The deletes in the line, and whether each erases. */
  private readonly deletes = new Map<number, boolean>();
  private readonly purges = new Set<Purge>();
  /** The purges that were asked for since the last batch was collected, and for that batch. */
  private added: Purge[] = [];
  private collectedAdded: Purge[] = [];
  /** Callers that wait for the line. They are notified if a delete fails. */
  private readonly waiters = new Set<(error: Error) => void>();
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
      committed: () => stream.act(),
      onProgress: () => {
        this.hasWaited = true;
        this.committed().catch(ignore);
      },
    });
    const all = filterSets.ofOne('>');
    this.limits = new Limits(config, stream, { all, turns, removeFound: () => this.take('limit') });
    this.enforcement = new Enforcement(this.limits, this.line, {
      tailSequence: parts.tailSequence,
      committed: () => this.committed(),
      onStalled: (error) => parts.removals.onLimitsStalled(error),
    });
    const { tailSequence } = parts;
    this.purgeHost = { stream, turns, tailSequence, removeFound: () => this.take('purge') };
  }

  /** The number of changes that wait in the line. */
  get length(): number {
    return this.line.length;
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

  /** Hot. A message was staged. */
  onMessage(sequence: number, subject: string, size: number): void {
    this.enforcement.onMessage(sequence, subject, size);
  }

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
    if (line.isIdle) line.add({ steps: this.findOldest(subject), onFailed: ignore });
    // If the line is busy, the caller asks again when the store has settled.
    return line.isIdle ? this.refusal(subject, size, isRollup) : 'maxBytes';
  }

  private *findOldest(subject: string): Steps {
    const { stream } = this;
    for (let at = 0; stream.nextOfSubject(at, never, subject) === 'cold'; ) {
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
    if (!stream.has(sequence) || this.deletes.has(sequence)) return false;
    const result = line.isIdle ? parts.removals.remove(sequence, reason, erase) : 'cold';
    if (result !== 'cold') return result === 'ok';
    this.deletes.set(sequence, erase);
    line.add({
      steps: this.removeLater(sequence, reason, erase),
      onFailed: (error) => {
        this.deletes.delete(sequence);
        parts.removals.onNotRemoved(sequence, reason);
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
  purge({ filter, below, keep }: PurgeRequest): Promise<number> {
    const { removals, filterSets, tailSequence } = this.parts;
    const through = tailSequence();
    const end = below > 0 && keep === 0 ? Math.min(below, through + 1) : through + 1;
    const isWhole = filterSets.ofOne(filter).all && keep === 0 && end > through;
    const purged =
      (isWhole ? this.purgeAll(through) : undefined) ??
      this.purgeSome({ filter, through, end, keep });
    if (!isWhole || below <= through + 1) return purged;
    removals.skip(below - 1);
    return Promise.all([purged, this.committed()]).then(([count]) => count);
  }

  /** This need not wait in the line, because it leaves nothing that the changes there could remove or count. Only an erasure must come first. */
  private purgeAll(through: number): Promise<number> | undefined {
    for (const erases of this.deletes.values()) if (erases) return undefined;
    const purged = this.parts.removals.removeAll();
    if (purged !== undefined) this.limits.clearAhead(through);
    return purged;
  }

  private purgeSome(scope: PurgeScope): Promise<number> {
    return new Promise((resolve, reject) => {
      const onEnd = (purged: number): void =>
        void this.committed().then(() => resolve(purged), reject);
      this.addPurge(scope, onEnd, reject);
    });
  }

  private addPurge(
    scope: PurgeScope,
    onEnd: (purged: number) => void,
    onFailed: (error: Error) => void,
  ): void {
    const purge = new Purge(scope, this.parts.filterSets.ofOne(scope.filter), this.purgeHost);
    this.purges.add(purge);
    this.added.push(purge);
    this.line.add({
      steps: this.runPurge(purge, onEnd),
      onFailed: (error) => {
        this.purges.delete(purge);
        onFailed(error);
      },
    });
  }

  private *runPurge(purge: Purge, onEnd: (purged: number) => void): Steps {
    yield* purge.run();
    this.purges.delete(purge);
    onEnd(purge.purged);
  }

  /** As `StreamStore.stageRollup`. All rollups of a batch that end at once share one promise. */
  rollUp(subject: string): Promise<unknown> {
    const through = this.parts.tailSequence();
    const scope = { filter: subject, through, end: through, keep: 0 };
    if (!this.line.isIdle) return this.purgeSome(scope);
    this.addPurge(scope, ignore, (error) => {
      for (const reject of this.waiters) reject(error);
    });
    return this.line.isIdle ? this.committed() : this.settled();
  }

  // ---- expectations ----

  /** As `StreamStore.stagedMatch`. */
  lastMatch(filter: string): number | undefined {
    const { stream, parts } = this;
    const isSubject = filter !== '' && isLiteral(filter);
    const last = isSubject
      ? stream.lastOfSubject(filter)
      : stream.lastMatch(parts.filterSets.ofOne(filter));
    if (last === undefined || last === 0 || this.line.isIdle) return last;
    if (this.enforcement.waiting > 0 || this.deletes.has(last)) return undefined;
    for (const purge of this.purges) {
      const mayMatch = !isSubject || purge.set.matchesText(filter);
      if (mayMatch && last < purge.scope.end) return undefined;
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
    if (this.line.isIdle)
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

  private *whenReached(resolve: () => void, reject: (error: Error) => void): Steps {
    this.waiters.delete(reject);
    this.committed().then(resolve, reject);
    yield* [];
  }

  /** A batch is about to take what is staged. */
  onCollect(): void {
    const { line, stream } = this;
    this.nextBatch = undefined;
    this.collectedHeldFrom = this.enforcement.firstWaiting;
    // `unfinished` describes the end of the queue, so the batch has to take all of it.
    if (this.hasWaited || !line.isIdle) stream.queue.together = stream.queue.tail;
    if (this.added.length + this.collectedAdded.length > 0) {
      this.collectedAdded = this.added.filter((purge) => this.purges.has(purge));
      this.added = [];
    }
    this.collectedHasWaited = this.hasWaited;
    this.hasWaited = false;
  }

  /** Call it after `onCollect`. Undefined: there is nothing that a start would have to complete. */
  unfinished(): UnfinishedNow | undefined {
    if (this.enforcement.waiting === 0 && this.purges.size === 0) return undefined;
    return {
      limitedThrough: Math.min(this.collectedHeldFrom - 1, this.parts.tailSequence()),
      purges: this.purges,
      added: this.collectedAdded,
    };
  }

  onCommitted(): void {
    this.unconfirmedFrom = this.collectedHeldFrom;
  }

  /** A commit has failed, or the store is removed. `config` is the one that is applied. */
  drop(error: Error, config: StoreConfig): void {
    const { stream, parts } = this;
    const { queue } = stream;
    for (let number = queue.head; number < queue.tail; number++) {
      const at = number & queue.mask;
      if (queue.kinds[at] !== stagedKinds.remove) continue;
      const reason = reasonOf(queue.reasons[at]!);
      parts.removals.onNotRemoved(queue.sequences[at]!, reason);
    }
    stream.drop(error);
    this.enforcement.drop(error, config, this.hasWaited || this.collectedHasWaited);
    this.config = config;
    this.unconfirmedFrom = never;
    this.nextBatch = undefined;
  }

  // ---- after a start ----

  /** Completes what a crash has interrupted. `ahead` has the messages after `limitedThrough`, in order. */
  resume(unfinished: Unfinished | undefined, ahead: readonly StoredSize[]): void {
    this.enforcement.resume(unfinished?.limitedThrough, ahead);
    const purges = unfinished?.purges.toReversed() ?? [];
    const addPurgesBelow = (sequence: number): void => {
      while ((purges.at(-1)?.through ?? never) < sequence)
        this.addPurge(purges.pop()!, ignore, ignore);
    };
    for (const msg of ahead) {
      addPurgesBelow(msg.sequence);
      this.enforcement.addMessage(msg);
    }
    addPurgesBelow(never);
  }
}
