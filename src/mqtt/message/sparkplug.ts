/** What Sparkplug B asks of a server: births are kept as certificates, and deaths get the time of their delivery. */

import { encodeVarint } from '../wire/encode.ts';
import { Span } from '../wire/span.ts';

export const certificatePrefix = '$sparkplug.certificates.';
const namespace = 'spBv1//0.';
const lifeEvent =
  /^(\$sparkplug\.certificates\.)?spBv1\/\/0\.[^.]+\.[ND](BIRTH|DEATH)(?:\.[^.]+){1,2}$/;

export function sparkplugKind(subject: Span): 'birth' | 'death' | 'certificate' | undefined {
  if (!subject.startsWith(namespace) && !subject.startsWith(certificatePrefix)) return undefined;
  const [, certificate, event] = lifeEvent.exec(subject.text()) ?? [];
  if (event === 'BIRTH') return certificate === undefined ? 'birth' : 'certificate';
  return event === 'DEATH' && certificate === undefined ? 'death' : undefined;
}

/** Field 1 of the protobuf message, a varint. */
const timestampTag = 0x08;

/** The payload with this timestamp in the place of its own, or at its end. What is not protobuf stays as it is. */
export function withTimestamp(payload: Span, nowMs: number): Span {
  const text = payload.text();
  const stamp = encodeVarint(timestampTag) + encodeVarint(Math.floor(nowMs));
  for (let at = 0; at < text.length;) {
    const tag = varintAt(text, at);
    const end = valueEnd(text, tag.end, tag.value % 8);
    if (end > text.length || tag.value < 8) return payload;
    if (tag.value === timestampTag) return Span.of(text.slice(0, at) + stamp + text.slice(end));
    at = end;
  }
  return Span.of(text + stamp);
}

function valueEnd(text: string, at: number, wireType: number): number {
  if (wireType === 1 || wireType === 5) return at + (wireType === 1 ? 8 : 4);
  const { value, end } = varintAt(text, at);
  if (wireType === 0) return end;
  return wireType === 2 ? end + value : Number.POSITIVE_INFINITY;
}

function varintAt(text: string, start: number): { value: number; end: number } {
  let value = 0;
  for (let i = 0; i < 10; i++) {
    const byte = text.charCodeAt(start + i);
    value += (byte & 0x7f) * 0x80 ** i;
    if (byte < 0x80) return { value, end: start + i + 1 };
  }
  return { value, end: Number.POSITIVE_INFINITY };
}
