/**
 * The messages about which retention has not decided yet. There is one rule:
 *
 *     A message that cannot be judged at once is due, with all behind it, until a sweep has seen it in the store.
 *
 * It cannot be judged when a commit has failed, which takes its removals with it while consumers keep their acknowledgements. And
 * in a cluster only the leader of a stream judges, only while it knows all consumers and where they stand, and only what it has
 * applied. A new leader does not know what was due before it, so for it everything is.
 *
 * A sweep first waits until the store has all that is staged or proposed. What it then cannot look at is due again.
 *
 * After a start, a single server finds what was acknowledged in the states of the consumers. For the rest it has sweep-note.ts.
 */

import { errorText } from '../../base/error-text.ts';
import type { Timer } from '../../platform/clock.ts';
import type { ConsumerSettings } from '../config/consumer-settings.ts';
import { Condition } from '../context/condition.ts';
import { LeadershipLost } from '../errors/leadership-lost.ts';
import type { StreamContext } from '../stream/stream-context.ts';
import type { ConsumerCluster } from './consumer-cluster.ts';
import type { DeliveryState } from './state/delivery-state.ts';
import { SweepNote } from './sweep-note.ts';

/**
 * Which messages a sweep looks at. `acked`: those that a consumer has passed. `unwanted`: all, also those that are for no consumer.
 * `inherited`: both, but messages from a backup wait for consumers that may be restored later.
 */
const sweepKinds = ['acked', 'inherited', 'unwanted'] as const;
export type SweepKind = (typeof sweepKinds)[number];

/** A consumer, as far as it keeps messages in its stream. */
export interface Retaining {
  readonly committed: DeliveryState;
  readonly settings: ConsumerSettings;
}

/** Looks at the messages from a sequence on; resolves when their removal is durable. */
type Sweep = (kind: SweepKind, from: number) => Promise<void>;

const retryMs = 1000;
/** How long after the deletion of a consumer stream infos may wait for the removal of its messages. */
const deletionWaitMs = 500;

const never = Number.POSITIVE_INFINITY;

/** For each kind of sweep, the first sequence that it has to look at. */
class DueMessages {
  private readonly from: Record<SweepKind, number> = {
    acked: never,
    inherited: never,
    unwanted: never,
  };
  isEmpty = true;

  add(kind: SweepKind, from: number): void {
    if (from < this.from[kind]) this.from[kind] = from;
    this.isEmpty = false;
  }

  takeAll(): { readonly kind: SweepKind; readonly from: number }[] {
    const all = sweepKinds.map((kind) => ({ kind, from: this.from[kind] }));
    this.clear();
    return all.filter(({ from }) => from !== never);
  }

  clear(): void {
    for (const kind of sweepKinds) this.from[kind] = never;
    this.isEmpty = true;
  }
}

export class PendingSweeps {
  /** Those whose state here is a guess: they neither serve alone, nor have they heard from their group. */
  readonly unsettled = new Set<Retaining>();
  /** Resolves when the messages of deleted consumers are removed, or after a short time. Undefined: there are none. */
  afterDeletions: Promise<void> | undefined = undefined;
  private readonly stream: StreamContext;
  private readonly cluster: ConsumerCluster | undefined;
  private readonly sweep: Sweep;
  private readonly due = new DueMessages();
  /** Removals that wait for a commit, and so may not be on disk yet. */
  readonly unsure = new DueMessages();
  /** The pause after a failure. */
  private retry: Timer | undefined = undefined;
  private isRunning = false;
  /** Since the last sweep that worked. */
  private hasComplained = false;
  private readonly changes: Condition;
  readonly note: SweepNote;
  /** The number of changes under way that need the note, and whether one has needed it since it was last dropped. */
  private notedChanges = 0;
  private isNoted = false;

  constructor(stream: StreamContext, cluster: ConsumerCluster | undefined, sweep: Sweep) {
    this.stream = stream;
    this.cluster = cluster;
    this.sweep = sweep;
    this.note = new SweepNote(stream);
    this.changes = new Condition(stream.host);
    if (cluster !== undefined) this.due.add('inherited', 1);
  }

