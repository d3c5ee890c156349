/**
 * Hot: what a consumer knows about its messages: how far it has delivered, which await an acknowledgement, which must
 * be delivered again, and how often they were. No I/O, no clock: times are parameters. Budget: no allocation per
 * delivery or acknowledgement. Guarded by delivery-state.test.ts (a model) and the bench rows of consumers.
 *
 * There are two numberings: the stream's sequences, and the consumer's own, which counts deliveries, including
 * repeated ones. An entry keeps the consumer sequence of its *first* delivery. Everything up to the acknowledgement
 * floor (a pair of both) is finished. Behind it are pending entries (PendingRing) and messages that were acknowledged
 * out of order. As in nats-server, the floor is just before the oldest pending entry; without pending entries it is at
 * the last delivery; and where one acknowledgement covers all earlier messages, it is at the acknowledged message.
 * Giving a message up does not move the floor.
 *
 * `redeliveries` counts repeated deliveries of a sequence. It is kept longer than the pending entry of a message that
 * reached max_deliver: such a message stays in an interest stream until it is removed.
 *
 * With order per key an entry may be _unsent_: it has its consumer sequence, and waits behind an earlier message with its key.
 * It has no ack_wait, and does not count against max_ack_pending.
 */
import { firstAtLeast } from '../../../base/first-at-least.ts';
import { LazyMap } from '../../../base/lazy-collections.ts';
import type { Pieces } from '../../../platform/work-turns.ts';
import type { AckPolicy } from '../../config/consumer-config.ts';
import { PendingRing, terminatedStampMs, unsentStampMs } from './pending-ring.ts';
import { RedeliveryQueue } from './redelivery-queue.ts';

/** What `expire` does with entries that waited long enough. */
export interface ExpiryRules {
  readonly ackWaitMs: number;
  readonly backoffMs: readonly number[];
  /** 0: without end. */
  readonly maxDeliver: number;
  /** Below it nothing is in the stream any more. */
  readonly firstSequence: number;
  /** The message will not be delivered again. `deliveries`: how often it was. */
  onExceeded(sequence: number, deliveries: number): void;
  /** The pending sequences that are not unsent, ascending; undefined: nobody keeps a list. */
  sentSequences?(): Float64Array | undefined;
  /** It is due. True: it stays pending, and is neither delivered again nor given up. */
  keeps?(sequence: number): boolean;
}

/** Notified in the middle of a change: it must not change the state. */
export interface StateListener {
  /** The message is no longer pending, for whatever reason. Only of policy explicit. */
  onFinished(sequence: number): void;
  /** The consumer begins anew. */
  onStart(): void;
}

/** nats-server fires the timer of pending messages this much late, to take bursts together. */
export const ackWaitDelayMs = 1;
/** So many are queued or given up in one look. The others stay due, and the next look follows at once. */
const expiredPerLook = 16_384;
const expiredPerPiece = 4096;

export class DeliveryState {
  readonly policy: AckPolicy;
  readonly pending = new PendingRing();
  readonly redeliveries = new LazyMap<number, number>();
  readonly queue = new RedeliveryQueue();
  /** By sequence, the text of a `+TERM` that waits for its dead letter, if it has one. */
  readonly termTexts = new LazyMap<number, string>();
  /** Pending messages with deliveries that reached no client: how many, and which was the last. Only the leader knows them. */
  private readonly withheld = new LazyMap<
    number,
    { readonly count: number; readonly last: number }
  >();
  /** This server reports a withheld message while it is being sent, before `deliver`. Whoever sends sets this to 0 first. */
  withheldEarly = 0;
  /** The stream sequence from which the next new message is looked for. */
  nextSequence = 1;
  /** The last message delivered, in both numberings; before the first one, where the consumer started. */
  deliveredStream = 0;
  deliveredConsumer = 0;
  floorStream = 0;
  floorConsumer = 0;
  /**
   * Where CONSUMER.RESET begins anew: behind this. nats-server's floor in memory, which also passes over what was given
   * up and what is not for this consumer. `resetDelivery` is its consumer sequence.
   */
  resetFloor = 0;
  private resetDelivery = 0;
  /**
   * How often it was reset while it had order per key or dead letters. Consumer sequences begin again after a reset, so only
   * this tells a delivery or a dead letter from an earlier one of the same message.
   */
  resets = 0;
  listener: StateListener | undefined = undefined;

