/** NATS messages, and how they are written in HTTP. Subjects and headers are latin1 strings of their bytes. */
import { createHash } from 'node:crypto';
import type { HeaderList } from '../transport/http/api/exchange.ts';
import { usualSpelling } from './header-names.ts';
import { badRequest } from './http-error.ts';

export type Fields = readonly (readonly [name: string, value: string])[];

export interface Message {
  readonly subject: string;
  readonly reply: string;
  /** From the first line of the header, such as 503. It is 0 in an ordinary message. */
  readonly status: number;
  readonly description: string;
  readonly fields: Fields;
  /** The receiver owns it, and may pass it to `giveBackMemory`. */
  readonly payload: Buffer;
  /** It has come over a connection to a server that does not check senders. */
  isUnchecked?: boolean;
}

const prefix = 'NatsH-';
const httpName = /^[\w!#$%&'*+.^`|~-]+$/;
const httpValue = /^[\t -~\x80-\xff]*$/;

export const utf8Of = (bytes: string): string =>
  /^[ -~]*$/.test(bytes) ? bytes : Buffer.from(bytes, 'latin1').toString();

/** Removes spaces and tabs. `trim` would also remove the byte 0xa0, which can be part of a UTF-8 character. */
function trimmed(text: string): string {
  let [start, end] = [0, text.length];
  while (text[start] === ' ' || text[start] === '\t') start++;
  while (end > start && (text[end - 1] === ' ' || text[end - 1] === '\t')) end--;
  return text.slice(start, end);
}

/** `header` is a header block as any client may have written it, or empty. */
export function decodeMessage(
  subject: string,
  reply: string,
  header: string,
  payload: Buffer,
): Message {
  const [first = '', ...lines] = header.split('\r\n');
  const [, status = 0, description = ''] = /^NATS\/1\.0 (\d{3}) ?(.*)$/s.exec(first) ?? [];
  const fields: [string, string][] = [];
  for (const line of lines) {
    const colon = line.indexOf(':');
    if (colon > 0) fields.push([line.slice(0, colon), trimmed(line.slice(colon + 1))]);
  }
  return { subject, reply, status: Number(status), description, fields, payload };
}

export function fieldOf({ fields }: Pick<Message, 'fields'>, name: string): string | undefined {
  return fields.find((field) => field[0] === name)?.[1];
}

/** The HTTP parser has made sure that no name has a colon, and that no value has a line break. */
export function fieldsOfRequest(headers: HeaderList): Fields {
  const fields: [string, string][] = [];
  for (let i = 0; i < headers.length; i += 2) {
    const name = headers[i]!;
    if (!/^natsh-/i.test(name)) continue;
    if (name.length === prefix.length) throw badRequest(`the header ${prefix} needs a name`);
    fields.push([usualSpelling(name.slice(prefix.length)), headers[i + 1]!]);
  }
  return fields;
}

/** The same for a message that a stream may store: `id` becomes its `Nats-Msg-Id`. */
export function fieldsWithId(headers: HeaderList, id: string | undefined): Fields {
  return withFields(fieldsOfRequest(headers), id === undefined ? [] : [['Nats-Msg-Id', id]]);
}

/**
 * A stream drops every message with an id that it knows, whatever its subject and content. So the id of a write to a bucket also has a
 * hash of the write, and only a true repetition is dropped.
 */
export function idOfWrite(
  key: string | undefined,
  what: unknown[],
  body?: Buffer,
): string | undefined {
  if (key === undefined || key === '') return undefined;
  const hash = createHash('sha256')
    .update(JSON.stringify(what))
    .update(body ?? '');
  return `${key}:${hash.digest('base64url').slice(0, 16)}`;
}

/** `own` replaces the fields of the same names. */
export function withFields(fields: Fields, own: Fields): Fields {
  return [...own, ...fields.filter(([name]) => fieldOf({ fields: own }, name) === undefined)];
}

export function encodeHeader(fields: Fields): Buffer | undefined {
  if (fields.length === 0) return undefined;
  const lines = fields.map(([name, value]) => `${name}: ${value}\r\n`);
  return Buffer.from(`NATS/1.0\r\n${lines.join('')}\r\n`, 'latin1');
}

/** Leaves out what HTTP cannot carry, so that no publisher can add a line of its own to the response. */
export function encodeHttpHeaders({
  fields,
  status,
}: Pick<Message, 'fields' | 'status'>): string[] {
  const headers = fields
    .filter(([name, value]) => httpName.test(name) && httpValue.test(value))
    .flatMap(([name, value]) => [prefix + name, value]);
  return status === 0 ? headers : [...headers, 'X-Nats-Status', String(status)];
}

/** `sequence` is given for a message of a stream, and `position` for an event of one. The text has no line break. */
export function encodeJson(message: Message, sequence?: number, position?: string): string {
  const header: Record<string, string[]> = Object.create(null);
  for (const [name, value] of message.fields) (header[utf8Of(name)] ??= []).push(utf8Of(value));
  return JSON.stringify({
    subject: utf8Of(message.subject),
    reply: utf8Of(message.reply) || undefined,
    header: message.fields.length === 0 ? undefined : header,
    status: message.status || undefined,
    sequence,
    position,
    data: message.payload.toString('base64'),
  });
}
