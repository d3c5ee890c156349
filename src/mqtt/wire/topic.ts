/**
 * Hot: topics and subjects, by nats-server's rules: `/` becomes `.`, an empty level becomes the token `/`, and a `.`
 * becomes `//`. Those rules never leave a single `/` within a token, so one can begin an escape: a byte that no subject
 * may have becomes `/%` and two hex digits. Results lie in memory that the next call uses again.
 */

import { malformed, Refusal, reasons } from './codes.ts';
import { fieldMax, isMqttString } from './cursor.ts';
import { allocateBytes, Span } from './span.ts';

const slash = 0x2f;
const dot = 0x2e;
const percent = 0x25;

/** What a byte may mean for a topic; these are bits. */
const escaped = 1;
const wildcard = 2;
const beyondAscii = 4;
const oddities = new Uint8Array(256).fill(beyondAscii, 0x80).fill(beyondAscii, 0, 1);
const escapes = new Map(
  [...Buffer.from(' \t\r\n\f\x7f')].map((byte) => [
    byte,
    `/%${byte.toString(16).toUpperCase().padStart(2, '0')}`,
  ]),
);
const escapedBytes = new Map([...escapes].map(([byte, text]) => [text, byte]));
const escapeLength = 4;
for (const byte of escapes.keys()) oddities[byte] = escaped;
for (const byte of Buffer.from('+#')) oddities[byte] = wildcard;

const subjectMax = escapeLength * fieldMax;
const subjectSpace = allocateBytes(subjectMax);
const topicSpace = allocateBytes(subjectMax);
/** For the functions on strings, which may be called while a message lies in the others. */
const textSpace = allocateBytes(subjectMax);

/** Returns the oddities that it met. */
function convert(topic: Span, into: Span, space = subjectSpace): number {
  const { buffer, end } = topic;
  const out = space.buffer;
  let met = 0;
  let at = 0;
  let levelStart = 0;
  for (let i = topic.start; i < end; i++) {
    const byte = buffer[i]!;
    met |= oddities[byte]!;
    if (byte === slash) {
      if (at === levelStart) out[at++] = slash;
      out[at++] = dot;
      levelStart = at;
    } else if (byte === dot) {
      out[at++] = slash;
      out[at++] = slash;
    } else out[at++] = byte;
  }
  if (at === levelStart) out[at++] = slash;
  into.set(space, 0, met & escaped ? escapeIn(out, at) : at);
  return met;
}

/** Returns the new length. */
function escapeIn(subject: Buffer, length: number): number {
  const text = subject.latin1Slice(0, length);
  return subject.latin1Write(
    text.replace(/[^!-~\x80-\xff]/g, (one) => escapes.get(one.charCodeAt(0)) ?? one),
    0,
  );
}

/** Of a PUBLISH. Throws where MQTT forbids the topic. */
export function topicToSubject(topic: Span, into: Span, space = subjectSpace): void {
  const met = convert(topic, into, space);
  if (met <= escaped) return;
  if (!isMqttString(topic.text())) throw malformed('invalid utf8 or null character in topic');
  if (met & wildcard)
    throw new Refusal(reasons.badTopic, "wildcards not allowed in publish's topic");
}

/** The same for a string; empty for an empty one. */
export function subjectOfTopic(topic: string): string {
  const subject = new Span();
  if (topic !== '') topicToSubject(Span.of(topic), subject, textSpace);
  return subject.text();
}

/** In a filter, the tokens for levels that are `*` or `>` and no wildcards. */
export const literalTokens: Readonly<Record<string, string>> = { '*': '/%2A', '>': '/%3E' };

/** Unless `strictly`, the wildcards of NATS stay wildcards. */
export function subjectOfFilter(filter: string, strictly: boolean): string {
  const span = new Span();
  convert(Span.of(filter), span, textSpace);
  const subject = strictly
    ? span.text().replace(/(?<=^|\.)[*>](?=\.|$)/g, (token) => literalTokens[token]!)
    : span.text();
  return subject.replaceAll('+', '*').replaceAll('#', '>');
}

/** The byte whose escape begins there; 0: none does. */
function escapedAt({ buffer, end }: Span, at: number): number {
  if (at + escapeLength > end || buffer[at + 1] !== percent) return 0;
  return escapedBytes.get(buffer.latin1Slice(at, at + escapeLength)) ?? 0;
}

/** False: there is no topic for it. `strictly`: neither is one with wildcards or broken UTF-8. */
export function subjectToTopic(
  subject: Span,
  into: Span,
  strictly: boolean,
  space = topicSpace,
): boolean {
  const { buffer, end } = subject;
  if (subject.length > subjectMax) return false;
  const out = space.buffer;
  let met = 0;
  let at = 0;
  for (let i = subject.start; i < end; i++) {
    const byte = buffer[i]!;
    met |= oddities[byte]!;
    if (byte !== slash) out[at++] = byte === dot ? slash : byte;
    else if (i + 1 < end && buffer[i + 1] === slash) {
      out[at++] = dot;
      i++;
    } else if (escapedAt(subject, i) > 0) {
      out[at++] = escapedAt(subject, i);
      i += escapeLength - 1;
    }
  }
  into.set(space, 0, at);
  if (at === 0 || at > fieldMax) return false;
  return met === 0 || !strictly || ((met & wildcard) === 0 && isMqttString(into.text()));
}

export function topicOfSubject(subject: string): string | undefined {
  const topic = new Span();
  return subjectToTopic(Span.of(subject), topic, true, textSpace) ? topic.text() : undefined;
}
