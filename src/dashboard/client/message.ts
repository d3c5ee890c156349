/** A message as the page keeps it, live or stored, and its bytes as text. */
import { headers as emptyHeaders, type Msg, type MsgHdrs } from '@nats-io/nats-core';

export interface Message {
  /** Undefined: it came by a subscription. */
  stream?: string;
  /** In its stream, or in the order of arrival. */
  sequence: number;
  time: number | string;
  subject: string;
  reply?: string | undefined;
  /** Lines of `Name: value`. */
  headers: string;
  /** Of a stored one: the header block as it is. */
  headerBase64?: string | undefined;
  /** The beginning only, if `size` is larger. */
  data: Uint8Array<ArrayBuffer>;
  size: number;
}

/** The message that a change replaces; sequence 0: there is none. */
export type Revision = Pick<Message, 'subject' | 'sequence'>;

/** Names a stored message. The time tells it from one with that sequence in a stream that was created again. */
export type Place = Pick<Message, 'stream' | 'sequence' | 'time'>;

export const keptBytesMax = 64 * 1024;

export const encode = (text: string) => new TextEncoder().encode(text);

export function fromBase64(text = ''): Uint8Array<ArrayBuffer> {
  const chars = atob(text);
  const data = new Uint8Array(chars.length);
  for (let i = 0; i < data.length; i++) data[i] = chars.charCodeAt(i);
  return data;
}

export function toBase64Url(data: Uint8Array): string {
  return btoa(String.fromCharCode(...data))
    .replaceAll('+', '-')
    .replaceAll('/', '_');
}

export function liveMessage(msg: Msg, sequence: number): Message {
  const { subject, reply, data } = msg;
  return {
    sequence,
    time: Date.now(),
    subject,
    reply,
    headers: headersOf(msg),
    data: data.slice(0, keptBytesMax),
    size: data.length,
  };
}

/** The server passes on headers that the library refuses. */
function headersOf(msg: Msg): string {
  try {
    return headerLines(String(msg.headers ?? ''));
  } catch {
    return '(malformed)';
  }
}

export const headerLines = (block: string): string =>
  block
    .slice(0, keptBytesMax)
    .replace(/^NATS\/1\.0/, '')
    .replaceAll('\r\n', '\n')
    .trim();

/** Options of a publish, from lines of `Name: value`. */
export function withHeaders(text: string): { headers?: MsgHdrs } {
  const lines = text.split('\n').filter((line) => line.trim() !== '');
  const headers = emptyHeaders();
  for (const line of lines) {
    const at = line.indexOf(':');
    if (at < 1) throw new Error(`Write a header as "Name: value", not as "${line}"`);
    headers.append(line.slice(0, at).trim(), line.slice(at + 1).trim());
  }
  return lines.length > 0 ? { headers } : {};
}

/** Undefined: it is no UTF-8. */
export function textOf(
  { data, size }: Pick<Message, 'data' | 'size'>,
  bytesMax = keptBytesMax,
): string | undefined {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(
      data.subarray(0, bytesMax),
      { stream: size > bytesMax },
    );
  } catch {
    return undefined;
  }
}

/** Undefined: a text field would not give it back as it was. */
export function editableText(message: Message): string | undefined {
  const text = message.size <= keptBytesMax ? textOf(message) : undefined;
  return text?.includes('\r') ? undefined : text;
}

/** Text, or else hexadecimal. */
export function payloadOf(message: Message, bytesMax = keptBytesMax): string {
  const hex = (byte: number) => byte.toString(16).padStart(2, '0');
  return textOf(message, bytesMax) ?? Array.from(message.data.subarray(0, bytesMax), hex).join(' ');
}

/** White space would end the subject in the protocol's line. */
export function checkedSubject(subject: string): string {
  if (/^[^ \t\r\n.]+(\.[^ \t\r\n.]+)*$/.test(subject)) return subject;
  throw new Error(
    `"${subject}" is not a valid subject: use tokens separated by dots, without spaces`,
  );
}

export const hasWildcard = (subject: string): boolean => /(^|\.)[*>](\.|$)/.test(subject);

/** For a message. The server would take a wildcard literally. */
export function checkedLiteral(subject: string): string {
  if (!hasWildcard(subject)) return checkedSubject(subject);
  throw new Error(`"${subject}" has a wildcard: a message needs a subject without * and >`);
}
