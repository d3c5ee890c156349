/** Hot: what a client's message must pass, a PUBLISH and a will alike. Results are reason codes; 0 lets it pass. */

import { isUtf8 } from 'node:buffer';
import { quoteSubject } from '../../client/quote-subject.ts';
import { isReservedPublish, isReservedReply } from '../../client/reserved.ts';
import type { Connection } from '../../connection/connection.ts';
import { type SenderHeaders, withoutSenderLines } from '../../deliver/sender-headers.ts';
import type { Message } from '../message/message.ts';
import { responseTopicLine } from '../message/property-lines.ts';
import { storedSubjectBytesMax } from '../mqtt-host.ts';
import { prefixes } from '../stored/names.ts';
import { protocolError, reasons, tooLarge } from '../wire/codes.ts';
import type { Properties } from '../wire/properties.ts';
import { Span } from '../wire/span.ts';
import { subjectOfTopic } from '../wire/topic.ts';
import { isForbiddenRequest, isJetStreamTopic } from './device-rights.ts';

const dollar = 0x24;

/** Checks them, and enters the response topic into the message. */
export function setProperties(message: Message, properties: Readonly<Properties>): number {
  const { responseTopic, payloadFormat } = properties;
  if (payloadFormat === 1 && !isUtf8(message.payload.bytes())) return reasons.badPayloadFormat;
  if (responseTopic === undefined) return 0;
  if (/^$|[+#]/.test(responseTopic))
    throw protocolError('the response topic is empty or has a wildcard');
  message.reply = subjectOfTopic(responseTopic);
  const reply = Span.of(message.reply);
  // Such a topic stays a property for other devices: `respondersOf`.
  if (isJetStreamTopic(message.reply)) return 0;
  const isReserved =
    isReservedReply(reply.buffer, reply.start, reply.end, false) || reply.startsWith(prefixes.all);
  return isReserved ? reasons.badTopic : 0;
}

/** Its response topic is no reply subject any more. */
export function withdrawReply(message: Message): void {
  message.lines += responseTopicLine(message.reply);
  message.reply = '';
}

/** `size`: of payload and headers in NATS. */
export function isTooLarge({ maxPayload }: Connection, size: number): boolean {
  return maxPayload >= 0 && size > maxPayload;
}

/** Throws a Refusal. */
export function checkSize(connection: Connection, size: number): void {
  if (isTooLarge(connection, size)) throw tooLarge(size, connection.maxPayload);
}

export function isTooLong(message: Message, bytesMax: number): boolean {
  const { length } = message.subject;
  return (
    length + message.reply.length > bytesMax ||
    (length > storedSubjectBytesMax && message.flags !== 0)
  );
}

/** Applies `sender_header`; call it before the mappings. Returns how many bytes it has added, which do not count for `max_payload`. */
export function nameSender(
  sender: SenderHeaders | null,
  from: Connection,
  message: Message,
): number {
  if (sender === null) return 0;
  const { buffer, start, end } = message.subject;
  const lines = sender.linesFor(from, buffer, start, end);
  message.lines = lines + withoutSenderLines(message.lines);
  return lines.length;
}

/** Applies the mappings of the account. False: they drop the message. */
export function mapSubject(connection: Connection, { subject }: Message): boolean {
  const { mappings } = connection.account;
  if (!mappings?.mayBeginWith(subject.buffer[subject.start]!)) return true;
  const before = subject.text();
  const mapped = mappings.match(before, connection.host.clusterName) ?? '';
  if (mapped === before) return true;
  if (connection.trace) connection.traceIn('MAPPING', `${before} -> ${mapped}`);
  subject.set(Span.of(mapped), 0, mapped.length);
  return mapped !== '';
}

export function mayPublish(connection: Connection, message: Message): boolean {
  const allowed = isPermitted(connection, message, connection.responses);
  if (!allowed)
    connection.logError(`Publish Violation - Subject ${quoteSubject(message.subject.text())}`);
  return allowed;
}

/** It uses up one of `responses` if nothing else permits the message. */
export function isPermitted(
  { permissions, guard }: Connection,
  { subject, reply, payload }: Message,
  responses?: Connection['responses'],
): boolean {
  const { buffer, start, end } = subject;
  return (
    !isReservedPublish(buffer, start, end, false) &&
    !subject.startsWith(prefixes.all) &&
    !(buffer[start] === dollar && isForbiddenRequest(permissions, subject.text())) &&
    (permissions === undefined ||
      (guard?.admitsAtOnce(subject, reply, payload) ??
        (permissions.canPublishBytes(buffer, start, end) ||
          responses?.use(subject.text()) === true)))
  );
}
