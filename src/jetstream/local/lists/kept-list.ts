/** What one replica keeps so that it can continue a list of keys, or the first values of a watch. See kept-lists.ts. */
import { firstAtLeast } from '../../../base/first-at-least.ts';
import { SequenceSet } from '../../../store/format/sequence-set.ts';
import { StoreClosedError, type StoreSnapshot } from '../../../store/stream-store.ts';
import type { Consumer } from '../../consumer/consumer.ts';
import type { OverwriteListener } from '../../consumer/first-values.ts';
import type { Stream } from '../stream.ts';

export interface ListReader {
  readonly name: string;
  /** The end of its list while that is under way, and otherwise 0. Undefined: the reader is deleted. */
  through(): number | undefined;
}

export class KeptList implements OverwriteListener {
  readonly stream: Stream;
  readonly filters: readonly string[];
  /** Where its client listens now. */
  inbox: string;
  /** The reader that delivers it, once that is announced. */
  reader: ListReader | undefined;
  /** The end of the stream when the list began. It is known with the reader. */
  through = Number.MAX_SAFE_INTEGER;
  /** Its client has been seen to listen. */
  wasHeard = false;
  /** Its reader has moved, or its client has lost its connection. So the client may replace the reader. */
  isInterrupted = false;
  idleTicks = 0;
  /** The end of this replica when it began to keep the list. */
  private readonly keptFrom: number;
  /** Of all subjects. A consumer takes only those that are in its list. */
  private readonly overwritten = new SequenceSet();
  private readonly onEnd: () => void;
  /** Only its copies are read. */
  private snapshot: StoreSnapshot;

  constructor(stream: Stream, filters: readonly string[], inbox: string, onEnd: () => void) {
    this.stream = stream;
    this.filters = filters;
    this.inbox = inbox;
    this.onEnd = onEnd;
    this.keptFrom = stream.store.state().lastSequence;
    this.snapshot = stream.store.snapshot(filters, this.through);
    stream.consumers.audiences.addList(this);
  }

  /** False if this replica was ahead of the list's beginning when it heard of it. */
  get isComplete(): boolean {
    return this.keptFrom <= this.through;
  }

  endAt(through: number): void {
    const { snapshot } = this;
    this.through = through;
    this.snapshot = snapshot.copy(through);
    snapshot.close();
  }

  onOverwritten(sequence: number): void {
    if (sequence <= this.through) this.overwritten.add(sequence);
  }

  /** The same as `continueIn` for one that replaces the list's reader. */
  begin(consumer: Consumer): Promise<void> {
    const sequence = Math.max(1, Number(consumer.config.opt_start_seq ?? 0n));
    consumer.startAt({ sequence, skipList: null, resume: 0 });
    return this.continueIn(consumer);
  }

  /** Has a consumer that is being created deliver the rest of the list, from its next sequence on. */
  async continueIn(consumer: Consumer): Promise<void> {
    const { through, overwritten } = this;
    const snapshot = this.snapshot.copy(through);
    const values = this.stream.consumers.keepValues(consumer, { through, snapshot, overwritten });
    try {
      const lasts = await snapshot.lasts(through, 0);
      const sequence = consumer.state.nextSequence;
      const skipList = lasts.subarray(firstAtLeast(lasts, sequence));
      if (skipList.length === 0) return values.end();
      consumer.skipList.startAt({ sequence, skipList, resume: through });
      values.onStarted();
    } catch (error) {
      // The stream was purged or replaced, so the older values are gone for good.
      if (!(error instanceof StoreClosedError)) throw error;
      values.end();
    }
  }

  abandon(): void {
    this.end();
  }

  end(): void {
    if (!this.stream.consumers.audiences.removeList(this)) return;
    this.snapshot.close();
    this.onEnd();
  }
}
