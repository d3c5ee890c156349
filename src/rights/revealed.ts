/**
 * Hot: the one place that finds the stored subjects which a message tells of: as the response to a get, as a list of subjects, or as an
 * advisory or a stored copy of these. Budget: no allocation for other messages.
 */
import { bytesOf, objectOf, parseObject, textOf } from '../base/foreign-json.ts';
import { wireSubject } from '../subject/tokens.ts';
import type { Policy } from './policy.ts';
import type { Response } from './questions.ts';
import { hasPrefix, type Ruled } from './subject-set.ts';

const subjectLine = Buffer.from('\nNats-Subject: ');
const responsePrefix = Buffer.from('{"type":"io.nats.jetstream.');
const lineFeed = 0x0a;
/** The lines that a direct get adds. A `republish` adds one more, and is meant to pass the message on. */
const getLines =
  /\nNats-Subject: (.*)\r\nNats-Sequence: .*\r\n(?!Nats-Time-Stamp: .*\r\nNats-Last-Sequence: )/g;

/** False if `revealedBy` would find nothing. The header ends where the payload begins. */
export function mayReveal(buffer: Buffer, start: number, payloadAt: number, end: number): boolean {
  for (let at = start; at < payloadAt; at++)
    if (buffer[at] === lineFeed && hasPrefix(buffer, at, payloadAt, subjectLine)) return true;
  return hasPrefix(buffer, payloadAt, end, responsePrefix);
}

/** The denial of a subject that the message tells of. */
export function revealedBy({ hidden }: Policy, message: Response): Ruled | undefined {
  const denied = subjectsIn(message).find((subject) => hidden.matching(subject));
  return denied === undefined ? undefined : hidden.matching(denied);
}

/** The subject of the message that a direct get has found comes after those of stored headers. */
export function subjectsInHeader(header: Buffer | undefined): string[] {
  return Array.from((header?.latin1Slice() ?? '').matchAll(getLines), (match) => match[1]!);
}

function subjectsIn({ header, payload }: Response): string[] {
  const subjects = subjectsInHeader(header);
  const text = hasPrefix(payload, 0, payload.length, responsePrefix) ? payload.toString() : '';
  if (!/"(?:message|subjects)\\?":\{/.test(text)) return subjects;
  const outer = parseObject(text) ?? {};
  // The audit advisory repeats a response.
  const { state, message } = parseObject(textOf(outer.response)) ?? outer;
  const listed = subjects.concat(Object.keys(objectOf(objectOf(state).subjects)).map(wireSubject));
  if (message === undefined) return listed;
  const { subject, hdrs, data } = objectOf(message);
  const inner = subjectsIn({ header: bytesOf(hdrs), payload: bytesOf(data) });
  return listed.concat(wireSubject(textOf(subject)), inner);
}