  constructor(policy: AckPolicy) {
    this.policy = policy;
  }

  /** Messages that were sent and await their acknowledgement. */
  get sentCount(): number {
    return this.pending.count - this.pending.unsent;
  }

  /** Begins, or begins anew, before `sequence`. */
  start(sequence: number, resets = this.resets): void {
    this.resets = resets;
    this.pending.clear();
    this.redeliveries.clear();
    this.queue.clear();
    this.termTexts.clear();
    this.withheld.clear();
    this.nextSequence = sequence;
    this.deliveredStream = sequence - 1;
    this.floorStream = sequence - 1;
    this.deliveredConsumer = 0;
    this.floorConsumer = 0;
    this.resetFloor = sequence - 1;
    this.resetDelivery = 0;
    this.listener?.onStart();
  }

  /** What was found on disk goes on from its floor. */
  startAtFloor(): void {
    this.resetFloor = this.floorStream;
    this.resetDelivery = this.floorConsumer;
  }

  /** Nothing was delivered, wherever it starts. */
  showUntouched(): void {
    this.deliveredStream = 0;
    this.floorStream = 0;
  }

  /** How often the message will have been delivered with the next delivery. */
  deliveriesWithNext(sequence: number, again: boolean): number {
    return again ? (this.redeliveries.get(sequence) ?? 0) + 2 : 1;
  }

  /** The message went out, for the `deliveries`th time. */
  deliver(sequence: number, deliveries: number, nowMs: number): void {
    const delivery = ++this.deliveredConsumer;
    if (sequence > this.deliveredStream) this.deliveredStream = sequence;
    if (deliveries > 1) this.redeliveries.set(sequence, deliveries - 1);
    if (this.policy === 'none') {
      this.floorConsumer = delivery;
      this.floorStream = this.deliveredStream;
      this.resetFloor = sequence;
      return;
    }
    const slot = deliveries > 1 ? this.pending.find(sequence) : -1;
    if (slot >= 0) this.pending.setStamp(slot, nowMs);
    else this.pending.add(sequence, delivery, nowMs);
  }

  /** The message gets its consumer sequence now, and goes out later. */
  reserve(sequence: number): void {
    this.deliver(sequence, 1, unsentStampMs);
  }

  /** An unsent message went out, for the first time. */
  deliverReserved(sequence: number, nowMs: number): void {
    const slot = this.pending.find(sequence);
    if (slot >= 0) this.pending.setStamp(slot, nowMs);
  }

  /** It was sent, and awaits its acknowledgement. */
  isSent(sequence: number): boolean {
    const slot = this.pending.find(sequence);
    return slot >= 0 && !this.pending.isUnsent(slot);
  }

  /** It is pending, and has not gone out. */
  isUnsent(sequence: number): boolean {
    if (this.pending.unsent === 0) return false;
    const slot = this.pending.find(sequence);
    return slot >= 0 && this.pending.isUnsent(slot);
  }

  /** A message that was sent is terminated, and stays pending until its dead letter is stored. */
  markTerminated(sequence: number, text: string): void {
    if (text !== '') this.termTexts.set(sequence, text);
    this.pending.setStamp(this.pending.find(sequence), terminatedStampMs);
  }

  isTerminated(sequence: number): boolean {
    const slot = this.pending.find(sequence);
    return slot >= 0 && this.pending.stamp(slot) === terminatedStampMs;
  }

