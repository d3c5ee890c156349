/**
 * Hot: topics and subjects, by nats-server's rules: `/` becomes `.`, an empty level becomes the token `/`, and a `.`
 * becomes `//`. Results lie in memory that the next call uses again.
 */

import { malformed, Refusal, reasons } from './codes.ts';
import { fieldMax, isMqttString } from './cursor.ts';
import { allocateBytes, Span } from './span.ts';

const slash = 0x2f;
const dot = 0x2e;

/** What a byte may mean for a topic; these are bits. */
const blank = 1;
const wildcard = 2;
const beyondAscii = 4;
const oddities = new Uint8Array(256).fill(beyondAscii, 0x80).fill(beyondAscii, 0, 1);
for (const byte of Buffer.from(' \t\r\n\f\x7f')) oddities[byte] = blank;
for (const byte of Buffer.from('+#')) oddities[byte] = wildcard;

const subjectMax = 2 * fieldMax + 1;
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
  into.set(space, 0, at);
  return met;
}

/** Of a PUBLISH. False: MQTT allows the topic, but no subject can stand for it. Throws where MQTT forbids it. */
export function topicToSubject(topic: Span, into: Span, space = subjectSpace): boolean {
  const met = convert(topic, into, space);
  if (met === 0) return true;
  if (!isMqttString(topic.text())) throw malformed('invalid utf8 or null character in topic');
  if (met & wildcard)
    throw new Refusal(reasons.badTopic, "wildcards not allowed in publish's topic");
  return (met & blank) === 0;
}

/** The same for a string; undefined instead of false. */
export function subjectOfTopic(topic: string): string | undefined {
  const subject = new Span();
  return topic !== '' && topicToSubject(Span.of(topic), subject, textSpace)
    ? subject.text()
    : undefined;
}

/** Undefined: it has characters that subjects cannot have. The wildcards of NATS stay wildcards. */
export function subjectOfFilter(filter: string): string | undefined {
  const subject = new Span();
  if (convert(Span.of(filter), subject, textSpace) & blank) return undefined;
  return subject.text().replaceAll('+', '*').replaceAll('#', '>');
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
