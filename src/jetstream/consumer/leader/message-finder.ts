/**
 * Hot: finds the next message of a consumer. First messages that must be delivered again. Then, while fewer than
 * max_ack_pending await an acknowledgement, those that order per key has released, and new ones: the last message of
 * each subject, if the deliver policy wants those first, and then the stream in order. Budget: no allocation.
 *
 * The same message is found again until `passed` is called.
 */

import { StoredMsg } from '../../../store/stored-msg.ts';
import { headsOf, type MessageReads, StoreClosedError } from '../../../store/stream-store.ts';
import { isAheadOfReplica } from '../consumer-cluster.ts';
import type { ConsumerContext } from '../consumer-context.ts';
import type { FirstValues } from '../first-values.ts';
import type { LeaderContext, OrderGate } from './leader-context.ts';

type ConsumerView = Pick<
  ConsumerContext,
  | 'stream'
  | 'settings'
  | 'state'
  | 'skipList'
  | 'firstValues'
  | 'count'
  | 'events'
  | 'halt'
  | 'changed'
  | 'closed'
  | 'steadyMs'
>;
type LeaderView = Pick<LeaderContext, 'features' | 'signalAfter'>;

/**
 * `end`: there is none. `full`: too much awaits acknowledgement. `cold`: it is being read, and the consumer is
 * held until then. `held`: one waits behind its key from now on, or is gone; look again.
 */
export type Found = 'ok' | 'end' | 'full' | 'cold' | 'held';

/** The delay before a failed read is tried again. */
const retryReadMs = 250;

export class MessageFinder {
  private readonly consumer: ConsumerView;
  private readonly leader: LeaderView;
  /** The message that was found. */
  readonly msg = new StoredMsg();
  /** It was delivered before. */
  again = false;
  /** It has its consumer sequence, and was never sent. */
  isReleased = false;
  /** As in LeaderContext. */
  unread: LeaderContext['unread'] = undefined;
  /** When to read again after a failure, or 0. */
  private retryAtMs = 0;

  constructor(consumer: ConsumerView, leader: LeaderView) {
    this.consumer = consumer;
    this.leader = leader;
  }

  next(): Found {
    if (this.retryAtMs !== 0 && this.awaitsRetry()) return 'cold';
    const found = this.find();
    if (found !== 'cold') this.unread = undefined;
    return found;
  }

  private find(): Found {
    const { state, settings } = this.consumer;
    this.isReleased = false;
    if (state.queue.size > 0) {
      const found = this.nextAgain();
      if (found !== 'end') return found;
    }
    const { maxAckPending } = settings;
    const { order } = this.leader.features;
    const sent = order === undefined ? state.pending.count : state.sentCount - order.deferredCount;
    if (maxAckPending > 0 && sent >= maxAckPending) return 'full';
    this.again = false;
    return order === undefined ? this.nextNew() : (this.nextReleased(order) ?? this.admit(order));
  }

  private get reads(): MessageReads {
    const { stream, settings } = this.consumer;
    return settings.headersOnly ? headsOf(stream.store) : stream.store;
  }

  private nextNew(): Found {
    return this.consumer.skipList.first === 0 ? this.nextOfStream() : this.nextOfSkipList();
  }

  private nextReleased(order: OrderGate): Found | undefined {
    const { consumer } = this;
    const { state, stream } = consumer;
    for (let sequence = order.firstReleased(); sequence > 0; sequence = order.firstReleased()) {
      const read = this.reads.read(sequence, this.msg);
      if (read === 'cold') return this.warm(this.reads.warm(sequence));
      this.isReleased = read === 'ok';
      if (this.isReleased) return 'ok';
      if (isAheadOfReplica(stream, sequence)) return 'end';
      state.remove(sequence);
      consumer.changed();
    }
    return undefined;
  }

  private admit(order: OrderGate): Found {
    const found = this.nextNew();
    const admitted = found === 'ok' ? order.admit(this.msg) : 'free';
    if (admitted !== 'held') return admitted === 'free' ? found : 'end';
    this.consumer.count.value--;
    this.passed(this.msg.sequence);
    this.consumer.changed();
    return 'held';
  }

