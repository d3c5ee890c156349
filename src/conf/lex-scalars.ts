import { lexEscape } from './lex-escapes.ts';
import type { Lexer, State } from './lexer.ts';
import { END, isBlank, isDigit, isNewline } from './runes.ts';

/*
 * States that read one value: strings in their four forms, numbers, dates, and what begins like a
 * number and turns out to be an address or a string. Each ends by returning to the state that the
 * container pushed. The traps: `5e7bcd` and `0K1abc` are strings, `1.2.3.4:80` is a string,
 * `2024-…` must be a full Zulu date, and a bare string swallows `{`, `[` and quotes but ends at
 * blanks, `,`, `;`, `]`, `}` and — consumed — at a single quote.
 */

const BACKSLASH = 0x5c;
const SINGLE = 0x27;
const DOUBLE = 0x22;

const isEnd = (rune: number): boolean => rune === END;

/** `,` `;` `}` newline, blank or end: what may follow a number. */
function endsNumber(rune: number): boolean {
  return isNewline(rune) || isEnd(rune) || isBlank(rune) || ',;}'.includes(chr(rune));
}

function endsBareString(rune: number): boolean {
  return endsNumber(rune) || rune === 0x5d;
}

function chr(rune: number): string {
  return String.fromCodePoint(rune);
}

/** Emits without the closing delimiter, which is then consumed. */
function closeWith(lx: Lexer, emit: () => void): State | null {
  lx.backup();
  emit();
  lx.next();
  lx.ignore();
  return lx.pop();
}

/** After `'`: everything up to the next `'`, no escapes. */
export function lexSingleQuoted(lx: Lexer): State | null {
  const rune = lx.next();
  if (rune === SINGLE) return closeWith(lx, () => lx.emit('string'));
  return isEnd(rune) ? lx.endOfInput() : lexSingleQuoted;
}

/** Matches a text in typographic quotes, which text editors and web pages substitute for plain ones. */
const typographic =
  /^(?:[\u201c-\u201f]([^\u201c-\u201f\n]*)[\u201c-\u201f]|[\u2018-\u201b]([^\u2018-\u201b\n]*)[\u2018-\u201b])(?=[\s,;}\]]|$)/;

/** Emits a value in typographic quotes; false where there is none. */
export function lexTypographic(lx: Lexer): boolean {
  // The bytes of these quotes: E2 80 98 to 9F.
  if (!lx.input.startsWith('\xe2\x80', lx.pos)) return false;
  const end = lx.input.indexOf('\n', lx.pos);
  const found = typographic.exec(lx.textBetween(lx.pos, end < 0 ? lx.input.length : end));
  const text = found?.[1] ?? found?.[2];
  if (text === undefined) return false;
  lx.pos += 3;
  lx.ignore();
  lx.pos += Buffer.byteLength(text);
  lx.emit('string');
  lx.pos += 3;
  lx.ignore();
  return true;
}

/** After `"`: up to the next `"`, with escapes. */
export function lexDoubleQuoted(lx: Lexer): State | null {
  const rune = lx.next();
  if (rune === BACKSLASH) {
    lx.keepPart(1);
    return lexEscape;
  }
  if (rune === DOUBLE) return closeWith(lx, () => lx.emitString());
  return isEnd(rune) ? lx.endOfInput() : lexDoubleQuoted;
}

/** A bare word: a boolean, a variable or a string. */
export function lexBare(lx: Lexer): State | null {
  const rune = lx.next();
  if (rune === BACKSLASH) {
    lx.keepPart(1);
    return lexEscape;
  }
  if (endsBareString(rune)) {
    lx.backup();
    emitBare(lx);
    return lx.pop();
  }
  if (rune === SINGLE) return closeWith(lx, () => lx.emitString());
  return lexBare;
}

const BOOLEAN = /^(?:true|false|on|off|yes|no)$/i;

function emitBare(lx: Lexer): void {
  if (lx.hasEscapes()) lx.emitString();
  else if (BOOLEAN.test(lx.pending())) lx.emit('bool');
  else if (lx.input.charAt(lx.start) === '$') {
    lx.start++;
    lx.emit('variable');
  } else lx.emitString();
}

/** After `(`: everything up to a `)` alone on its line. */
export function lexBlockString(lx: Lexer): State | null {
  const rune = lx.next();
  if (rune === 0x29) return lexBlockStringEnd(lx);
  return isEnd(rune) ? lx.fail('Unexpected EOF processing block.') : lexBlockString;
}

function lexBlockStringEnd(lx: Lexer): State | null {
  lx.backup();
  lx.backup();
  if (lx.next() !== 0x0a) {
    lx.next();
    return lexBlockString;
  }
  lx.next();
  const after = lx.next();
  lx.backup();
  if (after !== 0x0a && !isEnd(after)) return lexBlockString;
  return closeWith(lx, () => lx.emit('string'));
}

