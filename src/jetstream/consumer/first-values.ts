/**
 * Keeps the first values of a watch, or a list of keys, complete while keys are overwritten.
 *
 * Clients end such a list after as many messages as were pending at its beginning. The newer value of an overwritten key comes after
 * that point, so the key would be missing. Therefore the consumer delivers the older value too, from a snapshot of the store. Messages
 * that are deleted, purged or expired are not delivered.
 */

import type { Timer } from '../../platform/clock.ts';
import { SequenceSet } from '../../store/format/sequence-set.ts';
import type { StoreSnapshot } from '../../store/stream-store.ts';
import { matchesSubject } from '../../subject/match.ts';
import { isLiteral } from '../../subject/tokens.ts';
import type { ConsumerConfig } from '../config/consumer-config.ts';
import type { StreamConfig } from '../config/stream-config.ts';
import type { ConsumerContext } from './consumer-context.ts';
import { hasClient, type Served } from './has-client.ts';

type ConsumerView = Pick<
  ConsumerContext,
  'host' | 'stream' | 'settings' | 'state' | 'skipList' | 'count' | 'complain'
> &
  Served;

/** A snapshot keeps blocks on the disk, so it ends when its client has taken nothing for this long, and is gone. */
export const firstValuesIdleMs = 60_000;
/** A client that is still there may be working through what flow control has let pass. It gets this many intervals. */
const slowIntervalsMax = 60;

/** What a stream notifies while a list is under way. */
export interface OverwriteListener {
  onOverwritten(sequence: number, subject: string): void;
  /** The whole stream was purged. */
  abandon(): void;
  end(): void;
}

/** Of a list that another consumer has begun. The snapshot belongs to the one that continues it. */
export interface EarlierValues {
  readonly through: number;
  readonly snapshot: StoreSnapshot;
  readonly overwritten: SequenceSet;
}

export function needsFirstValues(
  config: ConsumerConfig,
  filters: readonly string[],
  stream: StreamConfig,
): boolean {
  return (
    config.deliver_policy === 'last_per_subject' &&
    config.ack_policy === 'none' &&
    !config.durable_name &&
    stream.max_msgs_per_subject > 0n &&
    // With one key, its newer value simply takes the place of the older one.
    !(filters.length === 1 && isLiteral(filters[0]!))
  );
}

export class FirstValues implements OverwriteListener {
  readonly snapshot: StoreSnapshot;
  /** The end of the stream when the consumer began. */
  readonly through: number;
  /** The overwritten messages that are still to be delivered. */
  private readonly overwritten = new SequenceSet();
  private readonly consumer: ConsumerView;
  private readonly onEnd: () => void;
  private readonly timer: Timer;
  private hasStarted = false;
  private deliveredBefore = 0;
  private idleIntervals = 0;

  constructor(consumer: ConsumerView, onEnd: () => void, earlier?: EarlierValues) {
    const { store } = consumer.stream;
    this.consumer = consumer;
    this.onEnd = onEnd;
    this.through = earlier?.through ?? store.state().lastSequence;
    this.snapshot = earlier?.snapshot ?? store.snapshot(consumer.settings.filters, this.through);
    earlier?.overwritten.ranges((first, last) => {
      this.overwritten.addRange(first, last);
      return true;
    });
    this.timer = consumer.host.timers.every(firstValuesIdleMs, () => this.endIfIdle());
  }

  /** The number of messages that are still to be delivered, although the stream no longer has them. */
  get size(): number {
    return this.overwritten.size;
  }

  /** The first of them, or 0. */
  get first(): number {
    return this.overwritten.size === 0 ? 0 : this.overwritten.min;
  }

  /** Called when the consumer has chosen its first messages, before it counts them. */
  onStarted(): void {
    const { overwritten } = this;
    this.hasStarted = true;
    overwritten.deleteFrom(this.through + 1);
    for (let at = overwritten.next(1); at > 0; at = overwritten.next(at + 1))
      if (!this.isToCome(at)) overwritten.delete(at);
  }

  onOverwritten(sequence: number, subject: string): void {
    const { settings, count } = this.consumer;
    if (sequence > this.through || (this.hasStarted && !this.isToCome(sequence))) return;
    if (!settings.filters.some((filter) => matchesSubject(filter, subject))) return;
    this.overwritten.add(sequence);
    // The consumer hears of the removal too, and counts one less.
    count.value++;
  }

  private isToCome(sequence: number): boolean {
    return this.consumer.skipList.isToCome(sequence, this.consumer.state.nextSequence);
  }

  onPassed(sequence: number): void {
    if (this.overwritten.size > 0) this.overwritten.delete(sequence);
    if (sequence >= this.through) this.end();
  }

  private endIfIdle(): void {
    const { deliveredConsumer } = this.consumer.state;
    this.idleIntervals = deliveredConsumer === this.deliveredBefore ? this.idleIntervals + 1 : 0;
    if (this.idleIntervals >= (hasClient(this.consumer) ? slowIntervalsMax : 1)) this.abandon();
    this.deliveredBefore = deliveredConsumer;
  }

  /** The consumer goes on with what the stream has now. */
  abandon(): void {
    const { consumer, size } = this;
    this.end();
    if (size > 0) consumer.count.recount().catch((error) => consumer.complain(error));
  }

  end(): void {
    this.timer.clear();
    this.snapshot.close();
    this.onEnd();
  }
}