  private nextAgain(): Found {
    const { consumer } = this;
    const { state, settings, events, stream } = consumer;
    const { order, deadLetters } = this.leader.features;
    for (let sequence = state.queue.first(); sequence > 0; sequence = state.queue.first()) {
      if (deadLetters?.takesFailed(sequence) === true || order?.defers(sequence) === true) {
        state.queue.delete(sequence);
        continue;
      }
      const deliveries = state.deliveriesWithNext(sequence, true);
      const attempts = deliveries - state.withheldCount(sequence);
      if (settings.maxDeliver > 0 && attempts > settings.maxDeliver) {
        state.giveUp(sequence, deliveries - 1);
        consumer.changed();
        events.exceeded(sequence, deliveries - 1);
        continue;
      }
      const read = this.reads.read(sequence, this.msg);
      if (read === 'cold') return this.warm(this.reads.warm(sequence));
      if (read === 'ok') {
        this.again = true;
        return 'ok';
      }
      // A message that has not reached this replica yet stays pending, and becomes due again.
      if (!isAheadOfReplica(stream, sequence)) state.remove(sequence);
      state.queue.delete(sequence);
      consumer.changed();
    }
    return 'end';
  }

  private nextOfSkipList(): Found {
    const { state, stream, skipList } = this.consumer;
    for (let sequence = skipList.first; sequence > 0; sequence = skipList.first) {
      state.nextSequence = sequence;
      const { firstValues } = this.consumer;
      const overwritten = firstValues?.first === sequence && this.nextOverwritten(firstValues);
      if (overwritten) return overwritten;
      const read = this.reads.read(sequence, this.msg);
      if (read === 'cold') return this.warm(this.reads.warm(sequence, skipList.upcoming));
      if (read === 'ok') return 'ok';
      if (isAheadOfReplica(stream, sequence)) return 'end';
      this.passed(sequence);
    }
    return this.nextOfStream();
  }

  private nextOfStream(): Found {
    const { state, settings, stream, count, firstValues } = this.consumer;
    const { store } = stream;
    const read = this.reads.readNext(state.nextSequence, settings.filters, this.msg);
    if (firstValues !== undefined && read !== 'cold') {
      const next = read === 'ok' ? this.msg.sequence : Number.POSITIVE_INFINITY;
      const { first, through } = firstValues;
      if (first > 0 && first < next) return this.nextOverwritten(firstValues) ?? 'held';
      if (next > through) firstValues.end();
    }
    if (read === 'ok') {
      // Skip the messages that do not match, whether or not this one can be delivered.
      state.nextSequence = this.msg.sequence;
      return 'ok';
    }
    if (read === 'cold') {
      const isWanted = (): boolean => !this.consumer.closed;
      return this.warm(this.reads.warmNext(state.nextSequence, settings.filters, isWanted));
    }
    const { lastSequence } = store.state();
    state.passTo(lastSequence);
    count.nothingUpTo(lastSequence);
    return 'end';
  }

  /** Undefined: it was erased meanwhile. */
  private nextOverwritten(firstValues: FirstValues): Found | undefined {
    const { state, count } = this.consumer;
    const { first, snapshot } = firstValues;
    const read = snapshot.read(first, this.msg);
    if (read === 'cold') {
      const warming = snapshot.warm().catch((error: unknown) => {
        if (!(error instanceof StoreClosedError)) throw error;
        firstValues.abandon();
      });
      return this.warm(warming);
    }
    if (read === 'ok') {
      state.nextSequence = first;
      return 'ok';
    }
    count.value--;
    firstValues.onPassed(first);
    return undefined;
  }

  /** Halts the consumer until the message is loaded, and then searches again. */
  private warm(warming: Promise<void>): Found {
    const { consumer } = this;
    const release = consumer.halt();
    this.unread ??= 'loading';
    const onLoaded = (): void => {
      this.unread = 'loading';
      release();
    };
    warming.then(onLoaded, () => {
      this.unread = 'failing';
      this.retryAtMs = consumer.steadyMs + retryReadMs;
      release();
    });
    return 'cold';
  }

  /** The last read has failed, and is not repeated yet. */
  get hasFailed(): boolean {
    return this.retryAtMs !== 0;
  }

  /** Many things wake a consumer, the end of its hold among them. None of them may repeat a failed read at once. */
  private awaitsRetry(): boolean {
    const restMs = Math.ceil(this.retryAtMs - this.consumer.steadyMs);
    if (restMs > 0) this.leader.signalAfter(restMs);
    else this.retryAtMs = 0;
    return restMs > 0;
  }

  /** Moves past the new message that was found. */
  passed(sequence: number): void {
    const { state, skipList, firstValues } = this.consumer;
    state.nextSequence = skipList.pass(sequence);
    firstValues?.onPassed(sequence);
  }
}
