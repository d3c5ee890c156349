/** `Nats-TTL`: how long a message lives, as nats-server reads it. */
import { DurationError, parseDuration, second } from '../base/duration.ts';

/**
 * Seconds; -1: the message never expires, not even by age; 0: the text is `0`-less empty. Undefined: no such
 * time. `never`, a Go duration of a second or more (cut to seconds), or seconds in digits. `text` is latin1 of
 * its bytes.
 */
export function parseMessageTtl(text: string): number | undefined {
  if (text === '') return 0;
  if (text !== last.text) {
    last.seconds = parse(text);
    last.text = text;
  }
  return last.seconds;
}

/** A message is asked more than once, and those of one publisher have the same TTL as a rule. */
const last: { text: string; seconds: number | undefined } = { text: '', seconds: 0 };

function parse(text: string): number | undefined {
  if (text.toLowerCase() === 'never') return -1;
  try {
    const ns = parseDuration(text);
    return ns < second ? undefined : Number(ns / second);
  } catch (error) {
    if (!(error instanceof DurationError)) throw error;
  }
  return /^[0-9]+$/.test(text) ? Number(text) : undefined;
}
