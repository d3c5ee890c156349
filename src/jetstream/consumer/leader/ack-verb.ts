/** The payloads of acknowledgements. Behaviour of nats-server's processAck. */
import { DurationError, parseDuration } from '../../../options/duration.ts';

export const ackVerbs = {
  ack: 0,
  nak: 1,
  progress: 2,
  next: 3,
  term: 4,
  /** Answered, but without effect. */
  unknown: 5,
  withheld: 6,
} as const;
export type AckVerb = (typeof ackVerbs)[keyof typeof ackVerbs];

/** The receiver's server has kept the message from a user who may not read it. nats-server ignores this. */
export const withheldVerb = '-HELD';

const plus = 0x2b;
const minus = 0x2d;

/** The verb of the payload in [start, end). */
export function ackVerbOf(buffer: Buffer, start: number, end: number): AckVerb {
  const size = end - start;
  if (size === 0) return ackVerbs.ack;
  const first = buffer[start];
  if (first !== plus && first !== minus) return ackVerbs.unknown;
  const text = buffer.latin1Slice(start, Math.min(end, start + 5));
  if (size === 4 && text === '+ACK') return ackVerbs.ack;
  if (size === 3 && text === '+OK') return ackVerbs.ack;
  if (text.startsWith('+NXT')) return ackVerbs.next;
  if (text.startsWith('-NAK')) return ackVerbs.nak;
  if (size === 4 && text === '+WPI') return ackVerbs.progress;
  if (text === '+TERM') return ackVerbs.term;
  return size === 5 && text === withheldVerb ? ackVerbs.withheld : ackVerbs.unknown;
}

/**
 * The delay of a nak in nanoseconds; undefined: at once, which is also what a bad delay means (`bad`
 * hears of it). Takes what stands behind `-NAK`.
 */
export function nakDelay(argument: string, bad: (text: string) => void): bigint | undefined {
  const text = argument.trim();
  if (text === '') return undefined;
  try {
    if (!text.startsWith('{')) return parseDuration(text);
    const { delay } = JSON.parse(text) as { delay?: unknown };
    if (delay === undefined || delay === null) return 0n;
    const isInt64 =
      typeof delay === 'number' && Number.isInteger(delay) && Math.abs(delay) <= 2 ** 63;
    if (isInt64) return BigInt(delay);
  } catch (error) {
    if (!(error instanceof DurationError || error instanceof SyntaxError)) throw error;
  }
  bad(text);
  return undefined;
}
