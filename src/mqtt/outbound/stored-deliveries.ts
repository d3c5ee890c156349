/**
 * Hot: what consumers deliver to one client. Guarded by the bench rows of QoS 1.
 *
 * A client gets a copy for each of its filters that matches. Where they share a consumer, the copy with the highest QoS
 * is the one that is acknowledged to it. The others are kept in memory only, like retained messages.
 */

import { AckSubject } from '../../jetstream/consumer/leader/ack-subject.ts';
import type { InboundMsg } from '../../wire/inbound-msg.ts';
import { afterDeliveryOn } from '../channel.ts';
import { lineValue, readInbound, storedReply } from '../message/headers.ts';
import { Message } from '../message/message.ts';
import { prefixes } from '../stored/names.ts';
import type { ConsumerSubscriptions } from './consumer-subscriptions.ts';
import { InFlightMessage } from './in-flight-messages.ts';
import type { MqttSubscription } from './mqtt-subscriptions.ts';
import type { Window } from './window.ts';

/** The message that is being delivered. */
const current = new Message();
const ack = new AckSubject();

/** `hash` is that of the client's id. */
export function deliverStored(
  window: Window,
  hash: string,
  consumer: ConsumerSubscriptions,
  msg: InboundMsg,
): void {
  const { inFlightMessages, channel } = window.parts;
  if (!ack.parse(msg.buffer, msg.replyStart, msg.replyEnd)) return;
  readInbound(msg, current);
  const subjectStart = Math.min(msg.subjectStart + prefixes.messages.length, msg.subjectEnd);
  current.subject.set(msg, subjectStart, msg.subjectEnd);
  current.reply = storedReply(current.lines);
  const known = inFlightMessages.find(consumer.name, ack.sequence);
  const inFlight = known ?? inFlightMessages.add(consumer.name, ack.sequence);
  inFlight.ackSubject = msg.reply();
  inFlight.deliveries = ack.deliveries;
  if (known === undefined || known.state === 'absent') {
    begin(window, inFlight, receiversOf(consumer, hash), msg);
  } else if (known.state === 'sent' && !channel.v5 && !channel.connection.outbound.crowded) {
    // After `ack_wait`. MQTT 5 repeats nothing on the same connection.
    known.isRepeat = true;
    if (known.subscription!.part.group !== '' && known.qos === 2) return;
    if (!known.subscription!.closed && !window.write(known, current))
      afterDeliveryOn(window.parts.channel, () => window.advance());
  }
}

/** The one whose copy is acknowledged comes first. */
function receiversOf(consumer: ConsumerSubscriptions, hash: string): readonly MqttSubscription[] {
  const matching = consumer.matching(current.subject, ack.sequence);
  const isOwn = current.lines !== '' && lineValue(current.lines, 'Nmqtt-Client') === hash;
  const receivers = isOwn ? matching.filter(({ filter }) => !filter.noLocal) : matching;
  return receivers.length > 1 ? receivers.toSorted((a, b) => rankOf(b) - rankOf(a)) : receivers;
}

const rankOf = (one: MqttSubscription): number =>
  one.mayRead(current.subject) ? one.filter.qos : -1;

function begin(
  window: Window,
  inFlight: InFlightMessage,
  receivers: readonly MqttSubscription[],
  msg: InboundMsg,
): void {
  const { sharedInProgress, channel } = window.parts;
  const first = receivers[0];
  const wasSent = inFlight.state === 'absent';
  if (first === undefined || current.qos === 0) window.drop(inFlight);
  else if (channel.connection.guard?.withholds(msg) && first.mayRead(current.subject)) {
    assign(first, inFlight);
    window.endUnfit(inFlight, current);
  } else if (first.part.group === '') {
    inFlight.isRepeat = wasSent || inFlight.deliveries > 1;
    offer(window, first, inFlight);
    if (receivers.length > 1 && !wasSent)
      offerCopies(window, receivers.slice(1), inFlight.isRepeat);
  } else if (sharedInProgress.has(inFlight.consumer, inFlight.sequence)) window.end(inFlight);
  else {
    sharedInProgress.add(inFlight);
    if (inFlight.deliveries > 1 && current.qos === 2) offerUnlessTaken(window, first, inFlight);
    else offer(window, first, inFlight);
  }
}

/** Another member may have begun to receive it; see handovers.ts. */
function offerUnlessTaken(
  window: Window,
  subscription: MqttSubscription,
  inFlight: InFlightMessage,
): void {
  const { handovers, channel } = window.parts;
  assign(subscription, inFlight);
  window.defer([], inFlight, current);
  handovers
    .isTaken(inFlight)
    .then((isTaken) => {
      if (inFlight.state !== 'waiting') return;
      if (isTaken) window.drop(inFlight);
      else window.enqueue(inFlight);
      window.advance();
    })
    .catch((error: unknown) => channel.fail(error));
}

/** They have new packet identifiers, so with QoS 2 none is repeated. */
function offerCopies(window: Window, receivers: MqttSubscription[], isRepeat: boolean): void {
  for (const subscription of receivers) {
    const mayDouble = isRepeat && Math.min(current.qos, subscription.filter.qos) === 2;
    if (!mayDouble && !window.isOverfull)
      offer(window, subscription, Object.assign(new InFlightMessage(), { isRepeat }));
  }
}

function assign(subscription: MqttSubscription, inFlight: InFlightMessage): void {
  const { filter } = subscription;
  inFlight.subscription = subscription;
  inFlight.qos ||= Math.min(current.qos, filter.qos);
  inFlight.retain = filter.retainAsPublished && current.retain;
}

function offer(window: Window, subscription: MqttSubscription, inFlight: InFlightMessage): void {
  const consumer = subscription.consumer!;
  if (!consumer.holder?.deferred) consumer.holder = subscription;
  const { deferred } = consumer.holder;
  assign(subscription, inFlight);
  if (deferred === null) window.offer(inFlight, current);
  else window.defer(deferred, inFlight, current);
}
