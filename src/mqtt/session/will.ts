import type { Channel } from '../channel.ts';
import { isTooLong, mapSubject, mayPublish, useProperties } from '../inbound/admission.ts';
import { Message } from '../message/message.ts';
import { expiryLine } from '../message/property-lines.ts';
import { subjectBytesMax } from '../mqtt-host.ts';
import { Refusal, reasons } from '../wire/codes.ts';
import type { Will } from '../wire/connect.ts';
import { subjectOfTopic } from '../wire/topic.ts';

/** Throws a Refusal for a will that could never be published. */
export function willMessage(
  { host }: Channel,
  { topic, payload, qos, retain, properties }: Will,
): Message {
  if (qos === 2 && host.options.mqtt.rejectQoS2Publish) {
    throw new Refusal(reasons.unsupportedQos, 'server does not accept QoS2 for Will messages');
  }
  const message = Message.of(subjectOfTopic(topic) ?? '', payload, {
    qos,
    retain,
    reply: '',
    lines: '',
  });
  const reason = useProperties(message, properties);
  if (reason !== 0)
    throw new Refusal(reason, 'the Will has an invalid response topic or payload format');
  if (message.subject.length === 0 || isTooLong(message, subjectBytesMax(host.options))) {
    throw new Refusal(reasons.badTopic, 'the Will topic is empty, too long, or has white space');
  }
  return message;
}

/** As it is to be published at `dueMs`; undefined if the client may not publish it now. */
export function permittedWill(channel: Channel, will: Will, dueMs: number): Message | undefined {
  const message = willMessage(channel, will);
  message.lines += expiryLine(will.properties.messageExpiry, dueMs);
  return mapSubject(channel.connection, message) && mayPublish(channel.connection, message)
    ? message
    : undefined;
}
