import { goQuote } from '../base/go-quote.ts';

/** A subject (latin1 of its bytes) as Go's `%q` prints it in a log line. */
export function quoteSubject(subject: string): string {
  return goQuote(Buffer.from(subject, 'latin1'));
}

/** Nothing that a terminal obeys gets into a line of the log. */
export function printable(text: string, encoding: BufferEncoding = 'utf8'): string {
  const quoted = goQuote(Buffer.from(text, encoding));
  return /[\x00-\x1f\x7f]/.test(text) ? quoted.slice(1, -1) : text;
}