  get mayRemove(): boolean {
    const { stream, cluster } = this;
    if (stream.closed) return false;
    if (cluster === undefined) return true;
    return stream.leads && this.unsettled.size === 0 && cluster.knowsAll(stream);
  }

  /** Whether the message can be judged now. If not, it is due. */
  allows(kind: SweepKind, sequence: number): boolean {
    if (this.mayRemove) return true;
    this.due.add(kind, sequence);
    return false;
  }

  /** Whether the next message must be stored, whoever seems to want it or not. Then it is due. */
  keepsUnwanted(): boolean {
    const { cluster, stream } = this;
    if (cluster === undefined || cluster.knowsAll(stream)) return false;
    this.due.add('unwanted', stream.store.tailSequence + 1);
    return true;
  }

  onCommitted(): void {
    if (!this.unsure.isEmpty && this.stream.store.stagedCount === 0) this.unsure.clear();
  }

  onFailed(): void {
    for (const { kind, from } of this.unsure.takeAll()) this.askLater(kind, from);
  }

  onSweepFailed(kind: SweepKind, from: number, error: unknown): void {
    this.askLater(kind, from);
    const { account, name, closed } = this.stream;
    if (closed || this.hasComplained || error instanceof LeadershipLost) return;
    this.hasComplained = true;
    account.host.logger.warn(
      `JetStream stream '${account.name} > ${name}' could not remove messages that no consumer needs: ${errorText(error)}`,
    );
  }

  /**
   * The cluster has deleted a consumer. Stream infos stop counting it at once, but this server still has to close it
   * and to remove its messages.
   */
  onConsumerUnassigned(): void {
    const { config, leads } = this.stream;
    if (config.retention !== 'interest' || !leads) return;
    const isSwept = (): boolean => !this.isRunning && this.due.isEmpty && this.mayRemove;
    this.afterDeletions ??= this.changes.until(isSwept, deletionWaitMs).then(() => {
      this.afterDeletions = undefined;
    });
  }

  /** Runs a change with its sweep, which a start repeats if it has not ended. Rejects without the change if the disk fails. */
  async withNote(change: () => Promise<void>): Promise<void> {
    this.notedChanges++;
    this.isNoted = true;
    try {
      await this.note.write();
      await change();
    } finally {
      this.notedChanges--;
      this.dropNoteIfSwept();
    }
  }

  private dropNoteIfSwept(): void {
    if (!this.isNoted || this.notedChanges > 0 || this.stream.closed) return;
    const isDue = this.isRunning || !this.due.isEmpty;
    if (isDue && this.stream.config.retention === 'interest') return;
    this.isNoted = false;
    this.note.drop();
  }

  ask(kind: SweepKind, from = 1): void {
    this.due.add(kind, from);
    this.resume();
  }

  private askLater(kind: SweepKind, from: number): void {
    this.due.add(kind, from);
    if (this.stream.closed) return;
    this.retry ??= this.stream.host.timers.after(retryMs, () => {
      this.retry = undefined;
      this.resume();
    });
  }

  /** What stood in the way may be gone. */
  resume(): void {
    const { config, account } = this.stream;
    this.changes.notify();
    if (this.due.isEmpty || this.isRunning || config.retention === 'limits') return;
    this.isRunning = true;
    account.host.scheduler.yieldThen(() => void this.run());
  }

  stop(): void {
    this.retry?.clear();
    this.changes.close();
  }

  private async run(): Promise<void> {
    const { due } = this;
    while (!due.isEmpty && this.retry === undefined && this.mayRemove)
      for (const { kind, from } of due.takeAll()) await this.runSweep(kind, from);
    this.isRunning = false;
    this.dropNoteIfSwept();
    this.changes.notify();
  }

  private async runSweep(kind: SweepKind, from: number): Promise<void> {
    try {
      await this.stream.store.settled();
      if (!this.allows(kind, from)) return;
      await this.sweep(kind, from);
      this.hasComplained = false;
    } catch (error) {
      this.onSweepFailed(kind, from, error);
    }
  }
}
