/**
 * num_pending: how many messages are still to come. Counted from the store once, then it follows what is
 * stored, removed and delivered; so it is exact at every moment.
 */
import { firstAtLeast } from '../../base/first-at-least.ts';
import type { ConsumerContext } from './consumer-context.ts';

type ConsumerView = Pick<
  ConsumerContext,
  'stream' | 'config' | 'settings' | 'state' | 'skipList' | 'isAssigned' | 'hold'
>;

/** What goes while it is counted may be counted or not: then it is counted once more, so often. */
const triesMax = 3;

export class PendingCount {
  private readonly consumer: ConsumerView;
  private readonly stream: { readonly removals: number };
  value = 0;
  /** Stored messages up to this sequence are counted. */
  private through = 0;

  /** `stream.removals`: how many messages were removed, ever. */
  constructor(consumer: ConsumerView, stream: { readonly removals: number }) {
    this.stream = stream;
    this.consumer = consumer;
  }

  /** Never below zero. */
  get reported(): number {
    return Math.max(0, this.value);
  }

  /** As in nats-server what comes before a start in the future is counted, until a look at the end of the stream. */
  onStored(sequence: number): void {
    if (sequence > this.through) this.value++;
  }

  /** The sequences ascend. */
  onManyStored(sequences: readonly number[]): void {
    this.value += sequences.length - firstAtLeast(sequences, this.through + 1);
  }

  /** The stream was searched to its end. */
  nothingUpTo(last: number): void {
    this.value = 0;
    if (this.through < last) this.through = last;
  }

  /** Counts from the store. Nothing is delivered meanwhile. After a cut of the front, `onFewer` gets the difference if the count falls. */
  async recount(onFewer?: (count: number) => void): Promise<void> {
    const { consumer, stream } = this;
    const release = consumer.hold();
    try {
      for (let tries = 0; tries < triesMax; tries++) {
        const before = stream.removals;
        const isExact = await this.countOnce(onFewer);
        if (isExact || stream.removals === before) return;
      }
    } finally {
      release();
    }
  }

  /** False: what went meanwhile may be counted or not. */
  private async countOnce(onFewer?: (count: number) => void): Promise<boolean> {
    const { config, settings, state, skipList, stream } = this.consumer;
    const isAfterCut = onFewer !== undefined;
    // Like nats-server, other counts take one message for each subject. A cut must not drop the rest from a running count.
    const last = config.deliver_policy === 'last_per_subject' && !isAfterCut;
    const from = Math.max(state.nextSequence, isAfterCut ? skipList.through + 1 : 0);
    let isExact = true;
    await stream.store.numPending(from, settings.filters, last, (counted) => {
      const total = counted.total + (isAfterCut ? skipList.countIn(stream.store) : 0);
      if (total < this.value) onFewer?.(this.value - total);
      this.value = total;
      this.through = counted.through;
      // A replica of a stream may still get messages that were delivered from another one.
      if (this.consumer.isAssigned && state.deliveredConsumer > 0) {
        this.through = Math.max(this.through, state.deliveredStream);
      }
      isExact = counted.isGuess !== true;
    });
    return isExact;
  }
}