  /**
   * Acknowledges one message (policy explicit). False: it was not pending; nothing changes but that
   * its redeliveries are forgotten.
   */
  ack(sequence: number): boolean {
    if (this.redeliveries.size > 0) this.redeliveries.delete(sequence);
    if (this.queue.size > 0) this.queue.delete(sequence);
    const slot = this.pending.find(sequence);
    if (slot < 0) return false;
    this.takeOut(slot, sequence, true);
    return true;
  }

  /**
   * Acknowledges a message and all before it. False: all of them were already. `onAcked` hears of each
   * that was pending.
   */
  ackAll(sequence: number, delivery: number, onAcked?: (sequence: number) => void): boolean {
    if (delivery <= this.floorConsumer || sequence <= this.floorStream) return false;
    const { pending } = this;
    const slot = pending.find(sequence);
    // Not that of a redelivery: the floor would pass messages that are pending.
    const first = slot < 0 ? delivery : pending.delivery(slot);
    while (pending.count > 0 && pending.sequence(0) <= sequence) {
      const acked = pending.sequence(0);
      pending.remove(0);
      this.redeliveries.delete(acked);
      this.queue.delete(acked);
      if (this.withheld.size > 0) this.withheld.delete(acked);
      onAcked?.(acked);
    }
    this.redeliveries.delete(sequence);
    this.floorConsumer = pending.count === 0 ? this.deliveredConsumer : first;
    this.floorStream = pending.count === 0 ? this.deliveredStream : sequence;
    this.startAtFloor();
    return true;
  }

  /**
   * The message is no longer pending. A floor moves if the message was the next behind it, but the acknowledgement floor only
   * with `isAcked`. Behind a message that was given up it waits until nothing is pending, as in nats-server.
   */
  private takeOut(slot: number, sequence: number, isAcked: boolean): void {
    const { pending } = this;
    this.listener?.onFinished(sequence);
    if (this.termTexts.size > 0) this.termTexts.delete(sequence);
    if (this.withheld.size > 0) this.withheld.delete(sequence);
    const before = pending.remove(slot) - 1;
    const isEmpty = pending.count === 0;
    const delivery = isEmpty ? this.deliveredConsumer : pending.delivery(0) - 1;
    const passed = isEmpty ? this.nextSequence - 1 : pending.sequence(0) - 1;
    if (isEmpty || before === this.resetDelivery) {
      this.resetDelivery = delivery;
      this.resetFloor = passed;
    }
    if (isAcked && (isEmpty || before === this.floorConsumer)) {
      this.floorConsumer = delivery;
      this.floorStream = isEmpty ? this.deliveredStream : passed;
    }
  }

  /** It may be delivered again at once. False: it is not pending. */
  nak(sequence: number): boolean {
    if (this.pending.find(sequence) < 0) return false;
    this.queue.add(sequence);
    return true;
  }

  /** The current delivery, the `deliveries`th of this message, reached no client. A report of another delivery is ignored. */
  withhold(sequence: number, deliveries: number): void {
    if (!this.isSent(sequence) || deliveries !== (this.redeliveries.get(sequence) ?? 0) + 1) {
      this.withheldEarly = sequence;
      return;
    }
    const { count = 0, last = 0 } = this.withheld.get(sequence) ?? {};
    if (deliveries > last) this.withheld.set(sequence, { count: count + 1, last: deliveries });
  }

  /** So many deliveries of the message do not count against max_deliver. */
  withheldCount(sequence: number): number {
    return this.withheld.get(sequence)?.count ?? 0;
  }

  /** Whether acknowledging all through this message would include an earlier one whose current delivery was withheld. */
  coversWithheld(sequence: number): boolean {
    if (this.withheld.size === 0) return false;
    for (const [earlier, { last }] of this.withheld) {
      if (earlier < sequence && last > (this.redeliveries.get(earlier) ?? 0)) return true;
    }
    return false;
  }

