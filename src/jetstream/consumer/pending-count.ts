/**
 * num_pending: how many messages are still to come. Counted from the store once, then it follows what is
 * stored, removed and delivered; so it is exact at every moment.
 */

import { firstAtLeast } from '../../base/first-at-least.ts';
import type { MatchCount } from '../../store/stream-store.ts';
import type { ConsumerContext } from './consumer-context.ts';

type ConsumerView = Pick<
  ConsumerContext,
  'stream' | 'config' | 'settings' | 'state' | 'skipList' | 'firstValues' | 'isAssigned' | 'halt'
>;

/** What goes while it is counted may be counted or not: then it is counted once more, so often. */
const triesMax = 3;

/** An exact count, with the state of the stream for which it holds. */
export interface KnownCount {
  readonly pending: number;
  readonly lastSequence: number;
  /** How many sequences had no message. */
  readonly removed: number;
}

interface RunningCount {
  readonly release: () => void;
  /** The end of the store when it began, and how many matching messages were stored since. */
  until: number;
  later: number;
}

export class PendingCount {
  private readonly consumer: ConsumerView;
  private readonly stream: { readonly removals: number };
  value = 0;
  /** Stored messages up to this sequence are counted. */
  private through = 0;
  /** The last matching message that was stored, and the number of deliveries when the store was last counted. */
  private lastStored = 0;
  private deliveriesAtCount = 0;
  /** The value of `stream.removals` when a message that was still to come may have been removed last. */
  private affectedAt = 0;
  /** Oldest first. One that ends makes those before it void, which may be of an earlier term. */
  private readonly running: RunningCount[] = [];
  /** What the running count builds on. */
  private basis: KnownCount | undefined = undefined;

  /** `stream.removals`: a count of removed messages that never falls. */
  constructor(consumer: ConsumerView, stream: { readonly removals: number }) {
    this.stream = stream;
    this.consumer = consumer;
  }

  /** Never below zero. */
  get reported(): number {
    return Math.max(0, this.value);
  }

  /** For a follower, whose `value` does not fall with deliveries. It is only a good guess. */
  get seemsDelivered(): boolean {
    const { nextSequence, deliveredConsumer } = this.consumer.state;
    if (this.value <= 0) return true;
    if (this.lastStored > this.through) return this.lastStored < nextSequence;
    return this.value <= deliveredConsumer - this.deliveriesAtCount;
  }

  /** As in nats-server what comes before a start in the future is counted, until a look at the end of the stream. */
  onStored(sequences: readonly number[]): void {
    this.value += sequences.length - firstAtLeast(sequences, this.through + 1);
    this.lastStored = sequences.at(-1) ?? this.lastStored;
    for (const run of this.running)
      run.later += sequences.length - firstAtLeast(sequences, run.until + 1);
  }

  /** The stream has removed `count` pending messages. A count of 0 means that it may have removed some, but their number is unknown. */
  onRemoved(count: number): void {
    this.value -= count;
    this.affectedAt = this.stream.removals;
  }

  /** For the next leader. */
  get known(): KnownCount | undefined {
    if (this.running.length > 0) return this.basis;
    const { msgs, lastSequence } = this.consumer.stream.store.state();
    return { pending: this.reported, lastSequence, removed: lastSequence - msgs };
  }

  /** How many messages this replica has removed since that count, or less than 0 if it has not got that far. */
  removedSince(known: KnownCount): number {
    const { msgs, lastSequence } = this.consumer.stream.store.state();
    return lastSequence < known.lastSequence ? -1 : lastSequence - msgs - known.removed;
  }

  /** Counts only what was stored since, unless one of the removals since may have been of a counted message. */
  continueFrom(known: KnownCount): Promise<void> {
    const removed = this.removedSince(known);
    const holds = removed >= 0 && removed <= this.stream.removals - this.affectedAt;
    const isBySubject = this.consumer.config.deliver_policy === 'last_per_subject';
    this.value = known.pending;
    return this.count(holds && !isBySubject ? known : undefined);
  }

  /** The stream was searched to its end. */
  nothingUpTo(last: number): void {
    this.value = 0;
    if (this.through < last) this.through = last;
  }

  /** Counts from the store. Nothing is delivered meanwhile. After a cut of the front, `onFewer` gets the difference if the count falls. */
  recount(onFewer?: (count: number) => void): Promise<void> {
    this.onRemoved(0);
    return this.count(undefined, onFewer);
  }

  private async count(basis?: KnownCount, onFewer?: (count: number) => void): Promise<void> {
    const { running } = this;
    const run = { release: this.consumer.halt(), until: 0, later: 0 };
    this.basis = basis;
    running.push(run);
    try {
      for (let tries = 0; tries < triesMax; tries++) {
        const { affectedAt, basis: used } = this;
        const isExact = await this.countOnce(run, used, onFewer);
        if ((isExact && used === undefined) || running.at(-1) !== run) return;
        if (this.affectedAt === affectedAt) return;
        this.basis = undefined;
      }
    } finally {
      for (const ended of running.splice(0, running.indexOf(run) + 1)) ended.release();
    }
  }

  /** False: what went meanwhile may be counted or not. */
  private async countOnce(
    run: RunningCount,
    basis?: KnownCount,
    onFewer?: (count: number) => void,
  ): Promise<boolean> {
    const { config, settings, state, skipList, stream } = this.consumer;
    const isBySubject = config.deliver_policy === 'last_per_subject';
    // With another policy, it continues the list of an earlier reader.
    const countsList = onFewer !== undefined || (!isBySubject && skipList.through > 0);
    // Like nats-server, other counts take one message for each subject. A cut must not drop the rest from a running count.
    const last = isBySubject && !countsList;
    const after = countsList ? skipList.through : basis?.lastSequence;
    const from = Math.max(state.nextSequence, after === undefined ? 0 : after + 1);
    const { deliveredConsumer } = state;
    let isExact = true;
    run.until = stream.store.state().lastSequence;
    run.later = 0;
    const take = (counted: MatchCount): void => {
      if (!this.running.includes(run)) return;
      const earlier = countsList ? skipList.countIn(stream.store) : (basis?.pending ?? 0);
      const later = counted.through === run.until ? run.later : 0;
      const total = earlier + counted.total + later + (this.consumer.firstValues?.size ?? 0);
      if (total < this.value) onFewer?.(this.value - total);
      this.value = total;
      this.through = counted.through;
      this.deliveriesAtCount = deliveredConsumer;
      // A replica of a stream may still get messages that were delivered from another one.
      if (this.consumer.isAssigned && state.deliveredConsumer > 0) {
        this.through = Math.max(this.through, state.deliveredStream);
      }
      isExact = counted.isGuess !== true;
    };
    await stream.store.numPending(from, settings.filters, last, take, run.until);
    return isExact;
  }
}
