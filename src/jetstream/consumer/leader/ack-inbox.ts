/**
 * Hot: takes acknowledgements while they are being delivered, without a copy. Budget: 2 µs and no
 * allocation for a plain one. Guarded by the bench rows of consumers with acks.
 *
 * What an acknowledgement changes happens on the spot; what it causes to be published (a reply, an
 * advisory, another pull) waits until the delivery in progress is over. A reply says that the
 * acknowledgement is durable. Out-of-range ones are ignored as nats-server ignores them.
 *
 * An acknowledgement counts only for a delivery that took place, so never for a message that order per key holds. With order
 * per key or dead letters, a nak counts only for the current delivery. nats-server does not tell deliveries apart.
 */

import type { Connection } from '../../../connection/connection.ts';
import type { Subscription } from '../../../subject/subscription.ts';
import type { InboundMsg } from '../../../wire/inbound-msg.ts';
import type { ConsumerContext } from '../consumer-context.ts';
import { AckSubject, paddingAfter } from './ack-subject.ts';
import { ackVerbOf, ackVerbs, nakDelay } from './ack-verb.ts';
import type { LeaderContext } from './leader-context.ts';
import { newNames, oldNames } from './subject-names.ts';

type ConsumerView = Pick<
  ConsumerContext,
  | 'host'
  | 'account'
  | 'stream'
  | 'name'
  | 'settings'
  | 'state'
  | 'marks'
  | 'events'
  | 'closed'
  | 'nowMs'
  | 'changed'
>;
type LeaderView = Pick<
  LeaderContext,
  'log' | 'isServing' | 'turns' | 'features' | 'ackWait' | 'life' | 'signal' | 'onPull'
>;

const noPayload = Buffer.alloc(0);
/** After a delayed nak, the timer of pending messages checks again this soon. */
const lookAgainMs = 10;

export class AckInbox {
  private readonly consumer: ConsumerView;
  private readonly leader: LeaderView;
  private readonly subs: Subscription[] = [];
  private readonly subject = new AckSubject();

  constructor(consumer: ConsumerView, leader: LeaderView) {
    this.consumer = consumer;
    this.leader = leader;
  }

  open(): void {
    const { consumer } = this;
    const { policy } = consumer.state;
    if (policy === 'none' || policy === 'flow_control') return;
    const { account } = consumer;
    const take = this.take.bind(this);
    this.subs.push(
      account.client.subscribeSink(`$JS.ACK.${oldNames(consumer)}.*.*.*.*.*`, take),
      account.client.subscribeSink(`$JS.ACK.${newNames(consumer)}.*.*.*.*.>`, take),
    );
  }

  close(): void {
    for (const sub of this.subs.splice(0)) this.consumer.account.client.unsubscribe(sub);
  }

  private take(_from: Connection | null, msg: InboundMsg): boolean {
    const { consumer, subject } = this;
    if (consumer.closed || consumer.stream.closed) return true;
    this.leader.life.onActivity();
    const known = subject.parse(msg.buffer, msg.subjectStart, msg.subjectEnd);
    const start = msg.payloadStart + Math.max(0, msg.headerSize);
    switch (ackVerbOf(msg.buffer, start, msg.end - 2)) {
      case ackVerbs.ack:
        this.acknowledge(msg.hasReply ? msg.reply() : '', '');
        break;
      case ackVerbs.next: {
        this.acknowledge('', '');
        const body = msg.payloadText().slice(4);
        const reply = msg.reply();
        if (reply !== '') this.afterwards(() => this.leader.onPull(reply, body));
        break;
      }
      case ackVerbs.nak:
        this.nak(msg.buffer, msg.buffer.latin1Slice(start + 4, msg.end - 2));
        this.respond(known, msg);
        break;
      case ackVerbs.progress:
        this.progress();
        if (known && msg.hasReply) this.respondWhenCommitted(msg.reply());
        break;
      case ackVerbs.term:
        this.terminate(msg, msg.payload().utf8Slice(5).trim());
        break;
      case ackVerbs.withheld:
        if (known) consumer.state.withhold(subject.sequence, subject.deliveries);
        this.respond(known, msg);
        break;
      case ackVerbs.unknown:
        this.respond(known, msg);
    }
    return true;
  }

  /** Responds at once, for requests that need no durability. */
  private respond(known: boolean, msg: InboundMsg): void {
    if (!known || !msg.hasReply) return;
    const reply = msg.reply();
    this.afterwards(() => this.consumer.account.publish(reply, noPayload));
  }

  /** The response promises that the delivery survives a crash. A client that gets none asks again. */
  private respondWhenCommitted(reply: string): void {
    const { account } = this.consumer;
    const { sequence } = this.subject;
    this.afterwards(() => {
      this.leader.log.commitProgress(sequence).then(
        () => account.publish(reply, noPayload),
        () => {},
      );
    });
  }

