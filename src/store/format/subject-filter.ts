/**
 * Hot: a subject filter, ready to be held against the bytes of subjects. `*` is one token, `>` at the end one or
 * more; both only as whole tokens. '' and '>' match everything.
 */
import { keptBytes } from '../../base/kept-bytes.ts';

const dot = 0x2e;
const star = 0x2a;
const greater = 0x3e;

export interface SubjectTest {
  matches(buffer: Buffer, start: number, end: number): boolean;
}

export class SubjectFilter {
  readonly bytes: Buffer;
  readonly isEverything: boolean;
  /** No wildcard: exactly this subject. */
  readonly isLiteral: boolean;
  /** So many bytes are the same in all that match: those before the first wildcard. */
  readonly prefixLength: number;
  /** All that begins so matches. */
  readonly isPrefix: boolean;
  /** A literal token follows a wildcard. */
  readonly hasLaterLiteral: boolean;

  /** `text` is latin1. */
  constructor(text: string) {
    this.bytes = keptBytes(text);
    this.isEverything = text === '' || text === '>';
    this.prefixLength = this.isEverything ? 0 : this.literalLength();
    this.isLiteral = !this.isEverything && this.prefixLength === this.bytes.length;
    const isTail = this.prefixLength === this.bytes.length - 1 && this.bytes.at(-1) === greater;
    this.isPrefix = this.isEverything || isTail;
    this.hasLaterLiteral = this.bytes.some(
      (byte, i) => i > this.prefixLength && byte !== dot && !this.wildcardAt(i),
    );
  }

  private literalLength(): number {
    for (let i = 0; i < this.bytes.length; i++) if (this.wildcardAt(i)) return i;
    return this.bytes.length;
  }

  private wildcardAt(i: number): boolean {
    const { bytes } = this;
    const byte = bytes[i];
    if (byte !== star && byte !== greater) return false;
    if (i > 0 && bytes[i - 1] !== dot) return false;
    return byte === star ? i + 1 === bytes.length || bytes[i + 1] === dot : i + 1 === bytes.length;
  }

  matches(subject: Buffer, start: number, end: number): boolean {
    if (this.isEverything) return true;
    const { bytes } = this;
    let at = start;
    let i = 0;
    for (const literal = this.prefixLength; i < literal; i++) {
      if (at === end || subject[at++] !== bytes[i]) return false;
    }
    while (i < bytes.length) {
      if (this.wildcardAt(i)) {
        if (at === end || subject[at] === dot) return false;
        if (bytes[i] === greater) return true;
        while (at < end && subject[at] !== dot) at++;
      } else if (at === end || subject[at++] !== bytes[i]) return false;
      i++;
    }
    return at === end;
  }

  /**
   * For a subject that does not match: how many bits of it show that. No subject that begins with these bits matches. The
   * end of a subject counts as a byte of zeros.
   */
  bitsToRefuse(subject: Buffer, start: number, end: number): number {
    const { bytes } = this;
    let at = start;
    for (let i = 0; i <= bytes.length; i++, at++) {
      if (this.wildcardAt(i)) {
        const token = at;
        while (at < end && subject[at] !== dot) at++;
        const goesOn = ++i < bytes.length;
        if (at === token || goesOn !== at < end) return (at - start + 1) * 8;
        continue;
      }
      const differing = (at < end ? subject[at]! : 0) ^ (bytes[i] ?? 0);
      if (differing !== 0) return (at - start) * 8 + Math.clz32(differing) - 23;
    }
    return Number.POSITIVE_INFINITY;
  }
}
