/**
 * Hot: the commit log of a consumer without a Raft group. A change counts at once, and is answered when it is on disk.
 * Budget: 2 µs, no object for an acknowledgement that is not answered. Guarded by the bench rows of consumers with acks.
 */

import { type Nanos, setNanos } from '../../base/nanos.ts';
import type { ConsumerDelta } from '../../store/consumer-store.ts';
import type { ConsumerStateView } from '../../store/format/consumer-state.ts';
import type { CommitLog, Outlet } from './commit-log.ts';
import type { ConsumerContext } from './consumer-context.ts';
import type { WaitingRequest } from './leader/wait-queue.ts';
import { DeliveryState } from './state/delivery-state.ts';
import { stateView } from './state/recovered-state.ts';

type ConsumerView = Pick<
  ConsumerContext,
  'host' | 'account' | 'store' | 'keeper' | 'committed' | 'retention' | 'changed'
> & { readonly ordered: { onRequest(request: WaitingRequest): void } | undefined };

const noPayload = Buffer.alloc(0);
const stamp: Nanos = { hi: 0, lo: 0 };
/** The note of a delivery costs about as much as writing this many entries of the state. */
const entriesPerNote = 16;
/** Even an empty state replaces a file, which costs more than this many notes. */
const notesPerState = 64;

export class LocalCommitLog implements CommitLog {
  readonly state: DeliveryState;
  readonly outlet: Outlet;
  readonly isFull = false;
  readonly onRequest: CommitLog['onRequest'] = undefined;
  private readonly consumer: ConsumerView;
  /** Where a reset leads to that is not durable yet. */
  private afterReset: DeliveryState | undefined = undefined;
  /** How many more deliveries get a note, so that the next `commit` need not write the whole state. -1: one has got none. */
  private notesLeft = -1;

  constructor(consumer: ConsumerView) {
    this.consumer = consumer;
    this.state = consumer.committed;
    this.outlet = consumer.account.delivery;
    const { ordered, keeper } = consumer;
    if ((ordered ?? keeper) === undefined) return;
    this.onRequest = (request) => {
      ordered?.onRequest(request);
      keeper?.onRequest(request);
    };
  }

  /** What the consumer's store is to write. */
  viewState(): ConsumerStateView {
    const state = stateView(this.afterReset ?? this.state);
    if (this.consumer.retention.active) return state;
    const redelivered = new Map<number, number>();
    // Entries up to the floor keep no message here, and tnatsd 0.5 cannot read them.
    for (const [sequence, count] of state.redelivered)
      if (sequence > state.ackFloorStream) redelivered.set(sequence, count);
    return { ...state, redelivered };
  }

  ack(sequence: number, reply: string): void {
    const wasPending = this.state.ack(sequence);
    const { retention, store } = this.consumer;
    if (reply !== '' || retention.active) {
      this.commit('ack', sequence, reply);
      return;
    }
    // Clients wait for the last of several acknowledgements. Its commit covers the others, by their notes or by the whole state.
    if (wasPending && this.notesLeft >= 0) store?.note(this.deltaOf('ack', sequence));
    this.consumer.changed();
  }

  ackAll(sequence: number, delivery: number, reply: string): void {
    const before: number[] = [];
    const { retention } = this.consumer;
    const onAcked = retention.active
      ? (acked: number) => acked === sequence || before.push(acked)
      : undefined;
    const removes = this.state.ackAll(sequence, delivery, onAcked) && retention.active;
    if (reply === '' && !removes) this.consumer.changed();
    else this.commit('ackAll', sequence, reply);
    if (before.length > 0) void retention.onManyAcked(before);
  }

  ackByDelivery(sequence: number): void {
    this.commit('delivered', sequence, '');
  }

  /** Makes a change durable, answers then, and removes what nobody needs any more. */
  private commit(kind: ConsumerDelta['kind'], sequence: number, reply: string): void {
    const { store, account, retention } = this.consumer;
    if (store === undefined) this.respondSoon(reply);
    else {
      const respond = (error?: Error): void => {
        if (error === undefined && reply !== '') account.publish(reply, noPayload);
      };
      store.commit(this.deltaOf(kind, sequence), respond);
      this.allowNotes();
    }
    retention.onAcked(sequence);
  }

  private deltaOf(
    kind: ConsumerDelta['kind'],
    sequence: number,
    deliveries = 1,
    timeMs = 0,
  ): ConsumerDelta {
    const { state } = this;
    const isOfDelivery = kind === 'delivered' || kind === 'progress';
    // Whole seconds, as in o.dat.
    setNanos(stamp, Math.floor(timeMs / 1000), 0);
    return {
      kind,
      streamSequence: sequence,
      consumerSequence: isOfDelivery ? state.deliveredConsumer : state.floorConsumer,
      deliveries,
      timeHi: stamp.hi,
      timeLo: stamp.lo,
    };
  }

  /** One commit suggests that another will follow. Deliveries get notes for it, as long as these cost less than the state. */
  private allowNotes(): void {
    const { pending, redeliveries, policy } = this.state;
    // With the other policies, a commit needs no earlier delivery.
    const least = policy === 'explicit' ? notesPerState : 0;
    this.notesLeft = least + Math.floor((pending.count + redeliveries.size) / entriesPerNote);
  }

  onNumbered(sequence: number, deliveries: number, timeMs: number): void {
    if (this.notesLeft < 0 || --this.notesLeft < 0) return;
    this.consumer.store?.note(this.deltaOf('delivered', sequence, deliveries, timeMs));
  }

  commitFinished(sequences: readonly number[], done: (error?: Error) => void): void {
    const { store } = this.consumer;
    if (store === undefined) {
      done();
      return;
    }
    const deltas = sequences.map((sequence) => {
      const count = this.state.redeliveries.get(sequence);
      return this.deltaOf(count === undefined ? 'ack' : 'givenUp', sequence, count);
    });
    for (const delta of deltas.slice(0, -1)) store.note(delta);
    store.commit(deltas.at(-1)!, done);
    this.allowNotes();
  }

  commitProgress(sequence: number): Promise<void> {
    const { store } = this.consumer;
    const { pending } = this.state;
    const slot = pending.find(sequence);
    // The response must not outlive what has finished the message, or made it wait for its dead letter.
    if (store === undefined || slot < 0 || this.state.isTerminated(sequence)) return this.settled();
    const delta = this.deltaOf('progress', sequence, 1, pending.stamp(slot));
    this.allowNotes();
    return new Promise((resolve, reject) => {
      store.commit(delta, (error) => (error === undefined ? resolve() : reject(error)));
    });
  }

  async settled(): Promise<void> {
    await this.consumer.store?.flush();
  }

  /** Without a store nothing has to become durable. */
  private respondSoon(reply: string): void {
    if (reply === '') return;
    const { account, host } = this.consumer;
    host.deliverer.afterwards(() => account.publish(reply, noPayload));
  }

  /** What is written is where the consumer will begin; it does so in the moment when that is durable. */
  async reset(first: number, resets: number, begin: () => void): Promise<void> {
    const { store } = this.consumer;
    if (store === undefined) {
      begin();
      this.consumer.changed();
      return;
    }
    this.afterReset = new DeliveryState(this.state.policy);
    this.afterReset.start(first, resets);
    await store.flush((error) => {
      this.afterReset = undefined;
      if (error === undefined) begin();
    });
  }

  sendStatus(to: string, header: Buffer): void {
    this.consumer.account.publish(to, noPayload, header);
  }
}