/** At a digit: an integer, float, date, address, or a string that only starts like one. */
export function lexNumberOrString(lx: Lexer): State | null {
  const rune = lx.next();
  if (rune === 0x2d) {
    if (lx.pos - lx.start !== 5) return lx.fail('All ISO8601 dates must be in full Zulu form.');
    return lexDateAfterYear;
  }
  if (isDigit(rune)) return lexNumberOrString;
  if (rune === 0x2e) return lexFraction;
  if (isSuffix(rune)) return lexSuffix;
  if (!endsNumber(rune)) {
    lx.stringState = lexBare;
    return lexBare;
  }
  lx.backup();
  return endNumber(lx, 'integer');
}

/** The unit of `10 MB` or `10 MB/s`. nats-server refuses a file in which anything follows a number in this way. */
const spacedUnit = /^[ \t]{1,8}[kmgtp]i?b(\/s)?(?![^\s,;}\]])/i;

/** A rate is a string, as it is without the blank. */
function endNumber(lx: Lexer, type: 'integer' | 'float'): State | null {
  const [unit = '', perSecond] = spacedUnit.exec(lx.input.slice(lx.pos, lx.pos + 16)) ?? [];
  lx.pos += unit.length;
  lx.emit(perSecond === undefined ? type : 'string');
  return lx.pop();
}

function isSuffix(rune: number): boolean {
  return rune < 0x80 && 'kKmMgGtTpPeE'.includes(chr(rune));
}

/** After a unit's first letter. Anything but `b` and `i` makes the whole a string. */
function lexSuffix(lx: Lexer): State | null {
  const rune = lx.next();
  if (rune < 0x80 && rune > 0 && 'bBiI'.includes(chr(rune))) return lexSuffix;
  lx.backup();
  if (endsNumber(rune)) {
    lx.emit('integer');
    return lx.pop();
  }
  lx.stringState = lexBare;
  return lexBare;
}

const DATE_AFTER_YEAR = '00-00T00:00:00Z';

/** After `YYYY-`: every character of the full Zulu form; `0` stands for a digit. */
function lexDateAfterYear(lx: Lexer): State | null {
  for (const expected of DATE_AFTER_YEAR) {
    const rune = lx.next();
    const suffix = ' instead.';
    if (expected === '0') {
      if (isDigit(rune)) continue;
      return lx.failAt('Expected digit in ISO8601 datetime, but found ', rune, suffix);
    }
    if (chr(rune) === expected) continue;
    return lx.failAt(`Expected '${expected}' in ISO8601 datetime, but found `, rune, suffix);
  }
  lx.emit('datetime');
  return lx.pop();
}

/** After `-`: a digit must follow. */
export function lexNegativeStart(lx: Lexer): State | null {
  const rune = lx.next();
  if (isDigit(rune)) return lexNegative;
  if (rune === 0x2e) return lx.fail("Floats must start with a digit, not '.'.");
  return lx.failAt('Expected a digit but got ', rune, '.');
}

function lexNegative(lx: Lexer): State | null {
  const rune = lx.next();
  if (isDigit(rune)) return lexNegative;
  if (rune === 0x2e) return lexFraction;
  if (isSuffix(rune)) return lexSuffix;
  lx.backup();
  lx.emit('integer');
  return lx.pop();
}

function lexFraction(lx: Lexer): State | null {
  const rune = lx.next();
  if (isDigit(rune)) return lexFloat;
  return lx.failAt("Floats must have a digit after the '.', but got ", rune, ' instead.');
}

/** The units of sizes and durations. */
const unitOfFraction = /^(?:[kmgtp]i?b?|[num]?s|min|[hdwy])(\/s)?(?![^\s,;}\]])/i;

function lexFloat(lx: Lexer): State | null {
  const rune = lx.next();
  if (isDigit(rune)) return lexFloat;
  if (rune === 0x2e) return lexAddress;
  if (rune === 0x65 || rune === 0x45) return lexExponent(lx);
  lx.backup();
  const [unit, perSecond] = unitOfFraction.exec(lx.input.slice(lx.pos, lx.pos + 8)) ?? [];
  if (unit === undefined) return endNumber(lx, 'float');
  lx.pos += unit.length;
  lx.emit(perSecond === undefined ? 'float' : 'string');
  return lx.pop();
}

/** After `1.5e`: JSON made of other formats has large integers in this form. */
function lexExponent(lx: Lexer): State | null {
  const digits = /^[+-]?\d{1,3}(?![^\s,;}\]])/.exec(lx.input.slice(lx.pos, lx.pos + 8))?.[0];
  if (digits === undefined) lx.backup();
  else lx.pos += digits.length;
  lx.emit('float');
  return lx.pop();
}

/** After the second dot: `127.0.0.1:4222`, a string. */
function lexAddress(lx: Lexer): State | null {
  const rune = lx.next();
  if (isDigit(rune) || rune === 0x2e || rune === 0x3a || rune === 0x2d) return lexAddress;
  lx.backup();
  lx.emit('string');
  return lx.pop();
}
