import type { Channel } from '../channel.ts';
import {
  checkSize,
  isPermitted,
  isTooLong,
  mapSubject,
  mayPublish,
  nameSender,
  setProperties,
  withdrawReply,
} from '../inbound/admission.ts';
import { respondersOf } from '../inbound/device-rights.ts';
import { publishHeader } from '../message/headers.ts';
import { Message } from '../message/message.ts';
import { expiryLine, linesOfProperties } from '../message/property-lines.ts';
import { subjectBytesMax } from '../mqtt-host.ts';
import { Refusal, reasons } from '../wire/codes.ts';
import type { Will } from '../wire/connect.ts';
import { subjectOfTopic } from '../wire/topic.ts';
import type { LiveWill } from './record.ts';

/** Without its header lines, which are too much work before the login. Throws a Refusal for a will that nobody could publish. */
export function bareWill(
  { host }: Channel,
  { topic, payload, qos, retain, properties }: Will,
): Message {
  if (qos === 2 && host.options.mqtt.rejectQoS2Publish) {
    throw new Refusal(reasons.unsupportedQos, 'server does not accept QoS2 for Will messages');
  }
  const message = Message.of(subjectOfTopic(topic), payload, {
    qos,
    retain,
    reply: '',
    lines: '',
  });
  const reason = setProperties(message, properties);
  if (reason !== 0)
    throw new Refusal(reason, 'the Will has an invalid response topic or payload format');
  if (message.subject.length === 0 || isTooLong(message, subjectBytesMax(host.options))) {
    throw new Refusal(reasons.badTopic, 'the Will topic is empty or too long');
  }
  return message;
}

/** As it is to be published at `dueMs`, for a client that has logged in. Throws a Refusal for one that is too large. */
export function willMessage(channel: Channel, will: Will, dueMs: number): Message {
  const { connection } = channel;
  const message = bareWill(channel, will);
  const { reply, payload, retain } = message;
  message.lines =
    linesOfProperties(will.properties) + expiryLine(will.properties.messageExpiry, dueMs);
  // It may be published when nobody knows the permissions of its client any more.
  if (reply !== '' && respondersOf(connection.permissions, reply) !== 'everybody') {
    withdrawReply(message);
  }
  const header = publishHeader(message, message.lines, retain);
  checkSize(connection, header.length + payload.length);
  return message;
}

/** For a server that knows nothing of its client. Undefined if the client may not publish it now. */
export function storableWill(channel: Channel, will: Will): Omit<LiveWill, 'lease'> | undefined {
  const { connection, host } = channel;
  const { messageExpiry, ...properties } = will.properties;
  let message: Message;
  try {
    message = willMessage(channel, { ...will, properties }, 0);
  } catch (error) {
    // A reload has lowered a limit below it.
    if (error instanceof Refusal) return undefined;
    throw error;
  }
  nameSender(host.deliverer.sender, connection, message);
  if (!mapSubject(connection, message) || !isPermitted(connection, message)) return undefined;
  const { user } = connection.options;
  return { message, user, delaySeconds: properties.willDelay ?? 0, messageExpiry };
}

/** Undefined if the client may not publish it now. Throws a Refusal when a reload has lowered a limit below it. */
export function permittedWill(
  channel: Channel,
  will: Will,
  dueMs: number,
  onDenied: (message: Message) => void,
): Message | undefined {
  const message = willMessage(channel, will, dueMs);
  nameSender(channel.host.deliverer.sender, channel.connection, message);
  if (!mapSubject(channel.connection, message)) return undefined;
  if (mayPublish(channel.connection, message)) return message;
  onDenied(message);
  return undefined;
}
