/** The copy of a message that is stored as a dead letter. Texts are latin1 of their bytes. */

import { decimalOf, nanosWithin, secondsOf } from '../../../base/nanos.ts';
import { rfc3339Of } from '../../../base/rfc3339.ts';
import { headerValue } from '../../../deliver/message-header.ts';
import type { StoredMsg } from '../../../store/stored-msg.ts';
import { wireSubject } from '../../../subject/tokens.ts';
import { breaksLine } from '../../../subject/validate.ts';
import {
  type DeadLetterReason,
  deadLetterPrefix,
  deadLetterRoot,
} from '../../config/feature-keys.ts';
import type { LetterCopy } from '../../context/letter-targets.ts';

export interface LetterFacts {
  readonly reason: DeadLetterReason;
  readonly deliveries: number;
  /** See `detailOf`. */
  readonly detail: string;
  /** How often the consumer was reset before. */
  readonly resets: number;
}

const detailBytesMax = 1024;
/** How often one message, sent back with its headers, becomes a letter about the same stream. */
export const roundsMax = 10;
/** Those that would steer the target, or pass for the added ones. */
const renamed = /^(nats-|dead-letter-)/i;

/** The text of a `+TERM` as a header can have it: cut between characters, and without control characters. */
export function detailOf(text: string): string {
  const bytes = Buffer.alloc(detailBytesMax);
  const size = bytes.write(text.slice(0, detailBytesMax).replace(/\p{Cc}/gu, ' '), 'utf8');
  return bytes.toString('utf8', 0, size).trim();
}

/** `isOmitted`: with nothing of the message but where it is, and its size. */
export function copyOf(
  msg: StoredMsg,
  names: { readonly stream: string; readonly consumer: string },
  facts: LetterFacts,
  { isOmitted, hasId }: { readonly isOmitted: boolean; readonly hasId: boolean },
): LetterCopy {
  const [stream, consumer] = [wireSubject(names.stream), wireSubject(names.consumer)];
  const { sequence, timeHi: hi, timeLo: lo } = msg;
  const subject = msg.subject();
  const id = `${stream}.${consumer}.${sequence}.${decimalOf(hi, lo)}`;
  const lines = [
    'NATS/1.0',
    ...(hasId ? [`Nats-Msg-Id: ${facts.resets === 0 ? id : `${id}.${facts.resets}`}`] : []),
    `Dead-Letter-Stream: ${stream}`,
    `Dead-Letter-Consumer: ${consumer}`,
    `Dead-Letter-Subject: ${subject}`,
    `Dead-Letter-Sequence: ${sequence}`,
    `Dead-Letter-Time: ${rfc3339Of(secondsOf(hi, lo), nanosWithin(hi, lo))}`,
    `Dead-Letter-Deliveries: ${facts.deliveries}`,
    `Dead-Letter-Reason: ${facts.reason}`,
    ...(facts.detail === '' ? [] : [`Dead-Letter-Detail: ${wireSubject(facts.detail)}`]),
    ...(isOmitted ? omittedLinesOf(msg) : linesOf(msg)),
  ];
  return {
    subject: deadLetterPrefix(stream, consumer) + subject,
    header: Buffer.from(`${lines.join('\r\n')}\r\n\r\n`, 'latin1'),
    payload: isOmitted ? Buffer.alloc(0) : msg.payload(),
  };
}

/** It keeps the lines by which `loopOf` counts rounds. */
function omittedLinesOf(msg: StoredMsg): string[] {
  const rounds = linesOf(msg).filter((line) => line.startsWith('Original-Dead-Letter-Stream: '));
  return [`Dead-Letter-Omitted: ${msg.headerSize + msg.payloadSize}`, ...rounds];
}

/**
 * Whether a copy of this message of `stream` could continue a loop.
 *
 * - `letter`: it is a stored letter, or a letter about this very stream that its target has brought back by republishing or as
 *   a source. A letter that a client sends back is not one.
 * - `rounds`: it has come back too often. Longer ways back, as through a mirror, cannot be told from a client's.
 */
export function loopOf(msg: StoredMsg, stream: string): 'letter' | 'rounds' | undefined {
  if (msg.subject().startsWith(deadLetterRoot)) return 'letter';
  const lines = msg.header()?.latin1Slice().split('\r\n') ?? [];
  const origin = `Dead-Letter-Stream: ${wireSubject(stream)}`;
  const rounds = lines.filter((line) => line === origin || line === `Original-${origin}`).length;
  if (rounds > 0 && isFromTarget(lines)) return 'letter';
  return rounds >= roundsMax ? 'rounds' : undefined;
}

function isFromTarget(lines: readonly string[]): boolean {
  const has = (start: string): boolean => lines.some((line) => line.startsWith(start));
  // The responses of direct gets have the same headers as a republished message, but for these two.
  const isRepublished = has('Nats-Last-Sequence: ') && !has('Nats-Num-Pending: ');
  const source = lines.find((line) => line.startsWith('Nats-Stream-Source: '));
  return isRepublished || source?.includes(` ${deadLetterRoot}`) === true;
}

/** The subject of the copy that has this header. Undefined: it is none. */
export function subjectOfLetter(header: Buffer): string | undefined {
  const [stream, consumer, subject] = ['Stream', 'Consumer', 'Subject'].map((name) =>
    headerValue(header, `Dead-Letter-${name}`),
  );
  if (!stream || !consumer || !subject) return undefined;
  const whole = deadLetterPrefix(stream, consumer) + subject;
  return breaksLine(whole) ? undefined : whole;
}

/** Some readers take a lone CR or LF for the end of a line, and a line that begins with a blank for a part of the one before. */
function linesOf(msg: StoredMsg): string[] {
  const [, ...lines] = msg.header()?.latin1Slice().split('\r\n') ?? [];
  return lines
    .map((line) => line.replace(/[\r\n]/g, ' ').replace(/^[ \t]+/, ''))
    .filter((line) => line !== '')
    .map((line) => (renamed.test(line) ? `Original-${line}` : line));
}
