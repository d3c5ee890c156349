/**
 * Subjects with their numbers of messages as a JSON object, made subject by subject out of their bytes: a page has a hundred thousand.
 * As goJson prints a Map.
 */
import { goJson, JsonText, utf8FromLatin1 } from '../../base/go-json.ts';

const firstBytes = 4096;
/** Beside the subject: quotes, colon, comma, and digits of a number below 2^53. */
const besides = 24;

export class SubjectsJson {
  size = 0;
  private buffer = Buffer.allocUnsafeSlow(firstBytes);
  private at = 1;
  private isAscii = true;

  constructor() {
    this.buffer[0] = 0x7b;
  }

  add(from: Buffer, start: number, end: number, msgs: number): void {
    if (this.size++ > 0) this.buffer[this.at++] = 0x2c;
    this.reserve(end - start + besides);
    this.buffer[this.at++] = 0x22;
    if (this.copyPlain(from, start, end)) this.buffer[this.at++] = 0x22;
    else this.writeOther(from.latin1Slice(start, end));
    this.buffer[this.at++] = 0x3a;
    this.at += this.buffer.latin1Write(String(msgs), this.at);
  }

  private reserve(bytes: number): void {
    if (this.at + bytes <= this.buffer.length) return;
    const grown = Buffer.allocUnsafeSlow((this.at + bytes) * 2);
    this.buffer.copy(grown, 0, 0, this.at);
    this.buffer = grown;
  }

  /** False when something has to be written otherwise; nothing counts as written then. */
  private copyPlain(from: Buffer, start: number, end: number): boolean {
    const { buffer } = this;
    let to = this.at;
    for (let i = start; i < end; i++) {
      const byte = from[i]!;
      if (byte < 0x20 || byte > 0x7e || isSpecial(byte)) return false;
      buffer[to++] = byte;
    }
    this.at = to;
    return true;
  }

  private writeOther(subject: string): void {
    const json = goJson(utf8FromLatin1(subject));
    this.at--;
    this.reserve(json.length * 3 + besides);
    const written = this.buffer.write(json, this.at, 'utf8');
    if (written !== json.length) this.isAscii = false;
    this.at += written;
  }

  end(): JsonText {
    this.reserve(1);
    this.buffer[this.at++] = 0x7d;
    const { buffer, at } = this;
    return new JsonText(this.isAscii ? buffer.latin1Slice(0, at) : buffer.utf8Slice(0, at));
  }
}

/** Quote, backslash, and what Go escapes for the sake of HTML. */
function isSpecial(byte: number): boolean {
  return byte === 0x22 || byte === 0x5c || byte === 0x3c || byte === 0x3e || byte === 0x26;
}