  /** Its time to be acknowledged runs from `ms`. False: it is not pending, unsent, or terminated. */
  touch(sequence: number, ms: number): boolean {
    const slot = this.pending.find(sequence);
    if (slot < 0 || this.pending.isUnsent(slot) || this.isTerminated(sequence)) return false;
    // The delay of a nak may lead anywhere, and o.dat has whole seconds.
    const looksMarked = ms >= unsentStampMs && ms < terminatedStampMs + 1000;
    this.pending.setStamp(slot, looksMarked ? 0 : ms);
    return true;
  }

  /** Gives a message up that is not delivered again; `deliveries` as they count from now on. */
  giveUp(sequence: number, deliveries: number): void {
    const slot = this.pending.find(sequence);
    if (slot >= 0) this.takeOut(slot, sequence, false);
    this.queue.delete(sequence);
    this.redeliveries.set(sequence, deliveries);
  }

  /**
   * Queues for redelivery what waited too long. Returns the milliseconds until the next look; 0:
   * nothing awaits an acknowledgement.
   */
  expire(nowMs: number, rules: ExpiryRules): number {
    const { pending } = this;
    const { ackWaitMs, backoffMs, firstSequence } = rules;
    let next = backoffMs.length > 0 ? backoffMs.at(-1)! : ackWaitMs + ackWaitDelayMs;
    const expired: number[] = [];
    const over: number[] = [];
    const sent = pending.unsent > 0 ? rules.sentSequences?.() : undefined;
    const count = sent?.length ?? pending.slots;
    for (let at = 0; at < count; at++) {
      const slot = sent === undefined ? at : pending.find(sent[at]!);
      if (!pending.isLive(slot) || pending.isUnsent(slot)) continue;
      const sequence = pending.sequence(slot);
      if (sequence < firstSequence || sequence <= this.floorStream) {
        over.push(sequence);
        continue;
      }
      const elapsed = nowMs - pending.stamp(slot);
      let deadline = ackWaitMs;
      if (backoffMs.length > 0) {
        const done = Math.min(this.redeliveries.get(sequence) ?? 0, backoffMs.length - 1);
        deadline = backoffMs[done]!;
        next = Math.min(next, backoffMs[Math.min(done + 1, backoffMs.length - 1)]!);
      }
      if (elapsed < deadline) next = Math.min(next, deadline - elapsed);
      else if (!this.queue.has(sequence)) expired.push(sequence);
    }
    for (const sequence of over) this.ack(sequence);
    if (!this.queueExpired(expired, nowMs, rules, expiredPerLook)) next = 1;
    if (this.sentCount > 0) return Math.max(1, next);
    this.queue.clear();
    return 0;
  }

  /** `expired` ascends. Their stamps keep their distances, so that they come due in order again. False: some are left. */
  private queueExpired(
    expired: readonly number[],
    nowMs: number,
    rules: ExpiryRules,
    max: number,
  ): boolean {
    let shift = -1;
    let count = 0;
    for (const sequence of expired) {
      if (count === max) return false;
      // One that is kept is due in every look, and must not use up the share of the others.
      if (rules.keeps?.(sequence) === true) continue;
      count++;
      if (this.exceeded(sequence, rules)) continue;
      const slot = this.pending.find(sequence);
      const stamp = this.pending.stamp(slot);
      if (shift < 0) shift = nowMs - stamp;
      this.pending.setStamp(slot, stamp + shift);
      this.queue.add(sequence);
    }
    return true;
  }

  private exceeded(sequence: number, rules: ExpiryRules): boolean {
    const { maxDeliver } = rules;
    if (maxDeliver <= 0) return false;
    const again = this.redeliveries.get(sequence) ?? 0;
    const counted = Math.max(1, again);
    if (counted < maxDeliver + this.withheldCount(sequence)) return false;
    this.giveUp(sequence, counted);
    rules.onExceeded(sequence, again + 1);
    return true;
  }

