import type { Lexer, State } from './lexer.ts';
import { isNewline } from './runes.ts';

/*
 * What follows a backslash in a text. `\xXX` is a byte, whatever text encoding it belongs to. The escapes of JSON are
 * read too: programs that write JSON have `\u003e` for `>` and `\/` for `/`.
 */

const ESCAPES: Record<string, string> = {
  t: '\t',
  n: '\n',
  r: '\r',
  '"': '"',
  '\\': '\\',
  '/': '/',
  b: '\b',
  f: '\f',
};

export function lexEscape(lx: Lexer): State | null {
  const rune = lx.next();
  const letter = String.fromCodePoint(rune);
  if (letter === 'x') return lexHexEscape;
  if (letter === 'u') {
    const read = unicodeEscape.exec(lx.input.slice(lx.pos, lx.pos + 10));
    if (read !== null) return lexUnicodeEscape(lx, read);
  }
  const plain = Object.hasOwn(ESCAPES, letter) ? ESCAPES[letter] : undefined;
  if (plain !== undefined) return lx.addPart(plain);
  const allowed =
    'Only the following escape characters are allowed: \\xXX, \\t, \\n, \\r, \\", \\\\.';
  return lx.failAt('Invalid escape character ', rune, `. ${allowed}`);
}

/** The two digits after `\x`. */
function lexHexEscape(lx: Lexer): State | null {
  const expected = "Expected two hexadecimal digits after '\\x', but ";
  for (let i = 0; i < 2; i++) {
    if (isNewline(lx.next())) return lx.fail(`${expected}hit end of line`);
  }
  const digits = lx.input.slice(lx.pos - 2, lx.pos);
  if (!/^[0-9a-fA-F]{2}$/.test(digits)) {
    return lx.fail(`${expected}got '${lx.textBetween(lx.pos - 2, lx.pos)}'`);
  }
  return lx.addPart(String.fromCharCode(Number.parseInt(digits, 16)));
}

/** Behind `\u`: four digits, or the two halves of a character beyond them. */
const unicodeEscape = /^(d[89ab][0-9a-f]{2})\\u(d[c-f][0-9a-f]{2})|^([0-9a-f]{4})/i;

function lexUnicodeEscape(lx: Lexer, read: RegExpExecArray): State | null {
  const units = [read[1], read[2], read[3]].flatMap((digits) =>
    digits === undefined ? [] : [Number.parseInt(digits, 16)],
  );
  lx.pos += read[0].length;
  // One half alone becomes U+FFFD.
  return lx.addPart(Buffer.from(String.fromCharCode(...units), 'utf8').toString('latin1'));
}