  private afterwards(action: () => void): void {
    this.consumer.host.deliverer.afterwards(() => {
      if (this.leader.isServing) action();
    });
  }

  /** `reply` is answered once the acknowledgement is durable. False: it is out of range, held, or would skip a withheld message. */
  private acknowledge(reply: string, mode: '' | 'term'): boolean {
    const { consumer, subject } = this;
    const { state } = consumer;
    const { sequence } = subject;
    if (sequence === 0) return false;
    if (sequence >= state.nextSequence && !consumer.settings.flowControl) return false;
    if (state.pending.unsent > 0 && this.isHeld(sequence)) return false;
    if (state.policy !== 'explicit' && state.coversWithheld(sequence)) return false;
    if (mode === '' && consumer.settings.sampling > 0) this.sample();
    const { maxAckPending } = consumer.settings;
    const pendingBefore = state.pending.count;
    const wasFull = maxAckPending > 0 && pendingBefore >= maxAckPending;
    if (state.policy === 'explicit') this.leader.log.ack(sequence, reply);
    else this.leader.log.ackAll(sequence, subject.delivery, reply);
    consumer.marks.lastAckedMs = this.leader.turns.nowMs;
    consumer.marks.givenUp.count = 0;
    consumer.marks.givenUpShare.finishedSince += pendingBefore - state.pending.count;
    if (wasFull) this.leader.signal();
    return true;
  }

  private isHeld(sequence: number): boolean {
    return (
      this.consumer.state.isUnsent(sequence) && this.leader.features.order?.sending !== sequence
    );
  }

  private sample(): void {
    const { consumer, subject } = this;
    const { sampling } = consumer.settings;
    const { sequence, delivery, deliveries } = subject;
    const slot = consumer.state.pending.find(sequence);
    if (slot < 0 || consumer.state.policy !== 'explicit') return;
    if (sampling < 100 && consumer.host.random.below(100) > sampling) return;
    const ackMs = consumer.nowMs - consumer.state.pending.stamp(slot);
    consumer.events.acknowledged({ sequence, delivery, deliveries }, ackMs);
  }

  private nak(buffer: Buffer, argument: string): void {
    const { consumer, subject } = this;
    const { state } = consumer;
    const { sequence, delivery, deliveries } = subject;
    if (delivery <= state.floorConsumer || delivery > state.deliveredConsumer + 1) return;
    if (!state.isSent(sequence) || this.isOutdated(buffer)) return;
    consumer.events.naked({ sequence, delivery, deliveries });
    if (this.leader.features.deadLetters?.takesFailed(sequence) === true) return;
    const delayNs = nakDelay(argument, (text) => this.complain(text));
    if (delayNs === undefined) state.nak(sequence);
    else {
      state.queue.delete(sequence);
      const { nowMs } = consumer;
      state.touch(sequence, nowMs - consumer.settings.ackWaitMs + Number(delayNs) / 1e6);
      consumer.marks.lastDeliveredMs = nowMs;
      this.leader.ackWait.arm(lookAgainMs);
    }
    consumer.changed();
    this.leader.signal();
  }

  /** The message was sent again since, or the consumer was reset. Another worker may be busy with it. */
  private isOutdated(buffer: Buffer): boolean {
    const { state, settings } = this.consumer;
    if (settings.order === undefined && settings.deadLetters === undefined) return false;
    const { sequence, delivery, deliveries } = this.subject;
    if (this.subject.padding(buffer) !== paddingAfter(state.resets)) return true;
    if (deliveries !== (state.redeliveries.get(sequence) ?? 0) + 1) return true;
    return deliveries === 1 && delivery !== state.pending.delivery(state.pending.find(sequence));
  }

  private progress(): void {
    const { consumer, subject } = this;
    const { nowMs } = consumer;
    if (!consumer.state.touch(subject.sequence, nowMs)) return;
    consumer.marks.lastDeliveredMs = nowMs;
    consumer.changed();
  }

  private complain(text: string): void {
    const { account, stream, name } = this.consumer;
    account.host.logger.warn(
      `JetStream consumer '${account.name} > ${stream.name} > ${name}' bad NAK delay value: ${JSON.stringify(text)}`,
    );
  }

  private terminate(msg: InboundMsg, reason: string): void {
    const { sequence, delivery, deliveries } = this.subject;
    if (this.isHeld(sequence)) return;
    const reply = msg.hasReply ? msg.reply() : '';
    if (this.leader.features.deadLetters?.takesTerminated(sequence, reason, reply) === true) return;
    this.acknowledge(reply, 'term');
    this.consumer.events.terminated({ sequence, delivery, deliveries }, reason);
  }
}
