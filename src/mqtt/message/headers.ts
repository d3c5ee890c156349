/**
 * Hot: the headers that MQTT messages have in NATS. `Nmqtt-Pub` is nats-server's: its first character is the QoS, a
 * second one the flags of PUBLISH. _Lines_ are a header block without its first line and the empty last one.
 */

import type { InboundMsg } from '../../wire/inbound-msg.ts';
import { Span } from '../wire/span.ts';
import { Message } from './message.ts';

export const line = (name: string, value: string | number): string => `${name}:${value}\r\n`;
export const headerOf = (lines: string): Span => Span.of(`NATS/1.0\r\n${lines}\r\n`);
export const linesOf = (header: string): string => header.slice(header.indexOf('\n') + 1, -2);

export function lineValue(lines: string, name: string): string | undefined {
  const key = `${name}:`;
  const at = lines.startsWith(key) ? 0 : lines.indexOf(`\n${key}`) + 1 || -1;
  if (at < 0) return undefined;
  const end = lines.indexOf('\r', at);
  return lines.slice(at + key.length, end < 0 ? undefined : end).replace(/^ +/, '');
}

export function pubLine(message: Message, withFlags: boolean): string {
  return line('Nmqtt-Pub', `${message.qos}${withFlags ? message.flags : ''}`);
}

/** The properties of a stored message: its reply subject belongs to JetStream. */
export function storedLines({ lines, reply }: Message): string {
  return reply === '' ? lines : line('Nmqtt-Reply', reply) + lines;
}

export function storedReply(lines: string): string {
  const reply = lines === '' ? '' : (lineValue(lines, 'Nmqtt-Reply') ?? '');
  return reply === '' || isSendable(reply) ? reply : '';
}

/** Can it stand as a subject in a line of the protocol? For what is read from streams. */
export const isSendable = (subject: string): boolean => /^[^ \t\r\n\f\x7f]+$/.test(subject);

const plainHeaders = [0, 1, 2].map((qos) => headerOf(line('Nmqtt-Pub', qos)));
export const plainHeaderSize = plainHeaders[0]!.length;
const plainView = plainHeaders[0]!.view;
const qosAt = plainHeaderSize - 5;

export function publishHeader(message: Message, lines: string, withFlags: boolean): Span {
  if (lines === '' && !withFlags) return plainHeaders[message.qos]!;
  return headerOf(pubLine(message, withFlags) + lines);
}

/** Fills in payload, QoS, retain flag and lines of a message of NATS. */
export function readInbound(msg: InboundMsg, into: Message): void {
  const { headerSize, payloadStart } = msg;
  into.payload.set(msg, payloadStart + Math.max(0, headerSize), msg.end - 2);
  into.lines = '';
  into.retain = false;
  if (headerSize <= 0) into.qos = 0;
  else if (hasPlainHeader(msg)) into.qos = qosOf(msg.buffer[payloadStart + qosAt]!);
  else readLines(linesOf(msg.buffer.latin1Slice(payloadStart, payloadStart + headerSize)), into);
}

export function readLines(lines: string, into: Pick<Message, 'lines' | 'qos' | 'retain'>): void {
  const value = lineValue(lines, 'Nmqtt-Pub') ?? '';
  into.lines = lines;
  into.qos = qosOf(value.charCodeAt(0));
  into.retain = (Number.parseInt(value.charAt(1), 16) & 1) === 1;
}

const qosOf = (digit: number): number => (digit === 0x31 || digit === 0x32 ? digit - 0x30 : 0);

function hasPlainHeader({ view, headerSize, payloadStart }: InboundMsg): boolean {
  if (headerSize !== plainHeaderSize) return false;
  for (let at = 8; at < qosAt; at += 4) {
    if (view.getInt32(payloadStart + at) !== plainView.getInt32(at)) return false;
  }
  return true;
}

/** A message as a stream has it. */
export function storedMessage(subject: string, lines: string, payload: Buffer | string): Message {
  const message = Message.of(subject, payload, {
    qos: 0,
    retain: false,
    reply: storedReply(lines),
    lines,
  });
  readLines(lines, message);
  message.lines = lines.replace(
    /^(?:Nmqtt-(?:Pub|Ack|Subject|Mapped|Domain|R\w+)|Nats-[\w-]+):.*\r\n/gm,
    '',
  );
  return message;
}
