/**
 * Hot: the state that the leader of a consumer works with. It is ahead of what is committed, and proposes an op for
 * each change that the next leader has to know. Which messages are due again is not among them: that follows from
 * their times. Budget: one op for a delivery, one for an acknowledgement.
 */
import { DeliveryState } from '../../consumer/state/delivery-state.ts';
import { encodedState, restoreState } from '../../consumer/state/recovered-state.ts';
import { encodeDelivered, encodePosition, encodeReset } from './consumer-ops.ts';

export interface Proposer {
  /** So much waits for a quorum that what is only nice to know is left out. */
  readonly isOverrun: boolean;
  propose(op: Buffer): void;
  /** For the op of a message that is held back. */
  proposeDelivered(op: Buffer): void;
  proposeAcked(delivery: number, sequence: number): void;
  /** Where nothing is acknowledged, the last delivery stands for all before it. */
  noteLatest(delivery: number, sequence: number, nowMs: number): void;
}

export class ProposingState extends DeliveryState {
  private readonly proposer: Proposer | undefined;

  constructor(from: DeliveryState, proposer: Proposer) {
    super(from.policy);
    restoreState(this, encodedState(from));
    this.proposer = proposer;
  }

  override start(sequence: number, resets = this.resets): void {
    super.start(sequence, resets);
    this.proposer?.propose(encodeReset(sequence, resets));
  }

  /** The time is that of the delivery. nats-server tells that of the message, and its next leader does not wait. */
  override deliver(sequence: number, deliveries: number, nowMs: number): void {
    super.deliver(sequence, deliveries, nowMs);
    if (this.policy === 'none') this.proposer?.noteLatest(this.deliveredConsumer, sequence, nowMs);
    else
      this.proposer?.proposeDelivered(
        encodeDelivered(this.deliveredConsumer, sequence, deliveries, nowMs),
      );
  }

  override deliverReserved(sequence: number, nowMs: number): void {
    super.deliverReserved(sequence, nowMs);
    this.proposePending(sequence, 1);
  }

  override ack(sequence: number): boolean {
    const slot = this.pending.find(sequence);
    if (slot >= 0 || this.redeliveries.has(sequence)) {
      // Without a consumer sequence the op does not cover earlier messages, whatever the policy.
      const isNumbered = slot === 0 || (slot > 0 && this.policy === 'explicit');
      this.proposer?.proposeAcked(isNumbered ? this.pending.delivery(slot) : 0, sequence);
    }
    return super.ack(sequence);
  }

  /** The numbers are a client's. */
  override ackAll(
    asked: number,
    askedDelivery: number,
    onAcked?: (sequence: number) => void,
  ): boolean {
    const sequence = Math.min(Math.floor(asked), this.deliveredStream);
    const delivery = Math.min(Math.floor(askedDelivery), this.deliveredConsumer);
    if (!super.ackAll(sequence, delivery, onAcked)) return false;
    this.proposer?.proposeAcked(delivery, sequence);
    return true;
  }

  override touch(sequence: number, ms: number): boolean {
    if (!super.touch(sequence, ms)) return false;
    if (this.proposer?.isOverrun === false) this.proposePending(sequence, 1);
    return true;
  }

  override markTerminated(sequence: number, text: string): void {
    super.markTerminated(sequence, text);
    this.proposePending(sequence, 1, text);
  }

  override giveUp(sequence: number, deliveries: number): void {
    this.proposePending(sequence, deliveries + 1);
    super.giveUp(sequence, deliveries);
  }

  private proposePending(sequence: number, deliveries: number, termText = ''): void {
    const { pending } = this;
    const slot = pending.find(sequence);
    if (slot < 0) return;
    const op = encodeDelivered(pending.delivery(slot), sequence, deliveries, pending.stamp(slot));
    this.proposer?.propose(termText === '' ? op : Buffer.concat([op, Buffer.from(termText)]));
  }

  override passPurged(first: number): void {
    if (this.pending.count === 0) for (const given of this.redeliveries.keys()) this.ack(given);
    const before = this.deliveredStream;
    super.passPurged(first);
    if (this.deliveredStream > before) this.proposeSkip();
  }

  /** As in nats-server, a single message is not worth an op. */
  override passTo(last: number): void {
    const isJump = last > this.nextSequence;
    super.passTo(last);
    if (isJump && this.proposer?.isOverrun === false) this.proposeSkip();
  }

  private proposeSkip(): void {
    this.deliveredStream = this.nextSequence - 1;
    if (this.policy === 'none') this.floorStream = this.deliveredStream;
    this.proposer?.propose(encodePosition('skip', this.nextSequence));
  }
}
