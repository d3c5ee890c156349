/**
 * Which byte strings are subjects. nats-server has several rules for several places, and clients see
 * the difference, so each has its own name here:
 *
 * - `isInsertableSubject`: what SUB accepts (tokens not empty, `>` only last). White space cannot
 *   reach it over the client protocol; a form feed or a NUL can and is accepted.
 * - `isValidSubject`: configuration and APIs; as above, and no white space or form feed.
 * - `isValidLiteralSubject`: what a pedantic client may publish to and what a transform accepts:
 *   tokens not empty, none of them a wildcard.
 * - `isValidPublishSubject`: `isValidSubject` and no wildcard.
 *
 * Those on the way of a message also exist for a byte range, and allocate nothing.
 */
import { isLiteral } from './tokens.ts';

const DOT = 0x2e;
const STAR = 0x2a;
const FULL = 0x3e;

/** Space, tab, line feed, form feed, carriage return. A vertical tab is not among them. */
function isSpace(c: number | undefined): boolean {
  return c === 0x20 || c === 0x09 || c === 0x0a || c === 0x0c || c === 0x0d;
}

/** Or a character that is written as another byte. */
const mayBreakLine = /[ \t\r\n\u0100-\uffff]/;

/** It cannot be one word in a line of the protocol. */
export const breaksLine = (text: string): boolean =>
  mayBreakLine.test(text) && /[ \t\r\n]/.test(asBytes(text));

/** The text as it is written to the wire. It differs only if somebody has forgotten to encode it. */
export function asBytes(text: string): string {
  return /[\u0100-\uffff]/.test(text) ? Buffer.from(text, 'latin1').latin1Slice() : text;
}

/** What a subscription's subject may be: no empty token and `>` only as the last token. */
export function isInsertableSubject(subject: string): boolean {
  const length = subject.length;
  let tokenStart = 0;
  for (let i = 0; i <= length; i++) {
    if (i < length && subject.charCodeAt(i) !== DOT) continue;
    if (i === tokenStart) return false;
    const full = i === tokenStart + 1 && subject.charCodeAt(tokenStart) === FULL;
    if (full && i < length) return false;
    tokenStart = i + 1;
  }
  return true;
}

/** A subject, literal or with wildcards, as configuration and APIs accept it. */
export function isValidSubject(subject: string): boolean {
  for (let i = 0; i < subject.length; i++) if (isSpace(subject.charCodeAt(i))) return false;
  return isInsertableSubject(subject);
}

/** No empty token and no wildcard token; white space is not looked at. */
export function isValidLiteralSubject(subject: string): boolean {
  const length = subject.length;
  let tokenStart = 0;
  for (let i = 0; i <= length; i++) {
    if (i < length && subject.charCodeAt(i) !== DOT) continue;
    if (i === tokenStart) return false;
    if (i === tokenStart + 1) {
      const c = subject.charCodeAt(tokenStart);
      if (c === STAR || c === FULL) return false;
    }
    tokenStart = i + 1;
  }
  return true;
}

export function isValidLiteralSubjectBytes(buf: Uint8Array, start: number, end: number): boolean {
  let tokenStart = start;
  for (let i = start; i <= end; i++) {
    if (i < end && buf[i] !== DOT) continue;
    if (i === tokenStart) return false;
    if (i === tokenStart + 1 && (buf[tokenStart] === STAR || buf[tokenStart] === FULL)) {
      return false;
    }
    tokenStart = i + 1;
  }
  return true;
}

/** A valid subject without wildcards. */
export function isValidPublishSubject(subject: string): boolean {
  return isValidSubject(subject) && isLiteral(subject);
}

/** The queue name that only the server's own responders may use. */
export const systemQueue = '_sys_';
