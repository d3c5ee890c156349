/**
 * Hot: the subjects under which messages are acknowledged. Version 1 has nine tokens,
 * `$JS.ACK.<stream>.<consumer>.<deliveries>.<stream seq>.<consumer seq>.<time ns>.<pending>`; version 2 has
 * eleven or more, with domain and hash of the account in front of the stream. Read in place: no strings, no
 * allocation.
 */
import { paddingMax } from '../../../deliver/numbered-reply.ts';

const dot = 0x2e;
const zero = 0x30;

/** The zeros in front of `<pending>`, by which the deliveries of a consumer differ from those before its last resets. */
export function paddingAfter(resets: number): number {
  return resets % (paddingMax + 1);
}

/** What an acknowledgement is about; one of these is reused. `sequence` 0: the subject is none. */
export class AckSubject {
  deliveries = 0;
  sequence = 0;
  delivery = 0;
  /** The token `<pending>`. */
  private last = 0;
  /** Where the tokens begin; the end of the last one behind them. */
  private readonly starts = new Int32Array(16);

  /** Reads the subject in [start, end). False: it is none (nats-server then ignores the message). */
  parse(buffer: Uint8Array, start: number, end: number): boolean {
    this.sequence = 0;
    const { starts } = this;
    let tokens = 1;
    starts[0] = start;
    for (let at = start; at < end; at++) {
      if (buffer[at] !== dot) continue;
      if (tokens < 15) starts[tokens] = at + 1;
      tokens++;
    }
    if (tokens !== 9 && tokens < 11) return false;
    if (tokens < 15) starts[tokens] = end + 1;
    const first = tokens === 9 ? 4 : 6;
    this.deliveries = this.number(buffer, first);
    this.sequence = Math.max(0, this.number(buffer, first + 1));
    this.delivery = this.number(buffer, first + 2);
    this.last = first + 4;
    return this.sequence > 0;
  }

  /** See `paddingAfter`. Takes the buffer that was parsed last. */
  padding(buffer: Uint8Array): number {
    const start = this.starts[this.last]!;
    const lastDigit = this.starts[this.last + 1]! - 2;
    let at = start;
    while (at < lastDigit && buffer[at] === zero) at++;
    return at - start;
  }

  /** -1: not a number, or none that a sequence can be. */
  private number(buffer: Uint8Array, token: number): number {
    const end = this.starts[token + 1]! - 1;
    let at = this.starts[token]!;
    if (at === end) return -1;
    let value = 0;
    for (; at < end; at++) {
      const digit = buffer[at]! - zero;
      if (digit < 0 || digit > 9) return -1;
      value = value * 10 + digit;
    }
    return value <= Number.MAX_SAFE_INTEGER ? value : -1;
  }
}
