/**
 * The properties of an MQTT 5 message as NATS headers, and back. A user property becomes a header of its name. If it
 * would not come back unchanged, or could steer the server as `Nats-…` does, it goes percent-encoded into `Nmqtt-User`.
 */

import { percentDecoded, percentEscape } from '../../base/escapes.ts';
import { type Clock, certainMs } from '../../platform/clock.ts';
import { fieldMax, isMqttString } from '../wire/cursor.ts';
import type { Properties } from '../wire/properties.ts';
import { topicOfSubject } from '../wire/topic.ts';
import { line, lineValue } from './headers.ts';

const ownName = /^(?:nats-|nmqtt-)/i;
const headerName = /^(?!\$|content-type$)[\w!#$%&'*+.^`|~-]+$/i;
const changedValue = /[\r\n]|^[ \t]|[ \t]$/;

/** Of the latin1 text of bytes. */
export function percentEncoded(text: string): string {
  return text.replace(/[^\w.-]/g, percentEscape);
}

/** All but the response topic and the expiry. */
export function linesOfProperties(properties: Readonly<Properties>): string {
  const { payloadFormat, contentType: type, correlationData, user = [] } = properties;
  let lines = payloadFormat === undefined ? '' : line('Nmqtt-Format', payloadFormat);
  if (type !== undefined) {
    lines += changedValue.test(type)
      ? line('Nmqtt-Type', percentEncoded(type))
      : line('Content-Type', type);
  }
  if (correlationData !== undefined) {
    lines += line('Nmqtt-Correlation', Buffer.from(correlationData, 'latin1').toString('base64'));
  }
  for (const [name, value] of user) {
    const isPlain = headerName.test(name) && !ownName.test(name) && !changedValue.test(value);
    lines += isPlain
      ? line(name, value)
      : line('Nmqtt-User', `${percentEncoded(name)}=${percentEncoded(value)}`);
  }
  return lines;
}

/** A response topic, as a subject, that is not the reply subject of its message. */
export const responseTopicLine = (subject: string): string => line('Nmqtt-Answer-To', subject);

/** For a message that is published at `atMs`. */
export function expiryLine(seconds: number | undefined, atMs: number): string {
  if (seconds === undefined) return '';
  const expiry = line('Nmqtt-Expiry', Math.floor(atMs) + seconds * 1000);
  return seconds === 0 ? expiry + line('Nmqtt-Instant', 1) : expiry;
}

/** In Unix milliseconds; NaN: never. */
export const expiryMs = (lines: string): number => Number(lineValue(lines, 'Nmqtt-Expiry'));

/** A message with an expiry of 0 may not wait at all: it is for who was connected, since `sinceMs`, when it was published. */
export function isInstant(lines: string, sinceMs: number): boolean {
  return lineValue(lines, 'Nmqtt-Instant') !== undefined && expiryMs(lines) >= Math.floor(sinceMs);
}

/** How long the message may still wait; 0: it has expired; undefined: for ever. */
export function secondsLeft(lines: string, clock: Clock): number | undefined {
  const dueMs = expiryMs(lines);
  if (Number.isNaN(dueMs)) return undefined;
  if (dueMs <= certainMs(clock)) return 0;
  return Math.min(Math.max(1, Math.ceil((dueMs - clock.nowMs()) / 1000)), 0xffff_ffff);
}

/** The lines may be any NATS client's: what MQTT cannot carry is left out. */
export function propertiesOfLines(lines: string): Properties {
  const properties: Properties = {};
  for (const text of lines.split('\r\n')) {
    const colon = text.indexOf(':');
    if (colon > 0)
      readHeader(text.slice(0, colon), text.slice(colon + 1).replace(/^[ \t]+/, ''), properties);
  }
  if (!isMqttString(properties.contentType ?? '')) properties.contentType = undefined;
  if ((properties.correlationData ?? '').length > fieldMax) properties.correlationData = undefined;
  return properties;
}

function readHeader(name: string, value: string, into: Properties): void {
  switch (name.toLowerCase()) {
    case 'content-type':
      into.contentType = value;
      break;
    case 'nmqtt-type':
      into.contentType = percentDecoded(value);
      break;
    case 'nmqtt-format':
      into.payloadFormat = value === '1' ? 1 : 0;
      break;
    case 'nmqtt-answer-to':
      into.responseTopic = topicOfSubject(value);
      break;
    case 'nmqtt-correlation':
      into.correlationData = Buffer.from(value, 'base64').toString('latin1');
      break;
    case 'nmqtt-user': {
      const [key = '', text = ''] = value.split('=', 2).map(percentDecoded);
      addUser(key, text, into);
      break;
    }
    default:
      if (!ownName.test(name)) addUser(name, value, into);
  }
}

function addUser(name: string, value: string, into: Properties): void {
  if (isMqttString(name) && isMqttString(value)) (into.user ??= []).push([name, value]);
}