  /** Everything pending becomes due, because the receiver changed. Nothing may be delivered between the pieces. */
  *expireAll(nowMs: number, rules: ExpiryRules): Pieces<void> {
    const all: number[] = [];
    for (let slot = 0; slot < this.pending.slots; slot++) {
      if (!this.pending.isLive(slot) || this.pending.isUnsent(slot)) continue;
      all.push(this.pending.sequence(slot));
    }
    const isDue = (sequence: number): boolean => this.isSent(sequence) && !this.queue.has(sequence);
    for (let at = 0; at < all.length; at += expiredPerPiece) {
      if (at > 0) yield;
      const due = all.slice(at, at + expiredPerPiece).filter(isDue);
      this.queueExpired(due, nowMs, rules, due.length);
    }
  }

  /**
   * The stream was purged, and of what is left nothing before `first` is for this consumer. What was
   * removed is no longer pending. Delivered counts then as far as the consumer looked.
   */
  passPurged(first: number): void {
    const { pending } = this;
    if (this.nextSequence < first) this.nextSequence = first;
    let floor = Math.max(this.floorStream, first - 1);
    if (pending.count === 0) {
      this.redeliveries.clear();
      this.queue.clear();
      this.floorConsumer = this.deliveredConsumer;
      floor = this.nextSequence - 1;
    } else floor = Math.min(floor, pending.sequence(0) - 1);
    this.floorStream = Math.max(this.floorStream, floor);
    this.resetFloor = Math.max(this.resetFloor, floor);
    this.deliveredStream = Math.max(this.deliveredStream, this.nextSequence - 1);
  }

  /** Nothing more up to `last`, the end of the stream, is for this consumer. */
  passTo(last: number): void {
    if (this.nextSequence <= last) this.nextSequence = last + 1;
  }

  /** Nothing before `first` is in the stream any more, so none of it is pending. False: none was. */
  dropBefore(first: number): boolean {
    const { pending } = this;
    const before = pending.count;
    while (pending.count > 0 && pending.sequence(0) < first) this.ack(pending.sequence(0));
    return pending.count < before;
  }

  /**
   * The message left the stream. Returns its consumer sequence when it was pending, else 0. `acknowledges`:
   * that counts as its acknowledgement, which may be one of all before it, as in nats-server.
   */
  remove(sequence: number): number {
    const slot = this.pending.find(sequence);
    const delivery = slot < 0 ? 0 : this.pending.delivery(slot);
    if (slot >= 0 || this.redeliveries.size > 0) this.ack(sequence);
    return delivery;
  }

  /** Those of these ascending sequences that are pending or were delivered again, in the same order. `remove` ignores the others. */
  knownAmong(sequences: readonly number[]): number[] {
    const { pending, redeliveries } = this;
    const known: number[] = [];
    if (pending.count > 0) {
      const end = firstAtLeast(sequences, pending.sequence(pending.slots - 1) + 1);
      for (let at = firstAtLeast(sequences, pending.sequence(0)); at < end; at++) {
        if (pending.find(sequences[at]!) >= 0) known.push(sequences[at]!);
      }
    }
    if (redeliveries.size === 0) return known;
    const repeated =
      redeliveries.size < sequences.length
        ? [...redeliveries.keys()].filter((one) => sequences[firstAtLeast(sequences, one)] === one)
        : sequences.filter((one) => redeliveries.has(one));
    return known.concat(repeated.filter((one) => pending.find(one) < 0)).sort((a, b) => a - b);
  }

  /** Are all of its messages from this sequence on still needed here? */
  needsAllFrom(sequence: number): boolean {
    return (
      sequence > this.floorStream && (this.policy !== 'explicit' || sequence >= this.nextSequence)
    );
  }

  /** Is the message still needed here, given that it is one of this consumer's? */
  needs(sequence: number): boolean {
    if (this.redeliveries.size > 0 && this.redeliveries.has(sequence)) return true;
    if (sequence <= this.floorStream) return false;
    if (this.policy !== 'explicit') return true;
    return sequence >= this.nextSequence || this.pending.find(sequence) >= 0;
  }
}
